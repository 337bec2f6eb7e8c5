namespace Chronik.Schemas;

/// <summary>Finds subjects and versions, or says with Confluent's error codes why not.</summary>
internal static class Subjects
{
    /// <summary>Characters of a subject with its context.</summary>
    public const int NameLength = 1_000;

    /// <summary>Refuses a name under which nothing may be stored.</summary>
    public static void CheckName(string subject, bool mayBeContext)
    {
        SubjectName name = SubjectName.Parse(subject);
        if (subject.Length > NameLength) throw InvalidName($"it has {subject.Length} characters, and the limit is {NameLength}");
        if (subject.Any(char.IsControl)) throw InvalidName("it has a control character");
        if (name.Name is "__GLOBAL" or "__EMPTY" or "*") throw InvalidName($"the name {name.Name} is reserved");
        if (name.Name.StartsWith(SubjectName.AnyContext, StringComparison.Ordinal)) throw InvalidName("the context * is only for searches");
        if (name.Name is "" && !mayBeContext) throw InvalidName("it has no name after its context");
        if (name is { Context: SubjectName.GlobalContext, Name: not "" }) throw InvalidName($"{name.Context} holds only config and mode");
    }

    public static void CheckExists(RegistryImage image, string subject, bool includesDeleted)
    {
        if (!(includesDeleted ? image.Versions(subject) : image.LiveVersions(subject)).Any()) throw RegistryErrors.NoSubject(subject);
    }

    public static int ParseVersion(string text)
    {
        if (text.Trim().ToUpperInvariant() is "LATEST" or "-1") return StoredSchema.LatestVersion;
        return int.TryParse(text, out int version) && version > 0 ? version : throw InvalidVersion(text);
    }

    public static RegistryException InvalidVersion(string text) =>
        new(RegistryErrors.InvalidVersion, $"'{text}' is not a valid version. Use a number from 1 to {int.MaxValue}, or latest.");

    public static StoredSchema Version(RegistryImage image, string subject, int version, bool includesDeleted)
    {
        CheckExists(image, subject, includesDeleted);
        StoredSchema? found = image.Version(subject, version);
        if (version == StoredSchema.LatestVersion) found ??= image.Versions(subject).First(); // All versions are soft-deleted.
        return found is not null && (includesDeleted || !found.IsDeleted) ? found : throw RegistryErrors.NoVersion(version);
    }

    /// <summary>The versions of all subjects with a prefix, which may start with a context or with :*: for all contexts.</summary>
    public static IEnumerable<StoredSchema> WithPrefix(RegistryImage image, string prefix)
    {
        if (prefix.StartsWith(SubjectName.AnyContext, StringComparison.Ordinal))
            return image.Contexts.SelectMany(context => image.InContext(context, prefix[SubjectName.AnyContext.Length..]));
        SubjectName name = SubjectName.Parse(prefix);
        return image.InContext(name.Context, name.Name);
    }

    /// <summary>
    /// The version with an id under a subject. A consumer may leave out the context, so a subject that the default context lacks is
    /// searched in all contexts.
    /// </summary>
    public static StoredSchema? WithId(RegistryImage image, string subject, int id)
    {
        SubjectName name = SubjectName.Parse(subject);
        if (name.Name is "") return null;
        if (FindInContext(name.Context) is { } own) return own;
        bool searchesOtherContexts = name.Context == SubjectName.DefaultContext && image.HighestVersion(subject) == 0;
        return searchesOtherContexts ? image.Contexts.Select(FindInContext).FirstOrDefault(found => found is not null) : null;

        StoredSchema? FindInContext(string context)
        {
            string qualifiedSubject = new SubjectName(context, name.Name).ToString();
            return image.FindIn(qualifiedSubject, new SchemaId(id), isDeleted: false)
                ?? image.FindIn(qualifiedSubject, new SchemaId(id), isDeleted: true);
        }
    }

    private static RegistryException InvalidName(string cause) => new(RegistryErrors.InvalidSubject, $"Invalid subject: {cause}.");
}
