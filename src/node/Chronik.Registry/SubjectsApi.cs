using System.Text.Json.Nodes;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>The routes below /subjects and /compatibility.</summary>
internal static class SubjectsApi
{
    public static Task<JsonNode?> ListAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        // A subject's live versions are listed first. So the first one listed is deleted only if the whole subject is.
        IEnumerable<StoredSchema> firstVersions = Subjects.WithPrefix(image, call.Url.SubjectPrefix).DistinctBy(schema => schema.Subject);
        return call.Url.Page(firstVersions.Where(call.Url.DeletedFilter()).Where(call.Permissions.MayRead), schema => schema.Subject);
    });

    public static Task<JsonNode?> VersionsAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        string subject = call.ResolveSubject(image);
        Subjects.CheckExists(image, subject, call.Url.IncludesDeleted);
        bool marksDeleted = call.Url.Flag("deletedAsNegative");
        IEnumerable<StoredSchema> versions = image.Versions(subject).Where(call.Url.DeletedFilter()).OrderBy(schema => schema.Version);
        return call.Url.Page(versions, schema => schema.IsDeleted && marksDeleted ? -schema.Version : schema.Version);
    });

    /// <summary>Consumers read references by version number, so a numbered version may be answered from memory.</summary>
    public static Task<JsonNode?> VersionAsync(RegistryCall call)
    {
        return call.Url.Version == StoredSchema.LatestVersion ? call.ReadAsync(Read) : call.FindAsync(Read);

        JsonNode Read(RegistryImage image) => call.Describe(image, VersionOf(call, image, call.Url.IncludesDeleted));
    }

    public static Task<JsonNode?> ReferrersAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        StoredSchema target = VersionOf(call, image, includesDeleted: true);
        IEnumerable<StoredSchema> referrers = image.Referrers(target).Where(call.Url.DeletedFilter());
        return call.Url.Page(referrers.Where(call.Permissions.MayRead).Select(schema => schema.Id).Distinct().Order(), id => id);
    });

    public static Task<JsonNode?> WithMetadataAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        string subject = call.ResolveSubject(image);
        Subjects.CheckExists(image, subject, call.Url.IncludesDeleted);
        (string Key, string Value)[] wanted = [.. call.Url.Queries("key").Zip(call.Url.Queries("value")).Distinct()];
        if (call.Url.Queries("key").Count() != call.Url.Queries("value").Count())
            throw new RegistryException(RegistryErrors.BadRequest, "Each parameter key needs one parameter value.");
        StoredSchema? found = image.Versions(subject).Where(call.Url.DeletedFilter()).OrderByDescending(schema => schema.Version)
            .FirstOrDefault(schema => wanted.All(pair => DataContract.Property(schema.Content.Metadata, pair.Key) == pair.Value));
        return call.Describe(image, found ?? throw RegistryErrors.NoSchema());
    });

    public static async Task<JsonNode?> RegisterAsync(RegistryCall call)
    {
        SchemaRequest request = await RequestAsync(call, AclOperation.Write).ConfigureAwait(false);
        if (request.Id is not null) call.Permissions.DemandOnCluster();

        // Most producers register what exists. They need not queue behind changes.
        JsonNode? answer = null; // Each call of Decide sets it.
        JsonNode? existing = await call.FindAsync(image => Decide(image).Records.Count == 0 ? answer : null).ConfigureAwait(false);
        if (existing is not null) return existing;
        await call.ChangeAsync(Decide, AuditLineOf).ConfigureAwait(false);
        return answer;

        RegistryChange<StoredSchema> Decide(RegistryImage image)
        {
            string subject = call.ResolveSubject(image, AclOperation.Write);
            RegistryChange<StoredSchema> change = Registration.Register(image, call.Cache, subject, request);
            answer = call.TakesNewFields ? call.Describe(image, change.Answer) : new JsonObject { ["id"] = change.Answer.Id };
            return change;
        }
    }

    public static string AuditLineOf(StoredSchema added) =>
        $"registered version {added.Version} of the subject {added.Subject} with the id {added.Id}";

    public static async Task<JsonNode?> LookUpAsync(RegistryCall call)
    {
        SchemaRequest request = await RequestAsync(call, AclOperation.Read).ConfigureAwait(false);
        return await call.FindAsync(image =>
        {
            string subject = call.ResolveSubject(image, AclOperation.Read);
            return call.Describe(image, Registration.LookUp(image, call.Cache, subject, request, call.Url.IncludesDeleted));
        }).ConfigureAwait(false);
    }

    public static async Task<JsonNode?> CheckAsync(RegistryCall call)
    {
        SchemaRequest request = await RequestAsync(call, AclOperation.Read).ConfigureAwait(false);
        return await call.ReadAsync(image =>
        {
            string subject = call.ResolveSubject(image, AclOperation.Read);
            string[] problems = Compatibility.FindProblems(image, call.Cache, subject, request, call.Url.Version);
            JsonObject answer = new() { ["is_compatible"] = problems.Length == 0 };
            if (call.Url.Flag("verbose")) answer["messages"] = new JsonArray([.. problems]);
            return answer;
        }).ConfigureAwait(false);
    }

    public static async Task<JsonNode?> DeleteAsync(RegistryCall call)
    {
        string subject = call.Url.Subject;
        bool isPermanent = call.Url.Flag("permanent");
        call.Permissions.Demand(AclOperation.Delete, subject);
        int[] versions = await call.ChangeAsync(Decide, _ => $"{Deleted(isPermanent)} the subject {subject}").ConfigureAwait(false);
        return new JsonArray([.. versions]);

        RegistryChange<int[]> Decide(RegistryImage image)
        {
            subject = call.ResolveSubject(image, AclOperation.Delete); // The audit log names the subject behind an alias.
            return Deletion.DeleteSubject(image, subject, isPermanent);
        }
    }

    public static async Task<JsonNode?> DeleteVersionAsync(RegistryCall call)
    {
        string subject = call.Url.Subject;
        int version = call.Url.Version!.Value;
        bool isPermanent = call.Url.Flag("permanent");
        call.Permissions.Demand(AclOperation.Delete, subject);
        return await call.ChangeAsync(Decide, deleted => $"{Deleted(isPermanent)} version {deleted} of the subject {subject}")
            .ConfigureAwait(false);

        RegistryChange<int> Decide(RegistryImage image)
        {
            subject = call.ResolveSubject(image, AclOperation.Delete); // The audit log names the subject behind an alias.
            return Deletion.DeleteVersion(image, subject, version, isPermanent);
        }
    }

    private static string Deleted(bool isPermanent) => isPermanent ? "permanently deleted" : "soft-deleted";

    private static StoredSchema VersionOf(RegistryCall call, RegistryImage image, bool includesDeleted) =>
        Subjects.Version(image, call.ResolveSubject(image), call.Url.Version!.Value, includesDeleted);

    private static async Task<SchemaRequest> RequestAsync(RegistryCall call, AclOperation operation)
    {
        call.Permissions.Demand(operation, call.Url.Subject);
        SchemaRequest request = SchemaRequest.Read(await call.BodyAsync().ConfigureAwait(false), call.Url.Flag("normalize"));
        return call.Complete(request);
    }
}
