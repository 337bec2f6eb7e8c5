namespace Chronik.Schemas;

/// <summary>Reads .proto text. <see cref="ProtoLinker"/> checks its meaning.</summary>
/// <remarks>
/// protobuf-net's parser is not used: it takes quadratic time in the number of fields, and flattens lists of messages in options.
/// </remarks>
internal sealed class ProtoParser(ProtoTokens tokens)
{
    private readonly ProtoOptionParser _options = new(tokens);
    private readonly ProtoFile _file = new();
    private int _depth;

    public static ProtoFile Parse(string text) => new ProtoParser(new ProtoTokens(text)).Read();

    public static bool IsProto3(string syntax) => syntax is "proto2" or "proto3"
        ? syntax == "proto3"
        : throw new SchemaException($"The syntax '{ProtoLimits.Excerpt(syntax)}' is not supported. Use proto2 or proto3.");

    private ProtoFile Read()
    {
        if (tokens.Next is null) throw new SchemaException("The schema is empty.");
        if (tokens.TryTake("edition")) throw tokens.Invalid("Editions are not supported. Use proto2 or proto3.");
        if (tokens.TryTake("syntax"))
        {
            tokens.Expect("=");
            _file.IsProto3 = IsProto3(ThenSemicolon(tokens.ReadText()));
        }

        while (tokens.Next is not null)
        {
            if (tokens.TryTake(";") || _options.TakeStatement(_file) || TakeDeclaration(_file)) continue;
            if (_file.Name == "" && tokens.TryTake("package")) _file.Name = ThenSemicolon(tokens.ReadDottedName());
            else if (tokens.TryTake("import")) Import();
            else if (tokens.TryTake("service")) Service();
            else throw tokens.Expected("a message, an enum or another declaration");
        }

        return _file;
    }

    private T ThenSemicolon<T>(T value)
    {
        tokens.Expect(";");
        return value;
    }

    private void Import()
    {
        string? modifier = Array.Find(["public", "weak"], tokens.TryTake);
        ProtoImport import = new(ThenSemicolon(tokens.ReadText()), modifier);
        _file.Imports.Add(import);
    }

    /// <summary>Reads statements in braces. Options are added to the node; a block without a node has no options.</summary>
    private void Block(ProtoNode? node, Action statement)
    {
        tokens.Expect("{");
        while (!tokens.TryTake("}"))
        {
            if (tokens.Next is null) throw tokens.Expected("'}'");
            if (tokens.TryTake(";")) continue;
            if (node is null || !_options.TakeStatement(node)) statement();
        }
    }

    private bool TakeDeclaration(ProtoScope scope)
    {
        if (tokens.TryTake("message")) Message(scope, new ProtoMessage { Name = tokens.ReadName(), IsSpelledOut = true });
        else if (tokens.TryTake("enum")) Enum(scope);
        else if (tokens.TryTake("extend")) Extend(scope, tokens.ReadDottedName());
        else return false;
        return true;
    }

    private void Extend(ProtoScope scope, string extendee) =>
        Block(null, () => scope.Extensions.Add(Field(scope, new ProtoField { ExtendeeName = extendee })));

    private void Message(ProtoScope scope, ProtoMessage message)
    {
        _depth = ProtoLimits.Deeper(_depth);
        scope.Messages.Add(message);
        Block(message, () =>
        {
            if (TakeDeclaration(message)) return;
            if (tokens.TryTake("reserved")) Reserved(message.Reserved, ProtoField.MaxNumber);
            else if (tokens.TryTake("extensions")) ExtensionRanges(message);
            else if (tokens.TryTake("oneof")) Oneof(message);
            else message.Fields.Add(Field(message, new ProtoField()));
        });
        message.IsMapEntry = message.Option("map_entry") == "true";
        _depth--;
    }

    private void Oneof(ProtoMessage message)
    {
        ProtoOneof oneof = new() { Name = tokens.ReadName() };
        message.Oneofs.Add(oneof);
        Block(oneof, () => message.Fields.Add(Field(message, new ProtoField { Oneof = oneof })));
    }

