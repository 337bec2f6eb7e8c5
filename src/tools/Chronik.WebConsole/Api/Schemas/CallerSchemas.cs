using System.Globalization;
using Chronik.Admin;
using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.WebConsole;

/// <summary>The schemas that the caller of one request may read.</summary>
internal sealed class CallerSchemas(ApiCall call, RegistryImage image)
{
    public const string Latest = "latest";

    public RegistryImage Image => image;

    /// <summary>True if the cluster has schemas, whichever registry has written them.</summary>
    private static bool ClusterHasSchemas(ApiCall call) => call.Metadata.Topics.ContainsKey(TopicNames.Schemas);

    /// <exception cref="RegistryException">The schemas cannot be read.</exception>
    public static async Task<CallerSchemas> OfAsync(ApiCall call)
    {
        if (!ClusterHasSchemas(call)) return new CallerSchemas(call, RegistryImage.Empty);
        NodeSchemas schemas = call.Api.Node.Schemas.Value;
        return new CallerSchemas(call, await schemas.FindAsync(current => current, call.Context.RequestAborted));
    }

    /// <summary>Decodes a topic's records in the request's formats. While the schemas cannot be read, records show their bytes.</summary>
    public static async Task<SchemaDecoder?> DecoderAsync(ApiCall call, string topic)
    {
        if (!ClusterHasSchemas(call)) return null;
        try
        {
            CallerSchemas schemas = await OfAsync(call).WaitAsync(ApiCall.ReadTimeout);
            return new SchemaDecoder(Find, SearchApi.FormatOf(call, "key"), SearchApi.FormatOf(call, "value")) { Topic = topic };

            // The decoder names the topic's default subject. That name only tells key from value; SubjectOf chooses the real subject.
            NamedSchema? Find(SchemaId id, string subject) =>
                schemas.Find(id, schemas.SubjectOf(topic, isKey: subject == RecordSchemas.SubjectOf(topic, isKey: true)));
        }
        catch (Exception e) when (e is RegistryException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>The encoder that the parameters key-schema or value-schema ask for; null without them.</summary>
    public static async Task<SchemaEncoder?> EncoderAsync(ApiCall call, string topic, bool isKey)
    {
        string part = isKey ? "key" : "value";
        string? message = call.QueryText($"{part}-message");
        if (call.QueryText($"{part}-schema") is not { } version)
            return message is null ? null : throw ApiException.BadRequest($"{part}-message needs {part}-schema");
        CallerSchemas schemas = await OfAsync(call);
        string subject = schemas.Image.ResolveAlias(schemas.SubjectOf(topic, isKey));
        StoredSchema stored = schemas.Version(subject, version);
        foreach (string referenced in schemas.Image.ReferencedSubjects(stored)) schemas.DemandRead(referenced);
        return new SchemaEncoder(schemas.Parse(stored), message, isKey);
    }

    /// <summary>
    /// The subject of a topic's keys or values. A topic of scheduled records that has no subject uses that of its target topic.
    /// </summary>
    public string SubjectOf(string topic, bool isKey)
    {
        string own = RecordSchemas.SubjectOf(topic, isKey);
        TopicImage? seen = call.Caller.SeesTopic(topic) ? call.Metadata.Topics.GetValueOrDefault(topic) : null;
        if (seen is null || QueueSettings.ScheduleTargetOf(seen) is not { } target) return own;
        bool hasOwnSubject = image.Latest(image.ResolveAlias(own)) is not null;
        return hasOwnSubject ? own : RecordSchemas.SubjectOf(target, isKey);
    }

    public bool MayRead(StoredSchema schema) => SubjectAccess.MayRead(call.Caller, schema.Subject);

    /// <param name="version">A number, or <see cref="Latest"/>.</param>
    public StoredSchema Version(string subject, string version)
    {
        DemandRead(subject);
        if (version == Latest) return image.Latest(subject) ?? throw RegistryErrors.NoSubject(subject);
        return int.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? image.Version(subject, number) ?? throw RegistryErrors.NoVersion(number)
            : throw ApiException.BadRequest($"{version}: a version is a number, or {Latest}");
    }

    private void DemandRead(string subject)
    {
        if (!SubjectAccess.MayRead(call.Caller, subject))
            call.Require(AclOperation.Read, AclResource.Topic(SubjectAccess.TopicOf(subject)));
    }

    /// <summary>
    /// The schema with an id; null if it is unknown or invalid, or if the caller may not read it or its references. Each context (a
    /// namespace of the registry) counts its own ids, so the subject tells which schema is meant. The subject's own version is preferred,
    /// but any readable subject that uses the schema will do.
    /// </summary>
    private NamedSchema? Find(SchemaId id, string subject)
    {
        string resolved = image.ResolveAlias(subject);
        StoredSchema? own = id.Guid is null ? Subjects.WithId(image, resolved, id.Number) : image.FindLive(subject, id);
        IEnumerable<StoredSchema> uses = image.VersionsWithId(id, own?.Context ?? SubjectName.Parse(resolved).Context);
        if (own is not null) uses = uses.Prepend(own);
        if (uses.FirstOrDefault(MayRead) is not { } stored) return null;
        if (!image.ReferencedSubjects(stored).All(referenced => SubjectAccess.MayRead(call.Caller, referenced))) return null;
        try
        {
            return Parse(stored) with { IsOfSubject = own is not null };
        }
        catch (SchemaException)
        {
            return null;
        }
    }

    private NamedSchema Parse(StoredSchema stored) =>
        new(stored.Id, call.Api.Node.Schemas.Value.Cache.Parse(image, stored), stored.Subject, stored.Version);
}
