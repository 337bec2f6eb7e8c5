using System.Collections.Concurrent;
using Google.Protobuf.Reflection;

namespace Chronik.Schemas;

/// <summary>The files that clients import without a reference. Most are resources of protobuf-net.Reflection.</summary>
internal static class ProtoKnownFiles
{
    private static readonly ConcurrentDictionary<string, ProtoFile> Linked = [];
    private static readonly Dictionary<string, string> Declared = new()
    {
        ["confluent/meta.proto"] = """
            package confluent;
            import "google/protobuf/descriptor.proto";
            message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
            message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
            extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
            extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
            extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
            extend google.protobuf.FileOptions { Meta file_meta = 1088; }
            extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
            """,
        ["confluent/type/decimal.proto"] =
            "package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }",
        ["confluent/types/decimal.proto"] = "import public 'confluent/type/decimal.proto';", // Its path in older Python and Go clients.
        ["confluent/type/variant.proto"] = "package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }",
        ["google/type/decimal.proto"] = "package google.type; message Decimal { string value = 1; }",
        ["google/type/interval.proto"] = """
            package google.type;
            import "google/protobuf/timestamp.proto";
            message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }
            """,
        ["google/type/localized_text.proto"] = "package google.type; message LocalizedText { string text = 1; string language_code = 2; }",
        ["google/type/phone_number.proto"] = """
            package google.type;
            message PhoneNumber {
              message ShortCode { string region_code = 1; string number = 2; }
              oneof kind { string e164_number = 1; ShortCode short_code = 2; }
              string extension = 3;
            }
            """,
    };

    public static ProtoFile? Find(string path)
    {
        if (Linked.TryGetValue(path, out ProtoFile? file)) return file;
        string? text = Declared.TryGetValue(path, out string? body) ? $"syntax = 'proto3'; {body}" : Embedded(path);
        if (text is null) return null;
        file = ProtoParser.Parse(text);
        ProtoLinker.Link(file, []);
        return Linked.GetOrAdd(path, file);
    }

    private static string? Embedded(string path)
    {
        if (path.Split('/') is not ["google", "protobuf" or "type", ..] || path.Contains('\0')) return null;
        using Stream? resource = typeof(FileDescriptorSet).Assembly.GetManifestResourceStream($"ProtoBuf.{path.Replace('/', '.')}");
        return resource is null ? null : new StreamReader(resource).ReadToEnd();
    }
}