    private ProtoField Field(ProtoScope scope, ProtoField field)
    {
        if (tokens.TryTake("optional")) field.Label = ProtoLabel.Optional;
        else if (tokens.TryTake("required")) field.Label = ProtoLabel.Required;
        else if (tokens.TryTake("repeated")) field.Label = ProtoLabel.Repeated;
        field.TypeName = tokens.ReadDottedName();
        if (field.TypeName == "map" && tokens.TryTake("<")) Map(scope, field);
        else field.Name = tokens.ReadName();
        tokens.Expect("=");
        field.Number = tokens.ReadInteger();
        foreach (ProtoOption option in _options.InBrackets())
        {
            if (option.Name == "default") field.Default = option;
            else if (option is { Name: "json_name", Bytes: not null }) field.JsonName = new ProtoValue(0, option.Bytes).Text;
            else field.Options.Add(option);
        }

        if (field.TypeName != "group") return ThenSemicolon(field);
        // "group Foo = 1 { ... }" declares both a message Foo and a field foo of that type.
        field.Type = ProtoType.Group;
        field.TypeName = field.Name;
        field.Name = field.Name.ToLowerInvariant();
        Message(scope, new ProtoMessage { Name = field.TypeName });
        return field;
    }

    /// <summary>Reads a map as what it stands for: a repeated field, and a new message with a key and a value.</summary>
    private void Map(ProtoScope scope, ProtoField field)
    {
        if (field is not { Label: ProtoLabel.None, Oneof: null, ExtendeeName: null })
            throw tokens.Invalid("A map cannot have a label, be in a oneof, or be an extension.");
        ProtoLimits.Deeper(_depth); // Throws if the entry's message would be nested too deeply.
        ProtoLabel label = _file.IsProto3 ? ProtoLabel.None : ProtoLabel.Optional;
        ProtoMessage entry = new() { IsMapEntry = true, Options = [new ProtoOption("map_entry", "true")] };
        entry.Fields.Add(new ProtoField { Name = "key", Number = 1, Label = label, TypeName = tokens.ReadDottedName() });
        tokens.Expect(",");
        entry.Fields.Add(new ProtoField { Name = "value", Number = 2, Label = label, TypeName = tokens.ReadDottedName() });
        tokens.Expect(">");
        field.Name = tokens.ReadName();
        field.Label = ProtoLabel.Repeated;
        entry.Name = field.MapEntryName;
        field.TypeName = entry.Name;
        scope.Messages.Add(entry);
    }

    private void Reserved(ProtoReserved reserved, int max)
    {
        do
        {
            if (tokens.Next is '"' or '\'') reserved.Names.Add(tokens.ReadText());
            else reserved.Ranges.Add(Range(max));
        }
        while (tokens.TryTake(","));
        tokens.Expect(";");
    }

    private void ExtensionRanges(ProtoMessage message)
    {
        List<ProtoRange> ranges = [Range(ProtoField.MaxNumber)];
        while (tokens.TryTake(",")) ranges.Add(Range(ProtoField.MaxNumber));
        ranges[0].Options = ThenSemicolon(_options.InBrackets());
        if (ranges is [{ Options.Count: > 0 }, _, ..]) throw tokens.Invalid("Give each range with options a statement of its own.");
        message.ExtensionRanges.AddRange(ranges);
    }

    private ProtoRange Range(int max)
    {
        int first = tokens.ReadInteger();
        if (!tokens.TryTake("to")) return new ProtoRange(first, first);
        return new ProtoRange(first, tokens.TryTake("max") ? max : tokens.ReadInteger());
    }

    private void Enum(ProtoScope scope)
    {
        ProtoEnum type = new() { Name = tokens.ReadName() };
        scope.Enums.Add(type);
        Block(type, () =>
        {
            if (tokens.TryTake("reserved")) Reserved(type.Reserved, int.MaxValue);
            else type.Values.Add(EnumValue(tokens.ReadName()));
        });
    }

    private ProtoEnumValue EnumValue(string name)
    {
        tokens.Expect("=");
        return ThenSemicolon(new ProtoEnumValue { Name = name, Number = tokens.ReadInteger(), Options = _options.InBrackets() });
    }

    private void Service()
    {
        ProtoService service = new() { Name = tokens.ReadName() };
        _file.Services.Add(service);
        Block(service, () => service.Methods.Add(Method()));
    }

    private ProtoMethod Method()
    {
        tokens.Expect("rpc");
        string name = tokens.ReadName();
        ProtoArgument input = Argument();
        tokens.Expect("returns");
        ProtoMethod method = new() { Name = name, Input = input, Output = Argument() };
        if (!tokens.TryTake(";")) Block(method, () => throw tokens.Expected("an option"));
        return method;
    }

    private ProtoArgument Argument()
    {
        tokens.Expect("(");
        ProtoArgument argument = new(IsStream: tokens.TryTake("stream"), TypeName: tokens.ReadDottedName());
        tokens.Expect(")");
        return argument;
    }
}
