using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The ACLs that new copies need.</summary>
/// <param name="Missing">The source's rules that this cluster lacks.</param>
/// <param name="Exposed">The topics whose copies everyone could read even with those rules, although the source may refuse that.</param>
internal sealed record AclImport(IReadOnlyList<AclRule> Missing, IReadOnlyList<string> Exposed)
{
    public const string WhyExposed =
        $"no ACL covers the topic, and {AclSettings.UnprotectedKey} may open its copy to people whom the source refuses. "
        + "Give the topic an ACL here, or import it alone with --no-acls.";

    public static readonly AclImport None = new([], []);

    /// <summary>The rule with which the operator closes a finished topic at the source.</summary>
    public static AclRule Fence(string topic) =>
        new(AclResourceType.Topic, topic, AclPatternType.Literal, AclRule.AnyUser, AclRule.AnyName, AclOperation.Write, AclPermission.Deny);

    /// <exception cref="ClientException">No ACL could protect the copies, or a cluster does not list its ACLs.</exception>
    public static async Task<AclImport> PlanAsync(ImportClusters clusters, IEnumerable<string> newTopics)
    {
        if (await ListAsync(clusters.Source, "the source") is not { } originals) return None;
        IReadOnlyList<AclRule> present = await ListAsync(clusters.Target, "this cluster") ?? throw new ClientException(
            "the source checks ACLs, but this cluster checks none, so everyone could read the copies. "
            + "Start it with chronik.kafka.acls = on, or add --no-acls.");

        // A copied fence would stop the producers that have moved here.
        IEnumerable<AclRule> fences = (await clusters.Target.MetadataAsync(null)).Topics.Select(topic => Fence(topic.Name!));
        AclRule[] missing = [.. originals.Except(present).Except(fences)];
        if (!await MayBeMoreOpenAsync(clusters)) return new AclImport(missing, []);
        AclTable all = TableOf(present.Concat(missing));
        if (!all.Covers(AclResourceType.Cluster, AclRule.ClusterName))
        {
            throw new ClientException(
                $"no ACL covers this cluster, so {AclSettings.UnprotectedKey} lets everyone change ACLs and then read the copies. "
                + "Turn it off, give the cluster an ACL, or add --no-acls.");
        }

        return new AclImport(missing, [.. newTopics.Where(topic => !all.Covers(AclResourceType.Topic, topic))]);
    }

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

    /// <summary>An unknown value counts as the worse one. Kafka hides this setting whenever it is set.</summary>
    private static async Task<bool> MayBeMoreOpenAsync(ImportClusters clusters) =>
        (await AclSettings.ReadAsync(clusters.Target)).AllowsUnprotected != false
        && (await AclSettings.ReadAsync(clusters.Source)).AllowsUnprotected != true;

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
