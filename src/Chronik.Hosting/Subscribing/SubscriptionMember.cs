using Akka.Event;
using Chronik.Clients;

namespace Chronik.Hosting;

/// <summary>A subscription's membership in its consumer group. Handles one call at a time.</summary>
internal sealed class SubscriptionMember : IDeadLetterSuppression, IDisposable
{
    // A rebalance takes as long as the slowest member of the group allows. Kafka's clients allow 5 minutes by default.
    private static readonly TimeSpan RebalanceTimeout = TimeSpan.FromMinutes(6);

    private readonly ClientConnection _coordinator;
    private readonly GroupMember _member;

    private SubscriptionMember(ClientConnection coordinator, GroupMember member)
    {
        _coordinator = coordinator;
        _member = member;
    }

    /// <summary>The next offset to read, by partition; 0 if the group has not committed one.</summary>
    public IReadOnlyDictionary<int, long> Positions { get; private set; } = new Dictionary<int, long>();

    /// <exception cref="ClientException">The topic does not exist, or the group has no coordinator at the moment.</exception>
    /// <exception cref="ConnectionLostException">The coordinator is not reachable.</exception>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public static async Task<SubscriptionMember> JoinAsync(IActorCluster cluster, string topic, string group, string instance)
    {
        IReadOnlyDictionary<string, int> found = await CountPartitionsAsync(cluster, [topic]).ConfigureAwait(false);
        if (found.Count == 0) throw new ClientException($"there is no topic {topic}");
        string address = await cluster.FindCoordinatorAsync(group).ConfigureAwait(false);
        ClientConnection coordinator =
            await cluster.Dialer.OpenAsync(address, RebalanceTimeout, CancellationToken.None).ConfigureAwait(false);
        SubscriptionMember member =
            new(coordinator, new GroupMember(coordinator, group, topic, instance, topics => CountPartitionsAsync(cluster, topics)));
        try
        {
            return await member.JoinAgainAsync([]).ConfigureAwait(false);
        }
        catch
        {
            coordinator.Dispose();
            throw;
        }
    }

    /// <summary>Commits offsets, and sends a heartbeat when one is due. Returns false if the member must join again.</summary>
    /// <exception cref="GroupException">The coordinator refuses the request.</exception>
    public async Task<bool> CommitAndHeartbeatAsync(IReadOnlyCollection<KeyValuePair<int, long>> done)
    {
        if (done.Count > 0 && !await _member.CommitAsync(done).ConfigureAwait(false)) return false;
        return await _member.HeartbeatIfDueAsync().ConfigureAwait(false);
    }

    /// <summary>Commits offsets if the coordinator still accepts them, and joins the group again.</summary>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public async Task<SubscriptionMember> JoinAgainAsync(IReadOnlyCollection<KeyValuePair<int, long>> done)
    {
        if (done.Count > 0) await _member.CommitAsync(done).ConfigureAwait(false);
        int[] partitions = await _member.JoinAsync().ConfigureAwait(false);
        IReadOnlyDictionary<int, long> committed = await _member.CommittedAsync(partitions).ConfigureAwait(false);
        Positions = committed.ToDictionary(one => one.Key, one => Math.Max(0, one.Value));
        return this;
    }

    /// <summary>Commits offsets, and leaves the group, so that other members take over at once.</summary>
    public async Task LeaveAsync(IReadOnlyCollection<KeyValuePair<int, long>> done)
    {
        if (done.Count > 0) await _member.CommitAsync(done).ConfigureAwait(false);
        await _member.LeaveAsync().ConfigureAwait(false);
    }

    public void Dispose() => _coordinator.Dispose();

    private static async Task<IReadOnlyDictionary<string, int>> CountPartitionsAsync(IActorCluster cluster, IReadOnlyList<string> topics)
    {
        using KafkaCluster connections = new(cluster.Dialer, IActorCluster.AnswerTimeout, CancellationToken.None);
        Dictionary<string, int> counts = [];
        foreach (string name in topics)
        {
            if (await cluster.FindTopicAsync(connections, name).ConfigureAwait(false) is { } topic) counts[name] = topic.PartitionCount;
        }

        return counts;
    }
}
