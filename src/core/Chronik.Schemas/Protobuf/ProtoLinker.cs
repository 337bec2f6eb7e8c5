using System.Text;

namespace Chronik.Schemas;

/// <summary>Connects the names in a file with their declarations, and checks Protobuf's rules.</summary>
internal static class ProtoLinker
{
    /// <param name="references">By their names, which are usually the paths of imports.</param>
    public static ProtoNames Link(ProtoFile file, Dictionary<string, ProtoFile> references)
    {
        ProtoFile? fallbackImport = FallbackImport(file, references);
        if (file.Name != "" && !file.Name.Split('.').All(ProtoTokens.IsName)) throw file.Invalid("The name of the package is invalid.");

        // Resolves each import, and drops those that repeat a path.
        file.Imports.RemoveAll(import => !file.Imported.TryAdd(import.Path, Imported(import.Path)));
        Declare(file, file, file.Name.Length);
        ProtoNames names = new(file);
        foreach (ProtoEnum type in file.Nodes.OfType<ProtoEnum>()) LinkEnum(type);
        foreach (ProtoField field in file.Nodes.OfType<ProtoField>()) LinkField(field, names);
        foreach (ProtoMessage message in file.Nodes.OfType<ProtoMessage>()) LinkMessage(message);
        IEnumerable<ProtoField> extensions = file.Nodes.OfType<ProtoScope>().SelectMany(scope => scope.Extensions);
        foreach (IGrouping<ProtoMessage, ProtoField> group in extensions.GroupBy(field => field.Extendee!)) CheckExtensions(group);
        return names;

        ProtoFile Imported(string path) => references.GetValueOrDefault(path) ?? ProtoKnownFiles.Find(path) ?? fallbackImport
            ?? throw file.Invalid($"The import '{ProtoLimits.Excerpt(path)}' is unknown. Add a reference with this name.");
    }

    /// <summary>
    /// The file that stands in for an unknown import, because Confluent's registry finds a type in any reference. It offers the types of
    /// all references that no import names. Null if there are no such references.
    /// </summary>
    private static ProtoFile? FallbackImport(ProtoFile file, Dictionary<string, ProtoFile> references)
    {
        ProtoFile all = new();
        foreach (string name in references.Keys.Except(file.Imports.Select(import => import.Path)))
        {
            all.Imports.Add(new ProtoImport(name, "public"));
            all.Imported[name] = references[name];
        }

        return all.Imports.Count > 1 ? all : all.PublicImports.FirstOrDefault();
    }

    /// <summary>Registers a node and all below it with the file and their parents. <c>nameLength</c> is that of the full name.</summary>
    private static void Declare(ProtoFile file, ProtoNode node, int nameLength)
    {
        if (nameLength > ProtoLimits.NameLength) throw new SchemaException(ProtoLimits.NameTooLong);
        file.Nodes.Add(node);
        Dictionary<string, ProtoNode>? members = (node as ProtoScope)?.Members;
        foreach (ProtoNode child in node.Children)
        {
            child.Parent = node;
            Declare(file, child, nameLength + 1 + child.Name.Length);
            if (child is ProtoRange) continue;
            if (!ProtoTokens.IsName(child.Name)) throw node.Invalid($"The name '{child.Name}' is invalid.");
            members ??= [];
            if (!members.TryAdd(child.Name, child)) throw child.Invalid("The name is declared twice.");
        }
    }

    private static void LinkEnum(ProtoEnum type)
    {
        if (type.Values.Count == 0) throw type.Invalid("An enum needs a value.");
        foreach (ProtoEnumValue value in type.Values)
        {
            type.Names.TryAdd(value.Number, value.Name);
            type.Numbers.Add(value.Name, value.Number);
        }

        CheckReserved(type, type.Values, type.Reserved);
    }

    private static void LinkField(ProtoField field, ProtoNames names)
    {
        bool isProto3 = field.Root.IsProto3;
        if (field.Number is < 1 or > ProtoField.MaxNumber) throw field.Invalid($"The number must be from 1 to {ProtoField.MaxNumber}.");
        if (field.Number is >= 19_000 and <= 19_999) throw field.Invalid("Protobuf keeps the numbers 19000 to 19999 for itself.");
        if (field is { Oneof: not null, Label: not ProtoLabel.None }) throw field.Invalid("A field in a oneof cannot have a label.");
        bool needsProto2 = field.Label == ProtoLabel.Required || field.Default is not null || field.Type == ProtoType.Group;
        if (isProto3 && needsProto2)
            throw field.Invalid("Only proto2 has required fields, default values and groups.");
        if (!isProto3 && field is { Oneof: null, Label: ProtoLabel.None })
            throw field.Invalid("In proto2, a field is optional, required or repeated. Add a label, or start with syntax = \"proto3\";");
        if (field.Type != ProtoType.Group) field.Type = ProtoScalars.TypeOf(field.TypeName);
        if (field.Type is ProtoType.Unresolved or ProtoType.Group) LinkType(field, names);
        if (field.ExtendeeName is not null) field.Extendee = names.ResolveMessage(field.ExtendeeName, field);
        if (field.Default is not null) field.Default = CanonicalDefault(field, field.Default);
        field.JsonName ??= ProtoField.CamelCase(field.Name);
        field.IsPacked = field.IsRepeated && field.IsNumeric && (field.Option("packed") is { } packed ? packed == "true" : isProto3);
        field.Oneof?.Fields.Add(field);
    }

