namespace Chronik.Schemas;

/// <summary>Compares a new schema with the versions that its subject's compatibility level names.</summary>
internal static class Compatibility
{
    public static IReadOnlyList<string> Levels { get; } =
        ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];

    /// <summary>Why a schema is incompatible; empty if it is compatible.</summary>
    /// <param name="version">Null for the versions that a registration is compared with.</param>
    public static string[] Check(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request, int? version)
    {
        IEnumerable<StoredSchema> versions = version switch
        {
            null => image.LiveVersions(subject),
            StoredSchema.LatestVersion => image.LiveVersions(subject).Take(1),
            int number => image.Version(subject, number) is { IsDeleted: false } one ? [one] : throw RegistryErrors.NoVersion(number),
        };
        return Problems(new Candidate(image, cache, subject, request), versions);
    }

    public static void Demand(Candidate candidate)
    {
        string[] problems = Problems(candidate, candidate.Image.LiveVersions(candidate.Subject));
        if (problems.Length == 0) return;
        throw new RegistryException(
            RegistryErrors.Incompatible,
            $"Schema being registered is incompatible with an earlier schema for subject '{candidate.Subject}', "
            + $"whose compatibility level is {candidate.Config.Level}. {string.Join(' ', problems)}");
    }

    /// <summary>The problems with the newest version that has some.</summary>
    private static string[] Problems(Candidate candidate, IEnumerable<StoredSchema> versions)
    {
        string[] reserved = [.. ReservedFields.Problems(candidate, versions.FirstOrDefault())];
        if (reserved.Length > 0) return reserved;
        string level = candidate.Config.Level!;
        if (level == "NONE") return [];
        if (candidate.Config.Group is { } group)
        {
            string? own = DataContract.Property(candidate.Content.Metadata, group);
            versions = versions.Where(one => DataContract.Property(one.Content.Metadata, group) == own);
        }

        if (!level.EndsWith("_TRANSITIVE", StringComparison.Ordinal)) versions = versions.Take(1);
        return versions.Select(old => ProblemsWith(candidate, old, level)).FirstOrDefault(problems => problems.Length > 0, []);
    }

    private static string[] ProblemsWith(Candidate candidate, StoredSchema old, string level)
    {
        const string WayOut = "Use another subject, or the compatibility level NONE.";
        if (old.Type != candidate.Content.Type)
            return [$"Version {old.Version} has the schema type {old.Content.TypeName}, not {candidate.Content.TypeName}. {WayOut}"];
        bool isLenient = candidate.Config.Policy == "LENIENT";
        try
        {
            ParsedSchema earlier = candidate.Cache.Parse(candidate.Image, old);
            List<Incompatibility> problems = [];
            if (!level.StartsWith("FORWARD", StringComparison.Ordinal))
                problems.AddRange(candidate.Parsed.ProblemsReading(earlier, new Comparison(IsReaderNew: true, isLenient)));
            if (!level.StartsWith("BACKWARD", StringComparison.Ordinal))
                problems.AddRange(earlier.ProblemsReading(candidate.Parsed, new Comparison(IsReaderNew: false, isLenient)));
            return [.. problems.Select(problem => $"Version {old.Version}, {problem}")];
        }
        catch (SchemaException error)
        {
            throw RegistryErrors.Invalid($"it cannot be compared with version {old.Version}: {error.Message} {WayOut}");
        }
    }
}
