using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Gives a schema its id and its version.</summary>
internal static class Registration
{
    public static RegistryChange<StoredSchema> Register(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request)
    {
        Subjects.CheckName(subject, mayBeContext: false);
        if (request.Version < StoredSchema.LatestVersion) throw Subjects.InvalidVersion($"{request.Version}");
        Candidate candidate = new(image, cache, subject, request);
        ChangeWriter change = new(image);
        StoredSchema? known = candidate.Find(includesDeleted: true);
        if (known is { IsDeleted: false }) return change.ToChange(known);

        _ = candidate.Parsed; // Throws for an invalid text, which may match a stored version above, but gets no new one.
        CheckMode(image, subject, isImport: request.Id is not null);
        SchemaRequest.CheckSize(candidate.Content);
        StoredSchema added = request.Id is { } id ? Import(candidate, id) : NewVersion(candidate, known);
        string context = added.Context;
        if (!image.IsDeclared(context))
            change.Put(new RecordKey(RecordKey.Context, context), new JsonObject { ["tenant"] = "default", ["context"] = context });
        // Ids jump after a restore or a take-over. The jump must be recorded, or the next id would jump again.
        if (image.UnrecordedSkip(context) != 0) change.PutHighestId(context);
        change.Put(added);
        // The new version replaces a soft-deleted one with the same id, unless another schema refers to that one.
        bool isReplaced = known?.Id == added.Id && known.Version < added.Version;
        if (isReplaced && !image.Referrers(known!).Any()) change.Remove(known!);
        return change.ToChange(added);
    }

    public static StoredSchema LookUp(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request, bool includesDeleted)
    {
        Subjects.CheckExists(image, subject, includesDeleted);
        if (string.IsNullOrWhiteSpace(request.Content.Text)) throw RegistryErrors.NoSchema();
        return new Candidate(image, cache, subject, request with { Id = null, Version = 0 }).Find(includesDeleted) // 0: any version.
            ?? throw RegistryErrors.NoSchema();
    }

    private static void CheckMode(RegistryImage image, string subject, bool isImport)
    {
        ModeRules.CheckWritable(image, subject);
        if (isImport == (ModeRules.InEffect(image, subject) == ModeRules.Import)) return;
        throw NotPermitted(isImport
            ? $"Subject '{subject}' is not in import mode. Leave out the id, or set the mode IMPORT."
            : $"Subject '{subject}' is in import mode. Send an id, or set the mode READWRITE.");
    }

    private static StoredSchema NewVersion(Candidate candidate, StoredSchema? deleted)
    {
        RegistryImage image = candidate.Image;
        string subject = candidate.Subject;
        string context = SubjectName.Parse(subject).Context;
        foreach (SchemaReference reference in candidate.Content.References)
        {
            if (image.Version(SubjectName.Qualify(reference.Subject, context), reference.Version)!.IsDeleted)
                throw RegistryErrors.Invalid($"it refers to version {reference.Version} of '{reference.Subject}', which is deleted.");
        }

        int version = Next(image.HighestVersion(subject), "version");
        if (candidate.Request.Version > 0 && candidate.Request.Version != version)
            throw RegistryErrors.Invalid($"the request names version {candidate.Request.Version}, but the next one is {version}.");
        if (deleted is null) Compatibility.RefuseNewFlaws(candidate);
        Compatibility.ThrowIfIncompatible(candidate);

        SchemaContent content = candidate.ContentAt(version);
        Guid guid = content.ComputeGuid();
        // A soft-deleted match gives the new version its id and content. If the request has inlined the match's references, the match is
        // not reused, because the referenced versions may be deleted.
        bool revivesDeleted = deleted is not null
            && deleted.Content.Metadata == content.Metadata
            && deleted.Content.RuleSet == content.RuleSet
            && deleted.References.Count == content.References.Count;
        StoredSchema? sameSchema = revivesDeleted
            ? deleted
            : image.VersionsWithId(new SchemaId(0, guid)).FirstOrDefault(stored => stored.Context == context && stored.Content == content);
        return sameSchema is null
            ? new StoredSchema(subject, version, Next(image.HighestId(context), "id"), guid, content)
            : sameSchema with { Subject = subject, Version = version, IsDeleted = false };
    }

    private static StoredSchema Import(Candidate candidate, int id)
    {
        RegistryImage image = candidate.Image;
        string subject = candidate.Subject;
        SchemaRequest request = candidate.Request;
        int version = request.Version > 0 ? request.Version : Next(image.HighestVersion(subject), "version");
        if (image.Version(subject, version) is { } taken && taken.Id != id)
            throw NotPermitted($"Version {version} of '{subject}' already has the id {taken.Id}. Delete it permanently first.");
        if (image.VersionsWithId(new SchemaId(id), SubjectName.Parse(subject).Context).FirstOrDefault() is { } sameSchema)
        {
            if (!candidate.Matches(sameSchema)) throw NotPermitted($"The id {id} belongs to another schema. Import into another context.");
            return sameSchema with { Subject = subject, Version = version, IsDeleted = false };
        }

        // Records may name the GUID that the other registry computed, from its own way to print the schema.
        return new StoredSchema(subject, version, id, request.Content.ComputeGuid(), candidate.Content);
    }

    private static int Next(int highest, string what) =>
        highest < int.MaxValue ? highest + 1 : throw NotPermitted($"No {what} is left: an import has taken the highest, {int.MaxValue}.");

    private static RegistryException NotPermitted(string message) => new(RegistryErrors.NotPermitted, message);
}