    private static void LinkType(ProtoField field, ProtoNames names)
    {
        ProtoNode type = names.Find(field.TypeName, field)
            ?? throw field.Invalid($"The type '{ProtoLimits.Excerpt(field.TypeName)}' is not declared or imported.");
        field.Message = type as ProtoMessage;
        field.Enum = type as ProtoEnum;
        // A group or a map field declares a message in the field's own scope. The field is that message's only owner.
        bool canOwn = field.Message is { Owner: null } && type.Parent == field.Parent;
        if (field.Type == ProtoType.Group)
        {
            if (!canOwn || field.Message!.IsMapEntry) throw field.Invalid("A group needs a message of its own beside it.");
            field.Message.Owner = field;
            return;
        }

        field.Type = field.Enum is null ? ProtoType.Message : ProtoType.Enum;
        if (canOwn && field is { IsMap: true, ExtendeeName: null } && type.Name == field.MapEntryName) field.Message!.Owner = field;
    }

    private static ProtoOption CanonicalDefault(ProtoField field, ProtoOption value)
    {
        if (field.IsRepeated || field.Message is not null) throw field.Invalid("Repeated fields and messages have no default value.");
        if (!field.IsNumeric && value.Bytes is not null) return value;
        string word = value.Word ?? Encoding.UTF8.GetString(value.Bytes ?? []);
        bool isPossible = field.Enum?.Numbers.ContainsKey(word) ?? field.IsNumeric;
        if (!isPossible || ProtoScalars.ParseWord(field, word) is not { } bits) throw field.Invalid("The default does not fit the type.");
        return new ProtoOption(value.Name, field.Enum is null ? ProtoScalars.FormatWord(field, bits) : word);
    }

    private static void LinkMessage(ProtoMessage message)
    {
        foreach (ProtoField field in message.Fields)
        {
            if (!message.ByNumber.TryAdd(field.Number, field))
                throw field.Invalid($"The number {field.Number} already belongs to '{message.ByNumber[field.Number].Name}'.");
            // JSON may use either name. In a clash, a field's own name wins over another field's JSON name.
            message.ByJsonName.TryAdd(field.JsonName!, field);
            message.ByJsonName[field.Name] = field;
            field.RequiredIndex = message.Required.Count;
            if (field.Label == ProtoLabel.Required) message.Required.Add(field);
            if (!field.HasPresence) message.Implicit.Add(field);
        }

        if (message.Oneofs.Find(oneof => oneof.Fields.Count == 0) is { } empty) throw empty.Invalid("A oneof needs a field.");
        List<ProtoRange> ranges = [.. message.Reserved.Ranges, .. message.ExtensionRanges];
        if (ranges.Exists(range => range.First < 1 || range.Last == int.MaxValue)) throw message.Invalid("A range has no field numbers.");
        CheckReserved(message, message.Fields, message.Reserved with { Ranges = ranges });
        if (message.IsMapEntry) CheckMapEntry(message);
        message.JsonForm = ProtoJsonForms.Of(message);
    }

    private static void CheckMapEntry(ProtoMessage entry)
    {
        bool isPair = entry.Fields is [{ Number: 1, IsRepeated: false }, { Number: 2, IsRepeated: false }] && entry.Children.Count() == 2;
        if (!isPair) throw entry.Invalid("A map entry has only a key with the number 1 and a value with the number 2.");
        if (entry.Fields[0] is { NamedType: not null } or { Type: ProtoType.Bytes or ProtoType.Float or ProtoType.Double })
            throw entry.Invalid("The key of a map must be a whole number, a bool or a string.");
    }

    private static void CheckReserved(ProtoNode type, IEnumerable<ProtoNumbered> members, ProtoReserved reserved)
    {
        if (reserved.Ranges.Exists(range => range.First > range.Last)) throw type.Invalid("A range ends before it starts.");
        if (members.IntersectBy(reserved.Names, each => each.Name).FirstOrDefault() is { } named)
            throw named.Invalid("The name is reserved.");
        if (Within(reserved.Ranges, members).FirstOrDefault() is { } member)
            throw member.Invalid($"The number {member.Number} is reserved.");
    }

    private static void CheckExtensions(IGrouping<ProtoMessage, ProtoField> fields)
    {
        IEnumerable<ProtoNumbered> valid = Within(fields.Key.ExtensionRanges, fields).DistinctBy(each => each.Number);
        if (fields.Except(valid).FirstOrDefault() is { } field)
            throw field.Invalid($"The number {field.Number} is not free for extensions of {fields.Key.FullName}.");
    }

    private static IEnumerable<ProtoNumbered> Within(List<ProtoRange> ranges, IEnumerable<ProtoNumbered> members)
    {
        Queue<ProtoRange> rest = new(ranges.OrderBy(range => range.First));
        foreach (ProtoNumbered member in members.OrderBy(member => member.Number))
        {
            while (rest.Count > 0 && rest.Peek().Last < member.Number) rest.Dequeue();
            if (rest.Count > 0 && rest.Peek().First <= member.Number) yield return member;
        }
    }
}
