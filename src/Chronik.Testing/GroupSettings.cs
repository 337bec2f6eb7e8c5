using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Testing;

/// <summary>Changes the settings of a group, as `chronik group config` does.</summary>
internal static class GroupSettings
{
    public static async Task ChangeAsync(
        IReadOnlyList<TestNode> nodes, string group, IReadOnlyCollection<(string Key, string Value)> settings, TimeSpan timeout)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        using KafkaCluster cluster = new(new TestDialer(nodes), timeout, CancellationToken.None);
        SettingsOwner owner = new(ConfigResourceKind.Group, group);
        try
        {
            await MetadataChanges.RetryAsync(_ => AlterAsync(), timeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            throw new InvalidOperationException($"The group was not configured: {e.Message}", e);
        }

        // Task.Run keeps the client's awaits off the test's synchronization context, which the test may block.
        Task AlterAsync() => Task.Run(() => owner.AlterAsync(cluster, settings.Select(one => (one.Key, (string?)one.Value))));
    }

    /// <summary>Leaves out nodes without a controller, because they may be cut off from the others.</summary>
    public static bool AreSameOn(IEnumerable<TestNode> nodes, string group)
    {
        IEnumerable<KeyValuePair<string, string>>[] known =
        [
            .. nodes.Select(node => node.RunningHost?.Node).Where(node => node is { Controller.IsSome: true })
                .Select(node => node!.Metadata.ConfigsOf(new ConfigResource(ConfigResourceKind.Group, group))),
        ];
        return known.All(settings => settings.SequenceEqual(known[0]));
    }
}
