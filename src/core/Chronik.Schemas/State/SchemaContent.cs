using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>A version of a subject that a schema uses under a name.</summary>
/// <param name="Subject">Without a context, it is in that of the schema that refers to it.</param>
internal sealed record SchemaReference(string Name, string Subject, int Version);

/// <summary>All that an id stands for. Metadata and rule set are in the form of <see cref="DataContract"/>.</summary>
internal sealed record SchemaContent(
    SchemaType Type, string Text, IReadOnlyList<SchemaReference> References, string? Metadata = null, string? RuleSet = null)
{
    public string TypeName => Type.ToString().ToUpperInvariant();

    /// <summary>Reads the fields that requests and records share.</summary>
    public static SchemaContent Read(JsonElement json) => new(
        TypeOf(json.TextField("schemaType")),
        json.TextField("schema") ?? "",
        json.ArrayField("references").Select(ReadReference).ToArray(),
        DataContract.MergeMetadata(json.Field("metadata")),
        DataContract.MergeRuleSets(json.Field("ruleSet")));

    public JsonObject WriteTo(JsonObject json) => json
        .Put("schemaType", TypeName)
        .Put("references", new JsonArray([.. References.Select(WriteReference)]))
        .Put("metadata", JsonFields.NodeOf(Metadata))
        .Put("ruleSet", JsonFields.NodeOf(RuleSet))
        .Put("schema", Text);

    public bool Equals(SchemaContent? other) => other is not null
        && (Type, Text, Metadata, RuleSet) == (other.Type, other.Text, other.Metadata, other.RuleSet)
        && References.SequenceEqual(other.References);

    public override int GetHashCode() => HashCode.Combine(Type, Text);

    /// <summary>The GUID is an MD5 hash, as in Confluent's registry. Equal GUIDs do not prove equal contents.</summary>
    public Guid ComputeGuid()
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        hash.AppendData(Encoding.UTF8.GetBytes(Text));
        Span<byte> version = stackalloc byte[sizeof(int)];
        foreach (SchemaReference reference in References)
        {
            hash.AppendData(Encoding.UTF8.GetBytes(reference.Name + reference.Subject));
            BinaryPrimitives.WriteInt32BigEndian(version, reference.Version);
            hash.AppendData(version);
        }

        foreach (string part in new[] { Metadata, RuleSet }.OfType<string>())
            hash.AppendData(Encoding.UTF8.GetBytes("\u0001" + DataContract.HashedText(JsonElement.Parse(part))));
        return new Guid(hash.GetHashAndReset(), bigEndian: true);
    }

    private static SchemaType TypeOf(string? name) => name switch
    {
        null or "" or "AVRO" => SchemaType.Avro,
        "JSON" => SchemaType.Json,
        "PROTOBUF" => SchemaType.Protobuf,
        _ => throw RegistryErrors.Invalid($"the schemaType is '{name}'. Use AVRO, JSON or PROTOBUF."),
    };

    private static SchemaReference ReadReference(JsonElement json) =>
        (json.TextField("name"), json.TextField("subject"), json.NumberField("version")) is ({ } name, { } subject, { } version)
            ? new SchemaReference(name, subject, version)
            : throw RegistryErrors.Invalid("each reference needs a name, a subject and a version.");

    private static JsonObject WriteReference(SchemaReference reference) =>
        new() { ["name"] = reference.Name, ["subject"] = reference.Subject, ["version"] = reference.Version };
}
