using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Finds the settings and ACLs that differ between the clusters. An import copies both only when it creates a topic.</summary>
internal static class SourceChanges
{
    private const int NamesInLine = 20;
    private const int RulesShown = 10;

    /// <summary>Returns lines about the unfinished copies among the topics. A refusal becomes a line, too.</summary>
    public static async Task<IReadOnlyList<string>> FindAsync(ImportClusters clusters, IEnumerable<ImportTopic> topics)
    {
        HashSet<string> names = [.. topics.Where(one => one is { IsImporting: true, Original: not null }).Select(one => one.Name)];
        if (names.Count == 0) return [];
        return [.. await TryAsync("settings", SettingsAsync(clusters, names)), .. await TryAsync("ACLs", AclsAsync(clusters, names))];
    }

    private static async Task<IReadOnlyList<string>> TryAsync(string part, Task<IReadOnlyList<string>> comparison)
    {
        try
        {
            return await comparison;
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return e is ClientException { Error: KafkaError.SecurityDisabled } ? [] : [$"the {part} are not compared: {e.Message}"];
        }
    }

    private static async Task<IReadOnlyList<string>> SettingsAsync(ImportClusters clusters, HashSet<string> names)
    {
        List<(string Topic, string Text)> found = [];
        Dictionary<string, IReadOnlyList<SettingRow>> originals = await ReadAsync(clusters.Source, "the source");
        Dictionary<string, IReadOnlyList<SettingRow>> copies = await ReadAsync(clusters.Target, "this cluster");
        foreach (string topic in originals.Keys.Intersect(copies.Keys).Order(StringComparer.Ordinal))
            found.AddRange(Differences(originals[topic], copies[topic]).Select(text => (topic, text)));
        return [.. found.GroupBy(one => one.Text, one => one.Topic).Select(alike => $"{Words.FirstFew(alike, NamesInLine)}: {alike.Key}")];

        Task<Dictionary<string, IReadOnlyList<SettingRow>>> ReadAsync(KafkaCluster cluster, string place) => SettingsOwner.ReadTopicsAsync(
            cluster, names, refused: (topic, error) => found.Add((topic, $"the settings are not compared: {place} refuses ({error})")));
    }

    /// <summary>Compares the settings that an import would copy now, and those that the copy has of its own.</summary>
    private static IEnumerable<string> Differences(IEnumerable<SettingRow> original, IEnumerable<SettingRow> copy) =>
        from there in CopiedSettings.Translate(original)
        join here in copy on there.Name equals here.Name
        where (CopiedSettings.IsChosen(there) || here.Source == "topic") && CopiedSettings.WhyNotCopied(there) is null
        where here.Value is not null && CopiedSettings.MeaningOf(here.Name, here.Value) != there.Value
        select $"{here.Name} is {here.Value} here, and {there.Value} at the source";

    private static async Task<IReadOnlyList<string>> AclsAsync(ImportClusters clusters, HashSet<string> names)
    {
        AclRule[] here = [.. (await AclChanges.ListAsync(clusters.Target)).Where(Matters)];
        AclRule[] there = [.. (await AclChanges.ListAsync(clusters.Source)).Where(Matters)];
        IEnumerable<AclRule> fences = names.Select(AclImport.Fence); // They belong only at the source.
        return [.. Lines([.. here.Except(there)], "here"), .. Lines([.. there.Except(here).Except(fences)], "at the source")];

        bool Matters(AclRule rule) => rule.ResourceType != AclResourceType.Topic || AclImport.Covered(rule, names).Count > 0;
    }

    private static IEnumerable<string> Lines(AclRule[] rules, string place)
    {
        foreach (AclRule rule in rules.Take(RulesShown)) yield return $"an ACL exists only {place}: {rule}";
        if (rules.Length > RulesShown)
            yield return $"{Words.Count(rules.Length - RulesShown, "more ACL")} only {place}: compare `chronik acl list` of both clusters";
    }
}
