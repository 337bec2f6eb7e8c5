namespace Chronik.Schemas;

/// <summary>With validateFields in its config, a subject's metadata can keep the names of removed fields from being used again.</summary>
internal static class ReservedFields
{
    private const string Property = "confluent:reserved";

    public static IEnumerable<string> Problems(Candidate candidate, StoredSchema? previous)
    {
        if (candidate.Config.Fields.FlagField("validateFields") != true) return [];
        string[] reserved = Of(candidate.Content);
        IEnumerable<string> used = reserved.Intersect(candidate.Parsed.TopLevelFields)
            .Select(name => $"A field conflicts with the reserved field {name}. Rename it.");
        IEnumerable<string> freed = Of(previous?.Content).Except(reserved)
            .Select(name => $"The reserved field {name} is missing in the metadata. Keep it in {Property}.");
        return used.Concat(freed).Take(SchemaLimits.Problems);
    }

    private static string[] Of(SchemaContent? content) => (DataContract.Property(content?.Metadata, Property) ?? "")
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
