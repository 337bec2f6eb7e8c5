using Chronik.Model;

namespace Chronik.Client;

/// <summary>Gives a share group read_committed, so that records of aborted transactions are no jobs.</summary>
internal static class GroupIsolation
{
    public static string CommandFor(string group) => GroupCommandLines.Configure(group, [(QueueKeys.Isolation, QueueKeys.ReadCommitted)]);

    /// <summary>A refusal is no failure: a group works without this setting, and may have been prepared without it.</summary>
    /// <returns>The broker's refusal; none once the group's coordinator knows the setting.</returns>
    public static async Task<KafkaError> TryAddAsync(KafkaCluster cluster, SettingsOwner group)
    {
        try
        {
            await group.AlterAsync(cluster, [(QueueKeys.Isolation, QueueKeys.ReadCommitted)]);
        }
        catch (ClientException e) when (e.Error != KafkaError.None && !e.IsRetriable())
        {
            return e.Error;
        }

        // The brokers learn of the change at about the same time, and the first fetch must come after that.
        await group.WaitForCoordinatorAsync(cluster, QueueKeys.Isolation);
        return KafkaError.None;
    }
}
