using Chronik.Broker;
using Chronik.Gateway.Lookups;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Gateway.Topics;

/// <summary>A partition's state in the responses to Metadata and DescribeTopicPartitions.</summary>
/// <param name="Error">LEADER_NOT_AVAILABLE while there is no leader; LISTENER_NOT_FOUND if it lacks the client's listener.</param>
/// <param name="Offline">Replicas whose broker is not live, or lacks the client's listener.</param>
internal readonly record struct PartitionState(
    KafkaError Error, NodeId Leader, LeaderEpoch Epoch, List<int> Replicas, List<int> Isr, List<int> Offline);

/// <summary>Partitions as one client should see them.</summary>
/// <param name="brokers">The client's view. While a cluster gets a new listener, some brokers lack it.</param>
/// <param name="knowsListenerNotFound">Whether the client knows LISTENER_NOT_FOUND; otherwise it is told LEADER_NOT_AVAILABLE.</param>
internal readonly struct PartitionStates(IBrokerNode node, BrokerLookup brokers, bool knowsListenerNotFound)
{
    private readonly HashSet<NodeId>? _withoutListener = brokers.FindIdsWithoutListener();

    public PartitionState Of(TopicImage topic, int index)
    {
        if (node.Locate(topic.Id, index) is not { } location)
            return new(
                KafkaError.LeaderNotAvailable, NodeId.None, LeaderEpoch.Unknown, Values(topic.Partitions[index].Replicas), [], []);

        // Do not name a leader whose broker is missing from the response: the client could not connect to it.
        bool isLed = location.Leader.IsSome && brokers.IsAvailable(location.Leader);
        bool isLeaderReachable = isLed && HasListener(location.Leader);
        KafkaError error = KafkaError.None;
        if (!isLeaderReachable) error = isLed && knowsListenerNotFound ? KafkaError.ListenerNotFound : KafkaError.LeaderNotAvailable;
        PartitionState state = new(
            error, isLeaderReachable ? location.Leader : NodeId.None, location.Epoch, Values(location.Replicas), Values(location.Isr),
            Values(location.Offline));
        if (_withoutListener is not null)
        {
            foreach (NodeId replica in location.Replicas)
                if (_withoutListener.Contains(replica) && !state.Offline.Contains(replica.Value)) state.Offline.Add(replica.Value);
        }

        foreach (NodeId standby in node.Metadata.Standbys) AddStandby(standby, state);
        return state;
    }

    // Lists a standby as a replica, because consumers read only from listed replicas. A reachable standby counts as in sync, or tools would
    // always report under-replicated partitions.
    private void AddStandby(NodeId standby, in PartitionState state)
    {
        if (state.Replicas.Contains(standby.Value)) return;
        state.Replicas.Add(standby.Value);
        if (brokers.IsAvailable(standby) && HasListener(standby)) state.Isr.Add(standby.Value);
        else state.Offline.Add(standby.Value);
    }

    private bool HasListener(NodeId broker) => _withoutListener is null || !_withoutListener.Contains(broker);

    private static List<int> Values(IReadOnlyList<NodeId> nodes)
    {
        List<int> values = new(nodes.Count);
        foreach (NodeId id in nodes) values.Add(id.Value);
        return values;
    }
}
