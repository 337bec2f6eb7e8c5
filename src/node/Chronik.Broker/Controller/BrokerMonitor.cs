using System.Collections.Immutable;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>The controller's view of the brokers: which are unreachable, and which follow the metadata or vote on it.</summary>
internal sealed class BrokerMonitor(ControllerSetup setup, ILoggingAdapter logger)
{
    private readonly Dictionary<NodeId, long> _unreachableSince = [];

    /// <summary>Starts over, because this node has become the controller.</summary>
    public void OnBecameController() => _unreachableSince.Clear();

    /// <summary>Live brokers that have been unreachable for too long.</summary>
    public List<NodeId> FindLost(MetadataImage image)
    {
        List<NodeId> lost = [];
        long now = setup.Node.Time.GetTimestamp();
        foreach (BrokerImage broker in image.Brokers.Values)
        {
            if (broker.Id == setup.Node.Self) continue;
            if (setup.Node.Peers.IsAlive(broker.Id))
            {
                _unreachableSince.Remove(broker.Id);
                continue;
            }

            bool isNewlyUnreachable = _unreachableSince.TryAdd(broker.Id, now);
            if (isNewlyUnreachable || !broker.IsLive) continue;
            if (setup.Node.Time.GetElapsedTime(_unreachableSince[broker.Id], now) < setup.FenceAfter) continue;
            logger.Warning("broker {0} has been out of reach for {1}: new replicas avoid it", broker.Id, setup.FenceAfter);
            lost.Add(broker.Id);
        }

        return lost;
    }

    /// <summary>
    /// Chooses the members of the metadata's group. All brokers follow the log as learners, and some vote. The voters are the nodes that
    /// created the cluster. A voter that leaves or is removed is replaced. A cluster that was created by few nodes gets more voters as it
    /// grows. A broker that is only away keeps its vote: replacing it would reduce the chance that a majority returns.
    /// </summary>
    public TargetMembers ChooseMembers(MetadataImage image, Partition log)
    {
        int founderCount = setup.Node.Storage.Identity.MetadataVoters.Count;
        ImmutableArray<NodeId> voters = MetadataVoters.Choose(image, [.. log.View.Replicas], founderCount, setup.Node.Peers.IsAlive);
        ImmutableArray<NodeId> learners = [.. image.Brokers.Keys.Except(voters).OrderBy(id => id.Value)];
        return new TargetMembers(voters, learners);
    }

    /// <summary>
    /// The metadata for the decision on a command. It marks a broker as down at once if the command needs that: when its id returned with
    /// another data directory, or when it is to be unregistered and is unreachable.
    /// </summary>
    public MetadataImage ImageFor(MetadataCommand command, MetadataImage image)
    {
        NodeId? gone = command switch
        {
            RegisterBroker register when IsReplaced(register, image) => register.Id,
            UnregisterBroker { Id: var id } when id != setup.Node.Self && !setup.Node.Peers.IsAlive(id) => id,
            _ => null,
        };
        return gone is { } node && image.Brokers.ContainsKey(node) ? image.Apply(new BrokerLivenessChanged(node, IsLive: false)) : image;
    }

    private bool IsReplaced(RegisterBroker register, MetadataImage image)
    {
        bool isCurrentDirectory = register.Id == setup.Node.Self || setup.Others.Find(register.Id)?.Directory == register.Directory;
        if (!isCurrentDirectory) return false;
        return image.Brokers.TryGetValue(register.Id, out BrokerImage? known) && known.Directory != register.Directory;
    }
}
