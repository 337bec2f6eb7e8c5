using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>A soft delete hides versions, and keeps their ids readable. Only after it can a permanent delete remove them.</summary>
internal static class Deletion
{
    private const string SoftFirst = "needs a soft delete first: delete it without permanent=true.";
    private const string AlreadySoft = "was soft deleted. To remove it for good, add permanent=true.";

    public static RegistryChange<int> DeleteVersion(RegistryImage image, string subject, int version, bool isPermanent)
    {
        bool isLatest = version == StoredSchema.LatestVersion;
        if (isLatest && isPermanent) version = image.HighestVersion(subject);
        StoredSchema target = Subjects.Version(image, subject, version, includesDeleted: isPermanent || !isLatest);
        string name = $"Version {target.Version} of '{subject}'";
        ModeRules.CheckWritable(image, subject);
        if (target.IsDeleted && !isPermanent) throw new RegistryException(RegistryErrors.VersionSoftDeleted, $"{name} {AlreadySoft}");
        CheckUnused(target, image.Referrers(target), isPermanent);
        if (!target.IsDeleted && isPermanent) throw new RegistryException(RegistryErrors.VersionNotSoftDeleted, $"{name} {SoftFirst}");
        ChangeWriter change = isPermanent ? Remove(image, [target]) : new ChangeWriter(image).Put(target with { IsDeleted = true });
        return change.ToChange(target.Version);
    }

    public static RegistryChange<int[]> DeleteSubject(RegistryImage image, string subject, bool isPermanent)
    {
        Subjects.CheckExists(image, subject, includesDeleted: true);
        ModeRules.CheckWritable(image, subject);
        bool isLive = image.Latest(subject) is not null;
        if (!isLive && !isPermanent) throw new RegistryException(RegistryErrors.SubjectSoftDeleted, $"Subject '{subject}' {AlreadySoft}");
        StoredSchema[] targets = [.. isPermanent ? image.Versions(subject) : image.LiveVersions(subject)];
        foreach (StoredSchema target in targets)
            CheckUnused(target, image.Referrers(target).Where(stored => stored.Subject != subject), isPermanent);
        if (isLive && isPermanent) throw new RegistryException(RegistryErrors.SubjectNotSoftDeleted, $"Subject '{subject}' {SoftFirst}");
        int[] versions = [.. targets.Select(stored => stored.Version).Order()];
        if (isPermanent) return Remove(image, targets).ToChange(versions);

        // The record deletes all versions up to a number. Compaction keeps only the subject's last such record, so the number must also
        // cover the versions that are soft-deleted already.
        JsonObject value = new() { ["subject"] = subject, ["version"] = image.HighestVersion(subject) };
        return new ChangeWriter(image).Put(new RecordKey(RecordKey.DeleteSubject, subject), value).ToChange(versions);
    }

    public static RegistryChange<string> DeleteContext(RegistryImage image, string context)
    {
        if (context == SubjectName.DefaultContext)
            throw new RegistryException(RegistryErrors.NotPermitted, "The default context cannot be deleted.");
        if (image.InContext(context).Any())
            throw new RegistryException(RegistryErrors.ContextNotEmpty, $"Context {context} has subjects. Delete them permanently first.");
        ChangeWriter change = new(image);
        if (image.IsDeclared(context)) change.Remove(new RecordKey(RecordKey.Context, context));
        return change.ToChange(context);
    }

    /// <summary>The id of a soft-deleted schema is still readable, so what it refers to must not be removed.</summary>
    private static void CheckUnused(StoredSchema target, IEnumerable<StoredSchema> referrers, bool isPermanent)
    {
        if (referrers.FirstOrDefault(stored => isPermanent || !stored.IsDeleted) is not { } referrer) return;
        throw new RegistryException(
            RegistryErrors.Referenced,
            $"The schema with the id {referrer.Id} has a reference to version {target.Version} of '{target.Subject}'. "
            + (isPermanent ? "Delete that one permanently first." : "Delete that one first."));
    }

    private static ChangeWriter Remove(RegistryImage image, StoredSchema[] versions)
    {
        string subject = versions[0].Subject;
        string context = versions[0].Context;
        ChangeWriter change = new(image);

        // Clients cache ids forever, so no id may be reused. The highest id gets its own record, because the versions' records will go.
        change.PutHighestId(context);
        foreach (StoredSchema version in versions) change.Remove(version);
        bool keepsVersions = image.Versions(subject).Skip(versions.Length).Any();
        // A subject's config and mode go with its last version. An empty name stands for a context, which keeps them.
        if (keepsVersions || SubjectName.Parse(subject).Name is "") return change;
        if (image.Configs.ContainsKey(subject)) change.Remove(new RecordKey(RecordKey.Config, subject));
        if (image.Modes.ContainsKey(subject)) change.Remove(new RecordKey(RecordKey.Mode, subject));
        return change;
    }
}
