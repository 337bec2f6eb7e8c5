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
        int count = call.Url.Flag("latestOnly") ? 1 : int.MaxValue;
        IEnumerable<StoredSchema> schemas = Subjects.WithPrefix(image, call.Url.SubjectPrefix)
            .DistinctBy(one => one.Subject).Where(call.Permissions.MayRead)
            .SelectMany(first => image.Versions(first.Subject).Where(isShown).Take(count).OrderBy(one => one.Version));
        if (call.Url.Query("ruleType") is { Length: > 0 } type) schemas = schemas.Where(one => HasRule(one, type));
        if (!call.Url.Flag("invalidOnly")) return call.Url.Page(schemas, one => call.Describe(image, one, isFormatted: false), ListMax);
        schemas = schemas.Where(one => image.ReferencedSubjects(one).All(call.Permissions.MayRead));
        return call.Url.Page(schemas.Select(one => DescribeIfInvalid(call, image, one)).OfType<JsonObject>(), one => one, ListMax);
    });

    public static Task<JsonNode?> GetAsync(RegistryCall call) => call.FindAsync(image =>
    {
        (StoredSchema schema, bool isOfSubject) = Find(call, image);
        return call.Describe(image, schema, isOfSubject).Put("maxId", call.Url.Flag("fetchMaxId") ? image.HighestId(schema.Context) : null);
    });

    public static Task<JsonNode?> SubjectsAsync(RegistryCall call) => call.ReadAsync(image =>
        call.Url.Page(Uses(call, image).Where(call.Url.DeletedFilter()).DistinctBy(one => one.Subject), one => one.Subject));

    public static Task<JsonNode?> VersionsAsync(RegistryCall call) => call.ReadAsync(image => call.Url.Page(
        Uses(call, image).Where(call.Url.DeletedFilter()), one => new JsonObject { ["subject"] = one.Subject, ["version"] = one.Version }));

    public static Task<JsonNode?> IdsAsync(RegistryCall call) => call.FindAsync(image => call.Url.Page(
        Uses(call, image).DistinctBy(one => (one.Context, one.Id)), one => new JsonObject { ["context"] = one.Context, ["id"] = one.Id }));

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

    private static IEnumerable<StoredSchema> Uses(RegistryCall call, RegistryImage image) =>
        image.Uses(IdOf(call.Url), Find(call, image).Schema.Context).Where(call.Permissions.MayRead);

    /// <summary>The parameter subject picks the context. The id need not be the subject's: records are copied between topics.</summary>
    private static (StoredSchema Schema, bool IsOfSubject) Find(RegistryCall call, RegistryImage image)
    {
        SchemaId id = IdOf(call.Url);
        string subject = call.Url.Qualify(call.Url.Query("subject") ?? "");
        if (SubjectName.Parse(subject).Name is not "") subject = image.Resolve(subject);
        StoredSchema? ofSubject = id.Guid is null ? Subjects.WithId(image, subject, id.Number) : null;
        IEnumerable<StoredSchema> uses = image.Uses(id, ofSubject?.Context ?? SubjectName.Parse(subject).Context);
        StoredSchema found = call.Permissions.DemandOne(ofSubject is null ? uses : uses.Prepend(ofSubject), id);
        return (found, ReferenceEquals(found, ofSubject));
    }

    private static SchemaId IdOf(RegistryUrl url)
    {
        if (int.TryParse(url.Value("id"), out int number)) return new SchemaId(number);
        if (Guid.TryParse(url.Value("guid"), out Guid guid)) return new SchemaId(0, guid);
        throw RegistryErrors.NoSchema(url.Value("id") ?? url.Value("guid"));
    }

    private static bool HasRule(StoredSchema schema, string type) => DataContract.Parse(schema.Content.RuleSet) is { } rules
        && DataContract.RuleLists.SelectMany(list => rules.ArrayField(list)).Any(rule => rule.TextField("type") == type);
}
