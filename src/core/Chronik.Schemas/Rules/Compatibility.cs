namespace Chronik.Schemas;

/// <summary>Compares a new schema with the versions that its subject's compatibility level names.</summary>
internal static class Compatibility
{
    public static IReadOnlyList<string> Levels { get; } =
        ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];

    /// <summary>Why a schema is incompatible; empty if it is compatible.</summary>
    /// <param name="version">Null for the versions that a registration is compared with.</param>
    public static string[] FindProblems(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request, int? version)
    {
        IEnumerable<StoredSchema> versions = version switch
        {
            null => image.LiveVersions(subject),
            StoredSchema.LatestVersion => image.LiveVersions(subject).Take(1),
            int number => image.Version(subject, number) is { IsDeleted: false } stored ? [stored] : throw RegistryErrors.NoVersion(number),
        };
        Candidate candidate = new(image, cache, subject, request);
        return NewFlaw(candidate) is { } flaw ? [flaw] : Problems(candidate, versions);
    }

    public static void RefuseNewFlaws(Candidate candidate)
    {
        if (NewFlaw(candidate) is { } flaw) throw RegistryErrors.Invalid(flaw);
    }

    /// <summary>Throws unless the schema is compatible with its subject's live versions.</summary>
    public static void ThrowIfIncompatible(Candidate candidate)
    {
        string[] problems = Problems(candidate, candidate.Image.LiveVersions(candidate.Subject));
        if (problems.Length == 0) return;
        throw new RegistryException(
            RegistryErrors.Incompatible,
            $"Schema being registered is incompatible with an earlier schema for subject '{candidate.Subject}', "
            + $"whose compatibility level is {candidate.Config.Level}. {string.Join(' ', problems)}");
    }

    /// <summary>
    /// The first flaw of the schema itself, such as a default of the wrong type; null if there is none. A flaw that the latest version
    /// already has is allowed, so that the subject can still change.
    /// </summary>
    private static string? NewFlaw(Candidate candidate)
    {
        if (candidate.Config.Fields.FlagField("validateNewSchemas") != true) return null;
        string[] flaws = [.. candidate.Parsed.Flaws()];
        if (flaws.Length > 0 && candidate.Image.Latest(candidate.Subject) is { } latest)
            flaws = [.. flaws.Except(Parse(candidate, latest).Flaws())];
        return flaws is [string first, ..] ? $"{first} Correct it, or set \"validateNewSchemas\":false in the subject's config." : null;
    }

    private static ParsedSchema Parse(Candidate candidate, StoredSchema old)
    {
        foreach (string subject in candidate.Image.ReferencedSubjects(old)) candidate.Request.DemandRead(subject);
        return candidate.Cache.Parse(candidate.Image, old);
    }

    /// <summary>The problems with the newest version that has some.</summary>
    private static string[] Problems(Candidate candidate, IEnumerable<StoredSchema> versions)
    {
        string[] reserved = [.. ReservedFields.Problems(candidate, versions.FirstOrDefault())];
        if (reserved.Length > 0) return reserved;
        string level = candidate.Config.Level!;
        if (level == "NONE") return [];
        // A compatibility group is the name of a metadata property. Only versions with the same value in it are compared.
        if (candidate.Config.Group is { } group)
        {
            string? own = DataContract.Property(candidate.Content.Metadata, group);
            versions = versions.Where(stored => DataContract.Property(stored.Content.Metadata, group) == own);
        }

        if (!level.EndsWith("_TRANSITIVE", StringComparison.Ordinal)) versions = versions.Take(1);
        // The request remembers the comparisons that it has passed, in case it is decided again after a concurrent change.
        HashSet<SchemaContent> passed = candidate.Request.Passed.For(candidate);
        foreach (StoredSchema old in versions.Where(stored => !passed.Contains(stored.Content)))
        {
            if (ProblemsWith(candidate, old, level) is [_, ..] problems) return problems;
            passed.Add(old.Content);
        }

        return [];
    }

    private static string[] ProblemsWith(Candidate candidate, StoredSchema old, string level)
    {
        const string Advice = "Use another subject, or the compatibility level NONE.";
        if (old.Type != candidate.Content.Type)
            return [$"Version {old.Version} has the schema type {old.Content.TypeName}, not {candidate.Content.TypeName}. {Advice}"];
        bool isLenient = candidate.Config.Policy == "LENIENT";
        try
        {
            ParsedSchema oldSchema = Parse(candidate, old);
            List<Incompatibility> problems = [];
            if (!level.StartsWith("FORWARD", StringComparison.Ordinal))
                problems.AddRange(candidate.Parsed.ProblemsReading(oldSchema, new Comparison(IsReaderNew: true, isLenient)));
            if (!level.StartsWith("BACKWARD", StringComparison.Ordinal))
                problems.AddRange(oldSchema.ProblemsReading(candidate.Parsed, new Comparison(IsReaderNew: false, isLenient)));
            return [.. problems.Select(problem => $"Version {old.Version}, {problem}")];
        }
        catch (SchemaException error)
        {
            throw RegistryErrors.Invalid($"it cannot be compared with version {old.Version}: {error.Message} {Advice}");
        }
    }
}
