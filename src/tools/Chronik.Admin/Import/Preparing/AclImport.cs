using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The ACLs that new copies need.</summary>
/// <param name="Missing">The source's rules that this cluster lacks.</param>
/// <param name="Refused">Why some topics get no copy: with those rules, it would be less protected than at the source.</param>
/// <param name="Notes">A message for each rule that is left out, and that no new topic needs.</param>
internal sealed record AclImport(IReadOnlyList<AclRule> Missing, Dictionary<string, string> Refused, IReadOnlyList<string> Notes)
{
    private const string WhyExposed =
        $"no ACL covers the topic, and {AclSettings.UnprotectedKey} may open its copy to people whom the source refuses. "
        + "Give the topic an ACL here, or import it alone with --no-acls.";

    public static readonly AclImport None = new([], [], []);

    /// <summary>The rule with which the operator closes a finished topic at the source.</summary>
    public static AclRule Fence(string topic) =>
        new(AclResourceType.Topic, topic, AclPatternType.Literal, AclRule.AnyUser, AclRule.AnyName, AclOperation.Write, AclPermission.Deny);

    /// <exception cref="ClientException">No ACL could protect the copies, or a cluster does not list its ACLs.</exception>
    public static async Task<AclImport> PlanAsync(ImportClusters clusters, HashSet<string> newTopics)
    {
        if (await ListAsync(clusters.Source, "the source") is not { } originals) return None;
        IReadOnlyList<AclRule> present = await ListAsync(clusters.Target, "this cluster") ?? throw new ClientException(
            "the source checks ACLs, but this cluster checks none, so everyone could read the copies. "
            + "Start it with chronik.kafka.acls = on, or add --no-acls.");

        // An unknown value counts as the worse one. Kafka hides this setting whenever it is set.
        bool mayBeOpen = (await AclSettings.ReadAsync(clusters.Target)).AllowsUnprotected != false;
        AclImport planned = await SpareTopicsInUseAsync(clusters, originals, present, mayBeOpen, newTopics);
        if (!mayBeOpen || (await AclSettings.ReadAsync(clusters.Source)).AllowsUnprotected == true) return planned;
        AclTable all = TableOf(present.Concat(planned.Missing));
        if (!all.Covers(AclResourceType.Cluster, AclRule.ClusterName))
        {
            throw new ClientException(
                $"no ACL covers this cluster, so {AclSettings.UnprotectedKey} lets everyone change ACLs and then read the copies. "
                + "Turn it off, give the cluster an ACL, or add --no-acls.");
        }

        foreach (string topic in newTopics.Where(one => !all.Covers(AclResourceType.Topic, one))) planned.Refused.TryAdd(topic, WhyExposed);
        return planned;
    }

    /// <summary>Those of the topics that a rule is about.</summary>
    public static IReadOnlyList<string> Covered(AclRule rule, HashSet<string> topics) => rule switch
    {
        { ResourceType: not AclResourceType.Topic } => [],
        { PatternType: AclPatternType.Prefixed } => [.. topics.Where(one => one.StartsWith(rule.ResourceName, StringComparison.Ordinal))],
        { ResourceName: AclRule.AnyName } => [.. topics],
        _ => topics.Contains(rule.ResourceName) ? [rule.ResourceName] : [],
    };

    /// <summary>Whether a copy without the source's ACLs may be open to people whom the source refuses. In doubt, it may.</summary>
    public static async Task<bool> MayOpenAsync(ImportClusters clusters, string topic)
    {
        try
        {
            bool hasRule = Covers(await AclChanges.ListAsync(clusters.Source), AclResourceType.Topic, topic);
            if (!hasRule && (await AclSettings.ReadAsync(clusters.Source)).AllowsUnprotected == true) return false;
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            if (e.Error == KafkaError.SecurityDisabled) return false;
        }

        try
        {
            IReadOnlyList<AclRule> present = await AclChanges.ListAsync(clusters.Target);
            bool isCovered = Covers(present, AclResourceType.Topic, topic) && Covers(present, AclResourceType.Cluster, AclRule.ClusterName);
            return !isCovered && (await AclSettings.ReadAsync(clusters.Target)).AllowsUnprotected != false;
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            return true; // This cluster checks no ACLs, or does not list them.
        }
    }

    private static bool Covers(IEnumerable<AclRule> rules, AclResourceType type, string name) => TableOf(rules).Covers(type, name);

    private static AclTable TableOf(IEnumerable<AclRule> rules) => rules.Aggregate(AclTable.Empty, (table, rule) => table.Add(rule));

    /// <summary>A rule that closes a moved topic at the source would stop the clients that have moved here.</summary>
    /// <param name="mayBeOpen">True if this cluster may open a topic without rules to everyone.</param>
    private static async Task<AclImport> SpareTopicsInUseAsync(
        ImportClusters clusters, IEnumerable<AclRule> originals, IReadOnlyList<AclRule> present, bool mayBeOpen, HashSet<string> newTopics)
    {
        HashSet<string> here =
            [.. (await clusters.Target.MetadataAsync(null)).Topics.Where(one => !one.IsInternal).Select(one => one.Name!)];
        AclTable table = TableOf(present);
        HashSet<string> unprotected = [.. here.Where(topic => mayBeOpen && !table.Covers(AclResourceType.Topic, topic))];
        AclRule[] missing = [.. originals.Except(present).Except(here.Select(Fence))];
        IReadOnlyList<ClosingRule> closing = await ClosingRule.FindAsync(clusters, missing, here, unprotected, newTopics);
        return new AclImport(
            [.. missing.Except(closing.Select(one => one.Rule))],
            closing.SelectMany(one => one.New, (one, topic) => (topic, one.WhyRefused)).DistinctBy(one => one.topic).ToDictionary(),
            [.. closing.Where(one => one.New.Count == 0).Select(one => one.Note)]);
    }

    /// <summary>Null if the cluster's ACLs are off.</summary>
    private static async Task<IReadOnlyList<AclRule>?> ListAsync(KafkaCluster cluster, string place)
    {
        try
        {
            return await AclChanges.ListAsync(cluster);
        }
        catch (ClientException e) when (e.Error == KafkaError.SecurityDisabled)
        {
            return null;
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            throw new ClientException($"{place}: {e.Message} With --no-acls, the import leaves them out.");
        }
    }
}
