using static Chronik.Schemas.ProtoDescriptorTags;

namespace Chronik.Schemas;

/// <summary>Reads a FileDescriptorProto.</summary>
internal sealed class ProtoDescriptorReader(bool isProto3)
{
    /// <summary>
    /// The limit on a schema's items counts punctuation, which base64 lacks. So declarations are counted here, each as 4 items, like an
    /// opening brace in a text.
    /// </summary>
    private const int MaxNames = SchemaLimits.SchemaItems / 4;

    private int _nameCount;

    public static ProtoFile Read(ReadOnlyMemory<byte> bytes)
    {
        ProtoData data = new(new ProtoValue(0, bytes));
        if (data[FileTag.Name].Bytes.IsEmpty && data[FileTag.MessageType].Bytes.IsEmpty && data[FileTag.EnumType].Bytes.IsEmpty)
            throw new SchemaException("It has no name or type.");
        bool isProto3 = data[FileTag.Syntax].Text != "" && ProtoParser.IsProto3(data[FileTag.Syntax].Text);
        ProtoDescriptorReader reader = new(isProto3);
        ProtoFile file = new() { Name = data[FileTag.Package].Text, IsProto3 = isProto3, EncodedOptions = data[FileTag.Options].Bytes };
        Dictionary<int, string> modifiers = [];
        foreach (ProtoValue index in data.Items(FileTag.PublicDependency, ProtoWire.Varint)) modifiers[(int)index.Bits] = "public";
        foreach (ProtoValue index in data.Items(FileTag.WeakDependency, ProtoWire.Varint)) modifiers[(int)index.Bits] = "weak";
        file.Imports.AddRange(data.All(FileTag.Dependency)
            .Select((path, index) => new ProtoImport(path.Text, modifiers.GetValueOrDefault(index))));
        file.Messages.AddRange(data.Messages(FileTag.MessageType).Select(message => reader.Message(message, depth: 1)));
        file.Enums.AddRange(data.Messages(FileTag.EnumType).Select(reader.Enum));
        file.Services.AddRange(data.Messages(FileTag.Service).Select(reader.Service));
        file.Extensions.AddRange(data.Messages(FileTag.Extension).Select(reader.Extension));
        return file;
    }

    private T WithNameAndOptions<T>(T node, ProtoData data, int optionsTag) where T : ProtoNode
    {
        if (++_nameCount > MaxNames) throw new SchemaException($"It has more names than the limit of {MaxNames}.");
        ProtoValue name = data[DeclarationTag.Name];
        node.Name = name.IsDefault ? throw new SchemaException("A declaration has no name.") : name.Text;
        node.EncodedOptions = data[optionsTag].Bytes;
        return node;
    }

    private ProtoMessage Message(ProtoData data, int depth)
    {
        bool isMapEntry = new ProtoData(data[MessageTag.Options])[MessageOptionsTag.MapEntry].Bits != 0;
        ProtoMessage message = WithNameAndOptions(new ProtoMessage { IsMapEntry = isMapEntry }, data, MessageTag.Options);
        List<ProtoOneof> oneofs =
            [.. data.Messages(MessageTag.OneofDecl).Select(oneof => WithNameAndOptions(new ProtoOneof(), oneof, OneofTag.Options))];
        message.Fields.AddRange(data.Messages(MessageTag.Field).Select(field => Field(field, oneofs)));
        // A descriptor wraps each optional field of proto3 in a oneof of its own. Field ignores these oneofs, so they are dropped here.
        message.Oneofs.AddRange(oneofs.Intersect(message.Fields.Select(field => field.Oneof).OfType<ProtoOneof>()));
        message.Messages.AddRange(data.Messages(MessageTag.NestedType).Select(nested => Message(nested, ProtoLimits.Deeper(depth))));
        message.Enums.AddRange(data.Messages(MessageTag.EnumType).Select(Enum));
        message.ExtensionRanges.AddRange(data.Messages(MessageTag.ExtensionRange).Select(FieldRange));
        message.Extensions.AddRange(data.Messages(MessageTag.Extension).Select(Extension));
        message.Reserved.Ranges.AddRange(data.Messages(MessageTag.ReservedRange).Select(FieldRange));
        message.Reserved.Names.AddRange(data.All(MessageTag.ReservedName).Select(name => name.Text));
        return message;
    }

