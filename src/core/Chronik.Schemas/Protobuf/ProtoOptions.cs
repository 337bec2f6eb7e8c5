namespace Chronik.Schemas;

/// <summary>Converts options between text and bytes. Text goes to bytes and back, so that all spellings of a value end as one.</summary>
internal sealed class ProtoOptions(ProtoNames names)
{
    /// <summary>
    /// Rewrites a node's <c>Options</c> and <c>EncodedOptions</c> in canonical form. An option that no file declares has no field number,
    /// so it stays in the text and is not encoded.
    /// </summary>
    public void Interpret(ProtoNode node)
    {
        if (node.Options.Count == 0 && node.EncodedOptions.IsEmpty) return;
        PausePoint.Pass();

        // Options are the fields of a message such as FileOptions. A user's copy of descriptor.proto declares these messages itself.
        ProtoMessage? own = node.Root.Name == "google.protobuf" ? names.Find(OptionsName(node), node.Root) as ProtoMessage : null;
        ProtoMessage type = own ?? (ProtoMessage)ProtoKnownFiles.Find("google/protobuf/descriptor.proto")!.Members[OptionsName(node)];
        ILookup<bool, ProtoOption> byIsDeclared = node.Options.ToLookup(option => FindField(node, type, option) is not null);
        ProtoValue encoded = node.EncodedOptions.IsEmpty ? Encode(node, type, byIsDeclared[true]) : new(0, node.EncodedOptions);
        List<ProtoOption> options = Decode(node, type, new ProtoData(encoded), depth: 1);
        node.EncodedOptions = Encode(node, type, options).Bytes;
        node.Options = [.. options, .. byIsDeclared[false]];
    }

    private static string OptionsName(ProtoNode node) => node switch
    {
        ProtoFile => "FileOptions",
        ProtoMessage => "MessageOptions",
        ProtoField => "FieldOptions",
        ProtoOneof => "OneofOptions",
        ProtoEnum => "EnumOptions",
        ProtoEnumValue => "EnumValueOptions",
        ProtoService => "ServiceOptions",
        ProtoMethod => "MethodOptions",
        _ => "ExtensionRangeOptions",
    };

    private ProtoField? FindField(ProtoNode node, ProtoMessage type, ProtoOption option)
    {
        if (option.Extension is not { } name) return type.ByJsonName.GetValueOrDefault(option.Name) ?? Group(type, option.Name);
        ProtoField? extension = names.Find(name, node.Parent ?? node, isExtension: true) as ProtoField;
        return extension?.Extendee!.FullName == type.FullName ? extension : null;
    }

    private static ProtoField? Group(ProtoMessage type, string name) => (type.Members.GetValueOrDefault(name) as ProtoMessage)?.Owner;

    private ProtoValue Encode(ProtoNode node, ProtoMessage type, IEnumerable<ProtoOption> options)
    {
        ProtoWriter writer = new();
        foreach (ProtoOption option in options)
        {
            ProtoField field = FindField(node, type, option)
                ?? throw node.Invalid($"The option type {type.Name} has no field '{option.Name}'.");
            if (field.Extendee is not null && names.Extension(type, field.Number) != field)
                throw node.Invalid($"The option {option.Name} shares its number {field.Number} with another one.");
            writer.Field(field, option switch
            {
                { Fields: { } fields } when field.Message is not null => Encode(node, field.Message, fields),
                { Bytes: { } bytes } when field.Type is ProtoType.String or ProtoType.Bytes => new ProtoValue(0, bytes),
                { Word: { } word } when field.IsNumeric && ProtoScalars.ParseWord(field, word) is { } bits => new ProtoValue(bits),
                _ => throw Mismatch(node, field),
            });
        }

        return writer.ToValue();
    }

    private List<ProtoOption> Decode(ProtoNode node, ProtoMessage type, ProtoData data, int depth)
    {
        List<ProtoOption> options = [];
        foreach (int number in data.Numbers.Order())
        {
            ProtoField? field = type.ByNumber.GetValueOrDefault(number) ?? names.Extension(type, number);
            if (field is null) continue;
            if (!data.All(number).All(value => field.Accepts(value.Wire))) throw Mismatch(node, field);
            // Inside an option's value, Protobuf's text format calls a group by the name of its message.
            string name = field.Type == ProtoType.Group && depth > 1 ? field.Message!.Name : field.Name;
            if (field.Extendee is not null) name = $"({names.ShortNameOf(field, node.Parent ?? node)})";
            if (field.IsRepeated) options.AddRange(data.Items(number, field.Wire).Select(item => Option(name, field, [item])));
            else if (field.HasPresence || !data[number].IsDefault) options.Add(Option(name, field, data.All(number)));
        }

        return options;

        ProtoOption Option(string name, ProtoField field, IReadOnlyList<ProtoValue> values) => field switch
        {
            { Message: { } message } => new(name, Fields: Decode(node, message, new ProtoData(values), ProtoLimits.Deeper(depth))),
            { IsNumeric: true } => new(name, ProtoScalars.FormatWord(field, values[^1].Bits)),
            _ => new(name, Bytes: values[^1].Bytes.ToArray()),
        };
    }

    private static SchemaException Mismatch(ProtoNode node, ProtoField field) =>
        node.Invalid($"The option '{field.Name}' needs a value of the type {field.TypeName}.");
}
