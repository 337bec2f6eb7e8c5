using Chronik.Admin;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.WebConsole;

/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Topic">The topic that has this subject; null if there is none.</param>
internal sealed record SubjectRow(string Subject, int Version, int Id, string Type, string Compatibility, string? Topic);

/// <param name="MayRegister">Whether this node has a registry, and the caller may write to some subjects.</param>
internal sealed record SubjectPage(int Total, int Offset, IReadOnlyList<SubjectRow> Rows, bool MayRegister);

/// <param name="Versions">The versions that are not deleted, newest first.</param>
/// <param name="Against">The version that <paramref name="Lines"/> are compared with.</param>
internal sealed record SubjectAnswer(
    SubjectRow Schema, IReadOnlyList<int> Versions, IReadOnlyList<SchemaReference> References, int Against,
    IReadOnlyList<SchemaLine> Lines, bool MayRegister);

/// <summary>Shows the subjects of the schema registry, their versions, and how these differ.</summary>
internal static class SchemasApi
{
    public static ApiRoute[] Routes() =>
    [
        ApiRoute.Get(HttpAudience.KafkaClients, "subjects", "The subjects of the schema registry, each with its latest version",
            ApiJson.Default.SubjectPage, ListAsync, [.. ApiV1.Paging, new("topic", "string", "Only the subjects of this topic")]),
        ApiRoute.Get(HttpAudience.KafkaClients, "schema", "A version of a subject, and how it differs from another one",
            ApiJson.Default.SubjectAnswer, DescribeAsync, new("subject", "string", "The subject"),
            new("version", "string", "A number, or latest (the default)"),
            new("against", "string", "The version to compare with; by default the one before")),
        ApiRoute.Change(HttpAudience.KafkaClients, "POST", "subjects", "Register a schema as the next version of a subject",
            ApiJson.Default.NewSchema, SchemaChangesApi.RegisterAsync),
    ];

    private static async Task<SubjectPage> ListAsync(ApiCall call)
    {
        CallerSchemas schemas = await CallerSchemas.OfAsync(call);
        RegistryImage image = schemas.Image;
        ListQuery query = call.List;
        IEnumerable<StoredSchema> latest = call.QueryText("topic") is { } topic
            ? ((bool[])[true, false]).Select(isKey => image.Latest(schemas.SubjectOf(topic, isKey))).OfType<StoredSchema>()
            : image.Contexts.SelectMany(context => image.InContext(context)).Where(one => !one.IsDeleted).DistinctBy(one => one.Subject);
        StoredSchema[] shown = [.. latest.Where(one => query.Matches(one.Subject) && schemas.MayRead(one))];
        return new SubjectPage(
            shown.Length, query.Offset, [.. query.PageOf(shown).Select(one => RowOf(call, image, one))],
            SchemaChangesApi.MayRegister(call));
    }

    private static async Task<SubjectAnswer> DescribeAsync(ApiCall call)
    {
        CallerSchemas schemas = await CallerSchemas.OfAsync(call);
        string subject = SubjectName.Qualify(call.RequiredText("subject"));
        StoredSchema shown = schemas.Version(subject, call.QueryText("version") ?? CallerSchemas.Latest);
        StoredSchema[] versions = [.. schemas.Image.LiveVersions(subject)];
        StoredSchema other = call.QueryText("against") is { } against
            ? schemas.Version(subject, against)
            : versions.FirstOrDefault(one => one.Version < shown.Version, shown);
        return new SubjectAnswer(
            RowOf(call, schemas.Image, shown), [.. versions.Select(one => one.Version)],
            [.. shown.References.Select(one => one with { Subject = SubjectName.Qualify(one.Subject, shown.Context) })], other.Version,
            SchemaLines.Compare(other.Content, shown.Content),
            call.Api.Host.RegisterSchema is not null && SubjectAccess.May(call.Caller, AclOperation.Write, subject));
    }

    private static SubjectRow RowOf(ApiCall call, RegistryImage image, StoredSchema schema)
    {
        string topic = SubjectAccess.TopicOf(schema.Subject);
        return new SubjectRow(
            schema.Subject, schema.Version, schema.Id, schema.Content.TypeName, ConfigRules.InEffect(image, schema.Subject).Level!,
            topic != schema.Subject && call.Metadata.Topics.ContainsKey(topic) ? topic : null);
    }
}
