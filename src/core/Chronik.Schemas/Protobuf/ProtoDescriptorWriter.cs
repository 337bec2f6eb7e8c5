using System.Text;
using static Chronik.Schemas.ProtoDescriptorTags;

namespace Chronik.Schemas;

/// <summary>Writes a FileDescriptorProto.</summary>
internal static class ProtoDescriptorWriter
{
    /// <summary>A schema has no file name, but a descriptor needs one. Confluent's registry uses the same.</summary>
    private const string FileName = "default";

    public static byte[] Write(ProtoFile file, ProtoNames names)
    {
        ProtoWriter writer = new ProtoWriter().Text(FileTag.Name, FileName).Text(FileTag.Package, file.Name == "" ? null : file.Name);
        foreach ((int index, ProtoImport import) in file.Imports.Index())
        {
            writer.Text(FileTag.Dependency, import.Path);
            if (import.Modifier is not null)
                writer.Number(import.Modifier == "public" ? FileTag.PublicDependency : FileTag.WeakDependency, index);
        }

        return writer
            .Messages(FileTag.MessageType, file.Messages.Select(Message))
            .Messages(FileTag.EnumType, file.Enums.Select(Enum))
            .Messages(FileTag.Service, file.Services.Select(service => Service(service, names)))
            .Messages(FileTag.Extension, file.Extensions.Select(Field))
            .Bytes(FileTag.Options, file.EncodedOptions)
            .Text(FileTag.Syntax, file.IsProto3 ? "proto3" : null)
            .ToArray();
    }

    private static ProtoWriter Named(ProtoNode node, int optionsTag) =>
        new ProtoWriter().Text(DeclarationTag.Name, node.Name).Bytes(optionsTag, node.EncodedOptions);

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

        Dictionary<ProtoField, int?> oneofIndexes = [];
        foreach ((int index, ProtoOneof oneof) in oneofs.Index())
        {
            foreach (ProtoField field in oneof.Fields) oneofIndexes.Add(field, index);
        }

        ProtoWriter writer = Named(message, MessageTag.Options)
            .Messages(MessageTag.Field, message.Fields.Select(field =>
                Field(field).Number(FieldTag.OneofIndex, oneofIndexes.GetValueOrDefault(field))))
            .Messages(MessageTag.NestedType, message.Messages.Select(Message))
            .Messages(MessageTag.EnumType, message.Enums.Select(Enum))
            .Messages(MessageTag.ExtensionRange, message.ExtensionRanges.Select(FieldRange))
            .Messages(MessageTag.Extension, message.Extensions.Select(Field))
            .Messages(MessageTag.OneofDecl, oneofs.Select(oneof => Named(oneof, OneofTag.Options)))
            .Messages(MessageTag.ReservedRange, message.Reserved.Ranges.Select(FieldRange));
        foreach (string name in message.Reserved.Names) writer.Text(MessageTag.ReservedName, name);
        return writer;
    }

    private static ProtoWriter FieldRange(ProtoRange range) => new ProtoWriter()
        .Number(RangeTag.Start, range.First)
        .Number(RangeTag.End, range.Last + 1) // Exclusive, unlike the end of an enum's range.
        .Bytes(RangeTag.Options, range.EncodedOptions);

    private static ProtoWriter Field(ProtoField field) => Named(field, FieldTag.Options)
        .Text(FieldTag.Extendee, Qualified(field.Extendee))
        .Number(FieldTag.Number, field.Number)
        .Number(FieldTag.Label, (int)(field.Label == ProtoLabel.None ? ProtoLabel.Optional : field.Label))
        .Number(FieldTag.Type, (int)field.Type)
        .Text(FieldTag.TypeName, Qualified(field.NamedType))
        .Text(FieldTag.DefaultValue, Default(field))
        .Text(FieldTag.JsonName, field.JsonName)
        .Flag(FieldTag.Proto3Optional, IsProto3Optional(field));

    private static string? Default(ProtoField field)
    {
        if (field.Default?.Bytes is not { } bytes) return field.Default?.Word;
        return field.Type == ProtoType.Bytes ? ProtoTokens.Escape(bytes, asciiOnly: true) : Encoding.UTF8.GetString(bytes);
    }

    private static ProtoWriter Enum(ProtoEnum type)
    {
        ProtoWriter writer = Named(type, EnumTag.Options)
            .Messages(EnumTag.Value, type.Values.Select(value =>
                Named(value, EnumValueTag.Options).Number(EnumValueTag.Number, value.Number)))
            .Messages(EnumTag.ReservedRange, type.Reserved.Ranges.Select(range =>
                new ProtoWriter().Number(RangeTag.Start, range.First).Number(RangeTag.End, range.Last)));
        foreach (string name in type.Reserved.Names) writer.Text(EnumTag.ReservedName, name);
        return writer;
    }

    private static ProtoWriter Service(ProtoService service, ProtoNames names) =>
        Named(service, ServiceTag.Options).Messages(ServiceTag.Method, service.Methods.Select(method => Method(method, names)));

    private static ProtoWriter Method(ProtoMethod method, ProtoNames names) => Named(method, MethodTag.Options)
        .Text(MethodTag.InputType, Qualified(names.ResolveMessage(method.Input.TypeName, method)))
        .Text(MethodTag.OutputType, Qualified(names.ResolveMessage(method.Output.TypeName, method)))
        .Flag(MethodTag.ClientStreaming, method.Input.IsStream)
        .Flag(MethodTag.ServerStreaming, method.Output.IsStream);
}
