using static Chronik.Schemas.ProtoDescriptorTags;

namespace Chronik.Schemas;

/// <summary>Reads a FileDescriptorProto.</summary>
internal sealed class ProtoDescriptorReader(bool isProto3)
{
    /// <summary>The items of base64 cannot be counted before it is read.</summary>
    private const int MaxNames = SchemaLimits.SchemaItems / 4;

    private int _names;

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
        file.Messages.AddRange(data.Messages(FileTag.MessageType).Select(message => reader.Message(message, 1)));
        file.Enums.AddRange(data.Messages(FileTag.EnumType).Select(reader.Enum));
        file.Services.AddRange(data.Messages(FileTag.Service).Select(reader.Service));
        file.Extensions.AddRange(data.Messages(FileTag.Extension).Select(reader.Extension));
        return file;
    }

    private T Named<T>(T node, ProtoData data, int options) where T : ProtoNode
    {
        if (++_names > MaxNames) throw new SchemaException($"It has more names than the limit of {MaxNames}.");
        ProtoValue name = data[DeclarationTag.Name];
        node.Name = name.IsDefault ? throw new SchemaException("A declaration has no name.") : name.Text;
        node.EncodedOptions = data[options].Bytes;
        return node;
    }

    private ProtoMessage Message(ProtoData data, int depth)
    {
        bool isMapEntry = new ProtoData(data[MessageTag.Options])[MessageOptionsTag.MapEntry].Bits != 0;
        ProtoMessage message = Named(new ProtoMessage { IsMapEntry = isMapEntry }, data, MessageTag.Options);
        List<ProtoOneof> oneofs =
            [.. data.Messages(MessageTag.OneofDecl).Select(oneof => Named(new ProtoOneof(), oneof, OneofTag.Options))];
        message.Fields.AddRange(data.Messages(MessageTag.Field).Select(field => Field(field, oneofs)));
        message.Oneofs.AddRange(oneofs.Intersect(message.Fields.Select(field => field.Oneof).OfType<ProtoOneof>()));
        message.Messages.AddRange(data.Messages(MessageTag.NestedType).Select(nested => Message(nested, ProtoLimits.Deeper(depth))));
        message.Enums.AddRange(data.Messages(MessageTag.EnumType).Select(Enum));
        message.ExtensionRanges.AddRange(data.Messages(MessageTag.ExtensionRange).Select(FieldRange));
        message.Extensions.AddRange(data.Messages(MessageTag.Extension).Select(Extension));
        message.Reserved.Ranges.AddRange(data.Messages(MessageTag.ReservedRange).Select(FieldRange));
        message.Reserved.Names.AddRange(data.All(MessageTag.ReservedName).Select(name => name.Text));
        return message;
    }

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
        ProtoField field = Named(new ProtoField(), data, FieldTag.Options);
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
        byte[] value = field.Type == ProtoType.Bytes ? new ProtoTokens($"\"{given.Text}\"").Bytes() : given.Bytes.ToArray();
        field.Default = new ProtoOption("default", Bytes: value);
        return field;
    }

    private ProtoEnum Enum(ProtoData data)
    {
        ProtoEnum type = Named(new ProtoEnum(), data, EnumTag.Options);
        type.Values.AddRange(data.Messages(EnumTag.Value)
            .Select(value => Named(new ProtoEnumValue { Number = (int)value[EnumValueTag.Number].Bits }, value, EnumValueTag.Options)));
        type.Reserved.Ranges.AddRange(data.Messages(EnumTag.ReservedRange)
            .Select(range => new ProtoRange((int)range[RangeTag.Start].Bits, (int)range[RangeTag.End].Bits)));
        type.Reserved.Names.AddRange(data.All(EnumTag.ReservedName).Select(name => name.Text));
        return type;
    }

    private ProtoService Service(ProtoData data)
    {
        ProtoService service = Named(new ProtoService(), data, ServiceTag.Options);
        foreach (ProtoData rpc in data.Messages(ServiceTag.Method))
        {
            ProtoMethod method = new()
            {
                Input = new(rpc[MethodTag.InputType].Text, rpc[MethodTag.ClientStreaming].Bits != 0),
                Output = new(rpc[MethodTag.OutputType].Text, rpc[MethodTag.ServerStreaming].Bits != 0),
            };
            service.Methods.Add(Named(method, rpc, MethodTag.Options));
        }

        return service;
    }
}
