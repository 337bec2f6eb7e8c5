using Chronik.Client;
using Chronik.Protocol;

namespace Chronik.Admin;

/// <summary>Tells share groups from those that commit offsets, before a request creates a group as one of them.</summary>
/// <remarks>Here, <see cref="GroupRoster.Consumer"/> stands for classic and streams groups, too: all three commit offsets alike.</remarks>
internal static class GroupKinds
{
    private const short ShareVersion = 1;

    /// <summary>The kind of a group, or the kind that it is meant to get; null if nothing tells.</summary>
    /// <param name="roster">Null for a group that does not exist yet.</param>
    public static async Task<string?> FindAsync(KafkaCluster cluster, string group, GroupRoster? roster)
    {
        if (roster is not null) return Of(roster);
        if (await ConfiguredGroup.FindAsync(cluster, group) is { } configured) return configured.Kind;
        ClientConnection broker = await cluster.AnyBrokerAsync();
        return await broker.ServesAsync(ApiKey.ShareGroupHeartbeat, ShareVersion) ? null : GroupRoster.Consumer;
    }

    /// <param name="roster">Null for a group that does not exist yet.</param>
    /// <param name="kind">The kind as which the caller is about to use the group.</param>
    /// <exception cref="ClientException">The group has another kind, or its settings say that it is to become a share group.</exception>
    public static async Task RequireAsync(KafkaCluster cluster, string group, GroupRoster? roster, string kind)
    {
        if (kind is not (GroupRoster.Consumer or GroupRoster.Share))
            throw new ClientException(TerminalText.Escape($"A group's kind is {GroupRoster.Consumer} or {GroupRoster.Share}, not {kind}."));
        if (roster is not null)
        {
            if (Of(roster) == kind) return;
            string deletion = ShellCommand.LineWithName(["group", "delete"], group);
            throw new ClientException(
                TerminalText.Escape($"{group} is a {roster.Kind} group. To make it a {kind} group, first drop its offsets: {deletion}"));
        }

        if (kind == GroupRoster.Consumer && await ConfiguredGroup.FindAsync(cluster, group) is { Kind: GroupRoster.Share } configured)
        {
            throw new ClientException(TerminalText.Escape(
                $"{group} has the settings of a share group, and no worker could join it as a consumer group. "
                + $"If it is no queue, first remove them: {configured.CommandToRemove}"));
        }
    }

    private static string Of(GroupRoster roster) => roster.Kind == GroupRoster.Share ? GroupRoster.Share : GroupRoster.Consumer;
}
