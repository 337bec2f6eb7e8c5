using System.Text.Json.Nodes;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>The routes below /schemas.</summary>
internal static class SchemasApi
{
    private const int ListMax = 1_000;

    public static Task<JsonNode?> ListAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        Func<StoredSchema, bool> isShown = call.Url.DeletedFilter();
        int versionsPerSubject = call.Url.Flag("latestOnly") ? 1 : int.MaxValue;
        IEnumerable<StoredSchema> firstOfEachSubject =
            Subjects.WithPrefix(image, call.Url.SubjectPrefix).DistinctBy(schema => schema.Subject);
        // Versions come newest first, live before soft-deleted. So Take picks the latest, and must precede the ascending sort.
        IEnumerable<StoredSchema> schemas = firstOfEachSubject
            .Where(call.Permissions.MayRead)
            .SelectMany(first => image.Versions(first.Subject).Where(isShown).Take(versionsPerSubject).OrderBy(schema => schema.Version));
        if (call.Url.Query("ruleType") is { Length: > 0 } type) schemas = schemas.Where(schema => HasRule(schema, type));
        if (!call.Url.Flag("invalidOnly"))
            return call.Url.Page(schemas, schema => call.Describe(image, schema, isFormatted: false), ListMax);

        schemas = schemas.Where(schema => image.ReferencedSubjects(schema).All(call.Permissions.MayRead));
        IEnumerable<JsonObject> invalid = schemas.Select(schema => DescribeIfInvalid(call, image, schema)).OfType<JsonObject>();
        return call.Url.Page(invalid, json => json, ListMax);
    });

    public static Task<JsonNode?> GetAsync(RegistryCall call) => call.FindAsync(image =>
    {
        (StoredSchema schema, bool isOfSubject) = Find(call, image);
        return call.Describe(image, schema, namesVersion: isOfSubject)
            .Put("maxId", call.Url.Flag("fetchMaxId") ? image.HighestId(schema.Context) : null);
    });

    public static Task<JsonNode?> SubjectsAsync(RegistryCall call) => call.ReadAsync(image =>
        call.Url.Page(Uses(call, image).Where(call.Url.DeletedFilter()).DistinctBy(schema => schema.Subject), schema => schema.Subject));

    public static Task<JsonNode?> VersionsAsync(RegistryCall call) => call.ReadAsync(image => call.Url.Page(
        Uses(call, image).Where(call.Url.DeletedFilter()),
        schema => new JsonObject { ["subject"] = schema.Subject, ["version"] = schema.Version }));

    public static Task<JsonNode?> IdsAsync(RegistryCall call) => call.FindAsync(image => call.Url.Page(
        Uses(call, image).DistinctBy(schema => (schema.Context, schema.Id)),
        schema => new JsonObject { ["context"] = schema.Context, ["id"] = schema.Id }));

    private static JsonObject? DescribeIfInvalid(RegistryCall call, RegistryImage image, StoredSchema schema)
    {
        try
        {
            call.Parse(image, schema);
            return null;
        }
        catch (SchemaException error)
        {
            return new() { ["subject"] = schema.Subject, ["version"] = schema.Version, ["id"] = schema.Id, ["problem"] = error.Message };
        }
    }

    /// <summary>The versions of all subjects that have the schema in the path, as far as the caller may read them.</summary>
    private static IEnumerable<StoredSchema> Uses(RegistryCall call, RegistryImage image) =>
        image.VersionsWithId(IdOf(call.Url), Find(call, image).Schema.Context).Where(call.Permissions.MayRead);

    /// <summary>
    /// Finds the schema whose id is in the path. The query parameter <c>subject</c> picks the context. The schema may belong to another
    /// subject, because records are copied between topics.
    /// </summary>
    private static (StoredSchema Schema, bool IsOfSubject) Find(RegistryCall call, RegistryImage image)
    {
        SchemaId id = IdOf(call.Url);
        string subject = call.Url.Qualify(call.Url.Query("subject") ?? "");
        if (SubjectName.Parse(subject).Name is not "") subject = image.ResolveAlias(subject); // Follows an alias.
        StoredSchema? ofSubject = id.Guid is null ? Subjects.WithId(image, subject, id.Number) : null;
        IEnumerable<StoredSchema> uses = image.VersionsWithId(id, ofSubject?.Context ?? SubjectName.Parse(subject).Context);
        StoredSchema found = call.Permissions.DemandFirstReadable(ofSubject is null ? uses : uses.Prepend(ofSubject), id);
        return (found, ReferenceEquals(found, ofSubject));
    }

    private static SchemaId IdOf(RegistryUrl url)
    {
        if (int.TryParse(url.RouteValue("id"), out int number)) return new SchemaId(number);
        if (Guid.TryParse(url.RouteValue("guid"), out Guid guid)) return new SchemaId(0, guid);
        throw RegistryErrors.NoSchema(url.RouteValue("id") ?? url.RouteValue("guid"));
    }

    private static bool HasRule(StoredSchema schema, string type) => DataContract.Parse(schema.Content.RuleSet) is { } rules
        && DataContract.RuleLists.SelectMany(list => rules.ArrayField(list)).Any(rule => rule.TextField("type") == type);
}
