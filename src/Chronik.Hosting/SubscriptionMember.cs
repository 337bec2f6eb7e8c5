using Akka.Event;
using Chronik.Clients;
using Chronik.Metadata;

namespace Chronik.Hosting;

/// <summary>A subscription's membership in its consumer group. Handles one call at a time.</summary>
internal sealed class SubscriptionMember : IDeadLetterSuppression, IDisposable
{
    private readonly BrokerConnection _coordinator;
    private readonly GroupMember _member;

    private SubscriptionMember(HostedBroker broker, BrokerConnection coordinator, string topic, string group, string instance)
    {
        _coordinator = coordinator;
        _member = new GroupMember(coordinator, group, topic, instance, topics => Task.FromResult<IReadOnlyDictionary<string, int>>(
            topics.Where(broker.Node.Metadata.Topics.ContainsKey).ToDictionary(name => name, name => Count(broker.Node.Metadata, name))));
    }

    /// <summary>The next offset to read, by partition; 0 if the group has not committed one.</summary>
    public IReadOnlyDictionary<int, long> Positions { get; private set; } = new Dictionary<int, long>();

    /// <exception cref="IOException">The group has no coordinator at the moment.</exception>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public static async Task<SubscriptionMember> JoinAsync(HostedBroker broker, string topic, string group, string instance)
    {
        if (!broker.Node.Metadata.Topics.ContainsKey(topic)) throw new IOException($"there is no topic {topic}");
        BrokerConnection coordinator = await broker.ConnectToCoordinatorAsync(group).ConfigureAwait(false);
        SubscriptionMember member = new(broker, coordinator, topic, group, instance);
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

    private static int Count(MetadataImage metadata, string topic) => metadata.Topics[topic].Partitions.Length;
}