    /// <summary>In a descriptor, a range of field numbers excludes its end. A range of enum values includes it.</summary>
    private static ProtoRange FieldRange(ProtoData data) =>
        new((int)data[RangeTag.Start].Bits, (int)data[RangeTag.End].Bits - 1) { EncodedOptions = data[RangeTag.Options].Bytes };

    private ProtoField Extension(ProtoData data)
    {
        ProtoField field = Field(data, []);
        field.ExtendeeName = data[FieldTag.Extendee].Text;
        return field;
    }

    private ProtoField Field(ProtoData data, List<ProtoOneof> oneofs)
    {
        ProtoField field = WithNameAndOptions(new ProtoField(), data, FieldTag.Options);
        field.Number = (int)data[FieldTag.Number].Bits;
        field.Type = (ProtoType)data[FieldTag.Type].Bits;
        field.TypeName = data[FieldTag.TypeName].IsDefault ? ProtoScalars.Keyword(field.Type) : data[FieldTag.TypeName].Text;
        field.JsonName = data.Has(FieldTag.JsonName) ? data[FieldTag.JsonName].Text : null;
        bool isProto3Optional = data[FieldTag.Proto3Optional].Bits != 0;
        if (data.Has(FieldTag.OneofIndex) && !isProto3Optional)
        {
            field.Oneof = oneofs.ElementAtOrDefault((int)data[FieldTag.OneofIndex].Bits)
                ?? throw new SchemaException("The oneof of a field is missing.");
        }

        ProtoLabel label = (ProtoLabel)data[FieldTag.Label].Bits;
        if (label is ProtoLabel.Required or ProtoLabel.Repeated) field.Label = label;
        else if (isProto3 ? isProto3Optional : field.Oneof is null) field.Label = ProtoLabel.Optional;
        if (!data.Has(FieldTag.DefaultValue)) return field;
        ProtoValue given = data[FieldTag.DefaultValue];
        // A descriptor holds a default of the type bytes with escapes, so it is read like a string literal.
        byte[] value = field.Type == ProtoType.Bytes ? new ProtoTokens($"\"{given.Text}\"").ReadBytes() : given.Bytes.ToArray();
        field.Default = new ProtoOption("default", Bytes: value);
        return field;
    }

    private ProtoEnum Enum(ProtoData data)
    {
        ProtoEnum type = WithNameAndOptions(new ProtoEnum(), data, EnumTag.Options);
        type.Values.AddRange(data.Messages(EnumTag.Value)
            .Select(value =>
                WithNameAndOptions(new ProtoEnumValue { Number = (int)value[EnumValueTag.Number].Bits }, value, EnumValueTag.Options)));
        type.Reserved.Ranges.AddRange(data.Messages(EnumTag.ReservedRange)
            .Select(range => new ProtoRange((int)range[RangeTag.Start].Bits, (int)range[RangeTag.End].Bits)));
        type.Reserved.Names.AddRange(data.All(EnumTag.ReservedName).Select(name => name.Text));
        return type;
    }

    private ProtoService Service(ProtoData data)
    {
        ProtoService service = WithNameAndOptions(new ProtoService(), data, ServiceTag.Options);
        foreach (ProtoData rpc in data.Messages(ServiceTag.Method))
        {
            ProtoMethod method = new()
            {
                Input = new(rpc[MethodTag.InputType].Text, rpc[MethodTag.ClientStreaming].Bits != 0),
                Output = new(rpc[MethodTag.OutputType].Text, rpc[MethodTag.ServerStreaming].Bits != 0),
            };
            service.Methods.Add(WithNameAndOptions(method, rpc, MethodTag.Options));
        }

        return service;
    }
}
