using System.Text;

namespace Chronik.Schemas;

/// <summary>Writes a FileDescriptorProto. The field numbers are those of google/protobuf/descriptor.proto.</summary>
internal static class ProtoDescriptorWriter
{
    /// <summary>A schema has no file name, but a descriptor needs one. Confluent's registry uses the same.</summary>
    private const string FileName = "default";

    public static byte[] Write(ProtoFile file, ProtoNames names)
    {
        ProtoWriter writer = new ProtoWriter().Text(1, FileName).Text(2, file.Name == "" ? null : file.Name);
        foreach ((int index, ProtoImport import) in file.Imports.Index())
        {
            writer.Text(3, import.Path);
            if (import.Modifier is not null) writer.Number(import.Modifier == "public" ? 10 : 11, index);
        }

        return writer
            .Messages(4, file.Messages.Select(Message))
            .Messages(5, file.Enums.Select(Enum))
            .Messages(6, file.Services.Select(service => Service(service, names)))
            .Messages(7, file.Extensions.Select(Field))
            .Bytes(8, file.EncodedOptions)
            .Text(12, file.IsProto3 ? "proto3" : null)
            .ToArray();
    }

    private static ProtoWriter Named(ProtoNode node, int options) =>
        new ProtoWriter().Text(1, node.Name).Bytes(options, node.EncodedOptions);

    private static string? Qualified(ProtoNode? type) => type is null ? null : $".{type.FullName}";

    private static bool IsProto3Optional(ProtoField field) => field.Label == ProtoLabel.Optional && field.Root.IsProto3;

    private static ProtoWriter Message(ProtoMessage message)
    {
        // A descriptor puts each optional field of proto3 in a oneof of its own, after the real ones.
        List<ProtoOneof> oneofs = [.. message.Oneofs];
        HashSet<string> taken = [.. message.Members.Keys];
        foreach (ProtoField field in message.Fields.Where(IsProto3Optional))
        {
            string name = field.Name.StartsWith('_') ? field.Name : $"_{field.Name}";
            while (!taken.Add(name)) name = $"X{name}";
            oneofs.Add(new ProtoOneof { Name = name, Fields = { field } });
        }

        Dictionary<ProtoField, int?> indexes =
            oneofs.SelectMany((oneof, i) => oneof.Fields.Select(field => (field, (int?)i))).ToDictionary();
        ProtoWriter writer = Named(message, options: 7)
            .Messages(2, message.Fields.Select(field => Field(field).Number(9, indexes.GetValueOrDefault(field))))
            .Messages(3, message.Messages.Select(Message))
            .Messages(4, message.Enums.Select(Enum))
            .Messages(5, message.ExtensionRanges.Select(FieldRange))
            .Messages(6, message.Extensions.Select(Field))
            .Messages(8, oneofs.Select(oneof => Named(oneof, options: 2)))
            .Messages(9, message.Reserved.Ranges.Select(FieldRange));
        foreach (string name in message.Reserved.Names) writer.Text(10, name);
        return writer;
    }

    private static ProtoWriter FieldRange(ProtoRange range) =>
        new ProtoWriter().Number(1, range.First).Number(2, range.Last + 1).Bytes(3, range.EncodedOptions);

    private static ProtoWriter Field(ProtoField field) => Named(field, options: 8)
        .Text(2, Qualified(field.Extendee))
        .Number(3, field.Number)
        .Number(4, (int)(field.Label == ProtoLabel.None ? ProtoLabel.Optional : field.Label))
        .Number(5, (int)field.Type)
        .Text(6, Qualified(field.NamedType))
        .Text(7, Default(field))
        .Text(10, field.JsonName)
        .Flag(17, IsProto3Optional(field));

    private static string? Default(ProtoField field)
    {
        if (field.Default?.Bytes is not { } bytes) return field.Default?.Word;
        return field.Type == ProtoType.Bytes ? ProtoTokens.Escape(bytes, asciiOnly: true) : Encoding.UTF8.GetString(bytes);
    }

    private static ProtoWriter Enum(ProtoEnum type)
    {
        ProtoWriter writer = Named(type, options: 3)
            .Messages(2, type.Values.Select(value => Named(value, options: 3).Number(2, value.Number)))
            .Messages(4, type.Reserved.Ranges.Select(range => new ProtoWriter().Number(1, range.First).Number(2, range.Last)));
        foreach (string name in type.Reserved.Names) writer.Text(5, name);
        return writer;
    }

    private static ProtoWriter Service(ProtoService service, ProtoNames names) =>
        Named(service, options: 3).Messages(2, service.Methods.Select(method => Method(method, names)));

    private static ProtoWriter Method(ProtoMethod method, ProtoNames names) => Named(method, options: 4)
        .Text(2, Qualified(names.Message(method.Input.TypeName, method)))
        .Text(3, Qualified(names.Message(method.Output.TypeName, method)))
        .Flag(5, method.Input.IsStream)
        .Flag(6, method.Output.IsStream);
}
