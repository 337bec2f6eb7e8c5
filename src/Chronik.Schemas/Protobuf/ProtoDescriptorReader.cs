namespace Chronik.Schemas;

/// <summary>Reads a FileDescriptorProto. The field numbers are those of google/protobuf/descriptor.proto.</summary>
internal sealed class ProtoDescriptorReader(bool isProto3)
{
    /// <summary>The items of base64 cannot be counted before it is read.</summary>
    private const int MaxNames = SchemaLimits.SchemaItems / 4;

    private int _names;

    public static ProtoFile Read(ReadOnlyMemory<byte> bytes)
    {
        ProtoData data = new(new ProtoValue(0, bytes));
        if (data[1].Bytes.IsEmpty && data[4].Bytes.IsEmpty && data[5].Bytes.IsEmpty) throw new SchemaException("It has no name or type.");
        bool isProto3 = data[12].Text != "" && ProtoParser.IsProto3(data[12].Text);
        ProtoDescriptorReader reader = new(isProto3);
        ProtoFile file = new() { Name = data[2].Text, IsProto3 = isProto3, EncodedOptions = data[8].Bytes };
        Dictionary<int, string> modifiers = [];
        foreach (ProtoValue index in data.Items(10, ProtoWire.Varint)) modifiers[(int)index.Bits] = "public";
        foreach (ProtoValue index in data.Items(11, ProtoWire.Varint)) modifiers[(int)index.Bits] = "weak";
        file.Imports.AddRange(data.All(3).Select((path, index) => new ProtoImport(path.Text, modifiers.GetValueOrDefault(index))));
        file.Messages.AddRange(data.Messages(4).Select(message => reader.Message(message, 1)));
        file.Enums.AddRange(data.Messages(5).Select(reader.Enum));
        file.Services.AddRange(data.Messages(6).Select(reader.Service));
        file.Extensions.AddRange(data.Messages(7).Select(reader.Extension));
        return file;
    }

    private T Named<T>(T node, ProtoData data, int options) where T : ProtoNode
    {
        if (++_names > MaxNames) throw new SchemaException($"It has more names than the limit of {MaxNames}.");
        node.Name = data[1].IsDefault ? throw new SchemaException("A declaration has no name.") : data[1].Text;
        node.EncodedOptions = data[options].Bytes;
        return node;
    }

    private ProtoMessage Message(ProtoData data, int depth)
    {
        ProtoMessage message = Named(new ProtoMessage { IsMapEntry = new ProtoData(data[7])[7].Bits != 0 }, data, options: 7);
        List<ProtoOneof> oneofs = [.. data.Messages(8).Select(oneof => Named(new ProtoOneof(), oneof, options: 2))];
        message.Fields.AddRange(data.Messages(2).Select(field => Field(field, oneofs)));
        message.Oneofs.AddRange(oneofs.Intersect(message.Fields.Select(field => field.Oneof).OfType<ProtoOneof>()));
        message.Messages.AddRange(data.Messages(3).Select(nested => Message(nested, ProtoLimits.Deeper(depth))));
        message.Enums.AddRange(data.Messages(4).Select(Enum));
        message.ExtensionRanges.AddRange(data.Messages(5).Select(FieldRange));
        message.Extensions.AddRange(data.Messages(6).Select(Extension));
        message.Reserved.Ranges.AddRange(data.Messages(9).Select(FieldRange));
        message.Reserved.Names.AddRange(data.All(10).Select(name => name.Text));
        return message;
    }

    private static ProtoRange FieldRange(ProtoData data) =>
        new((int)data[1].Bits, (int)data[2].Bits - 1) { EncodedOptions = data[3].Bytes };

    private ProtoField Extension(ProtoData data)
    {
        ProtoField field = Field(data, []);
        field.ExtendeeName = data[2].Text;
        return field;
    }

    private ProtoField Field(ProtoData data, List<ProtoOneof> oneofs)
    {
        ProtoField field = Named(new ProtoField { Number = (int)data[3].Bits, Type = (ProtoType)data[5].Bits }, data, options: 8);
        field.TypeName = data[6].IsDefault ? ProtoScalars.Keyword(field.Type) : data[6].Text;
        field.JsonName = data.Has(10) ? data[10].Text : null;
        bool isProto3Optional = data[17].Bits != 0;
        if (data.Has(9) && !isProto3Optional)
            field.Oneof = oneofs.ElementAtOrDefault((int)data[9].Bits) ?? throw new SchemaException("The oneof of a field is missing.");
        if ((ProtoLabel)data[4].Bits is (ProtoLabel.Required or ProtoLabel.Repeated) and ProtoLabel label) field.Label = label;
        else if (isProto3 ? isProto3Optional : field.Oneof is null) field.Label = ProtoLabel.Optional;
        if (!data.Has(7)) return field;
        byte[] value = field.Type == ProtoType.Bytes ? new ProtoTokens($"\"{data[7].Text}\"").Bytes() : data[7].Bytes.ToArray();
        field.Default = new ProtoOption("default", Bytes: value);
        return field;
    }

    private ProtoEnum Enum(ProtoData data)
    {
        ProtoEnum type = Named(new ProtoEnum(), data, options: 3);
        type.Values.AddRange(data.Messages(2)
            .Select(value => Named(new ProtoEnumValue { Number = (int)value[2].Bits }, value, options: 3)));
        type.Reserved.Ranges.AddRange(data.Messages(4).Select(range => new ProtoRange((int)range[1].Bits, (int)range[2].Bits)));
        type.Reserved.Names.AddRange(data.All(5).Select(name => name.Text));
        return type;
    }

    private ProtoService Service(ProtoData data)
    {
        ProtoService service = Named(new ProtoService(), data, options: 3);
        foreach (ProtoData rpc in data.Messages(2))
        {
            ProtoMethod method = new() { Input = new(rpc[2].Text, rpc[5].Bits != 0), Output = new(rpc[3].Text, rpc[6].Bits != 0) };
            service.Methods.Add(Named(method, rpc, options: 4));
        }

        return service;
    }
}
