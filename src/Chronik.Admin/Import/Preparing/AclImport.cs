using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Finds the source's ACLs that this cluster lacks.</summary>
internal static class AclImport
{
    /// <summary>The rule with which the operator closes a finished topic at the source.</summary>
    public static AclRule Fence(string topic) =>
        new(AclResourceType.Topic, topic, AclPatternType.Literal, AclRule.AnyUser, AclRule.AnyName, AclOperation.Write, AclPermission.Deny);

    /// <exception cref="ClientException">The copies would be open to people whom the source refuses, or that is unknown.</exception>
    public static async Task<IReadOnlyList<AclRule>> FindMissingAsync(ImportClusters clusters)
    {
        if (await ListAsync(clusters.Source, "the source") is not { } originals) return [];
        IReadOnlyList<AclRule> present = await ListAsync(clusters.Target, "this cluster") ?? throw new ClientException(
            "the source checks ACLs, but this cluster checks none, so everyone could read the copies. "
            + "Start it with chronik.kafka.acls = on, or add --no-acls.");
        bool isOpenHere = (await AclSettings.ReadAsync(clusters.Target)).AllowsUnprotected == true;
        if (isOpenHere && (await AclSettings.ReadAsync(clusters.Source)).AllowsUnprotected == false)
        {
            throw new ClientException(
                $"only this cluster has {AclSettings.UnprotectedKey}=true, so everyone could read copies that have no ACL. "
                + "Turn it off, or add --no-acls.");
        }

        // A copied fence would stop the producers that have moved here.
        IEnumerable<AclRule> fences = (await clusters.Target.MetadataAsync(null)).Topics.Select(topic => Fence(topic.Name!));
        return [.. originals.Except(present).Except(fences)];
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
