using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Decides whether a topic's schema validation comes along. Without its schemas, it would refuse every producer.</summary>
/// <param name="Subjects">Those whose schemas come along with their ids.</param>
internal sealed record CopiedValidation(IReadOnlyCollection<string> Subjects)
{
    public static readonly CopiedValidation WithoutSchemas = new([]);

    /// <summary>Reads the source's schemas only if a topic validates any.</summary>
    /// <param name="topics">All topics of the import.</param>
    /// <param name="settings">The source's settings of the new ones.</param>
    public static async Task<CopiedValidation> ReadAsync(
        ImportClusters clusters, IEnumerable<ImportTopic> topics, IEnumerable<SettingRow> settings)
    {
        if (settings.All(row => ValidatedPart(row) is null) || topics.All(topic => topic.Name != TopicNames.Schemas)) return WithoutSchemas;
        try
        {
            if ((await ImportSurvey.ReadAsync(clusters, [TopicNames.Schemas]))[0].Problem is not null) return WithoutSchemas;
            return new((await SchemaSurvey.RunAsync(clusters.Source, note: _ => { })).Select(one => one.Subject).ToHashSet());
        }
        catch (ClientException e) when (!e.IsTemporary)
        {
            return WithoutSchemas; // The import cannot copy schemas that it cannot read.
        }
    }

    /// <summary>Null if the setting turns on no validation, or one that will work.</summary>
    /// <param name="all">The topic's settings at the source.</param>
    public string? WhyNotCopied(string topic, SettingRow row, IReadOnlyList<SettingRow> all)
    {
        if (row is { Name: SchemaConfigs.Depth, Value: not "id" })
        {
            bool validates = all.Any(one => ValidatedPart(one) is not null && WhyNotCopied(topic, one, all) is null);
            return validates ? null : "no schema validation is copied";
        }

        if (ValidatedPart(row) is not { } part) return null;
        SettingRow? strategy = all.FirstOrDefault(one => one.Name == $"confluent.{part}.subject.name.strategy");
        if (strategy is not null && CopiedSettings.WhyNotCopied(strategy) is not null)
            return "Chronik lacks its subject name strategy, so it would refuse the producers";
        return Subjects.Contains($"{topic}-{part}")
            ? null
            : $"the import brings no subject TOPIC-{part}, so it would refuse the producers. Set it once the registry here has the schemas";
    }

    private static string? ValidatedPart(SettingRow row) => (row.Name, row.Value) switch
    {
        (SchemaConfigs.KeyValidation, "true") => "key",
        (SchemaConfigs.ValueValidation, "true") => "value",
        _ => null,
    };
}
