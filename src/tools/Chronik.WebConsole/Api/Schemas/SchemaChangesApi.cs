using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.WebConsole;

/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="References">A version of -1 means the latest.</param>
internal sealed record NewSchema(string Subject, string Type, string Schema, IReadOnlyList<SchemaReference>? References = null);

/// <summary>Registers schemas through this node's registry.</summary>
internal static class SchemaChangesApi
{
    /// <summary>Whether the caller may register schemas in at least some subjects.</summary>
    public static bool MayRegister(ApiCall call) => call.Api.Host.RegisterSchema is not null
        && call.Caller.Access?.AllowsAny(call.Caller.Client, AclOperation.Write, AclResourceType.Topic) != false;

    public static async Task<Change> RegisterAsync(ApiCall call, NewSchema asked)
    {
        string subject = SubjectName.Qualify(asked.Subject);
        call.Require(AclOperation.Write, AclResource.Topic(SubjectAccess.TopicOf(subject)));
        SchemaRegistrar register = call.Api.Host.RegisterSchema
            ?? throw new ApiException(StatusCodes.Status409Conflict, "This node runs no schema registry. Start it with `--registry`.");
        (SchemaType type, string file) = KindOf(asked.Type);
        SchemaContent content = new(type, asked.Schema, asked.References ?? []);
        if (string.IsNullOrWhiteSpace(content.Text)) throw ApiException.BadRequest("the schema is empty");
        if (content.References.Any(one => one is null)) throw ApiException.BadRequest("a reference needs a name, a subject and a version");
        try
        {
            (IReadOnlyList<SchemaRecord> records, StoredSchema stored) = await register(call.Context, subject, content, call.IsDry);
            string summary = records.Count == 0
                ? $"This schema is version {stored.Version} of {stored.Subject} already. Nothing changes."
                : $"Register the schema as version {stored.Version} of {stored.Subject}.";
            string command = call.CommandAbout(["schema", "register"], subject, content.References.SelectMany(OptionOf));
            return new Change(summary, $"{command} {file}");
        }
        catch (RegistryException refusal) when (refusal.Status < StatusCodes.Status500InternalServerError)
        {
            bool isInvalid = refusal.Status == StatusCodes.Status422UnprocessableEntity;
            throw new ApiException(isInvalid ? StatusCodes.Status400BadRequest : refusal.Status, refusal.Message);
        }
    }

    private static (SchemaType, string File) KindOf(string type) => type.ToUpperInvariant() switch
    {
        "AVRO" => (SchemaType.Avro, "schema.avsc"),
        "JSON" => (SchemaType.Json, "schema.json"),
        "PROTOBUF" => (SchemaType.Protobuf, "schema.proto"),
        _ => throw ApiException.BadRequest($"{type}: the type must be one of AVRO, JSON, PROTOBUF"),
    };

    private static string[] OptionOf(SchemaReference one) =>
        ["-r", $"{one.Name}={one.Subject}{(one.Version == StoredSchema.LatestVersion ? "" : $"@{one.Version}")}"];
}
