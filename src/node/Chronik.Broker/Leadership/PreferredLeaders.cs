using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Leadership;

/// <summary>
/// Returns leadership to the first replica of each partition, when that replica has been in sync and its node has run for a while. Each
/// partition returns by itself: if one replica cannot catch up, the others still return.
/// </summary>
internal sealed class PreferredLeaders(LeadershipsSetup setup, LeaderTransfers transfers, ILoggingAdapter logger)
{
    private readonly LeadershipBackoff _backoff = new(setup.Node.Time, setup.SteadyTime, setup.LongestSteadyTime);

    // Partitions that this node leads, with the time since when the preferred leader could lead them.
    private readonly Dictionary<PartitionId, (NodeId To, long At)> _readySince = [];
    private readonly Queue<(PartitionId Group, NodeId To)> _toReturn = [];
    private readonly HashSet<NodeId> _unfitNodes = []; // The nodes that were unfit at the last check.
    private int _runningTransfers;

    // The versions of the metadata and of the leaders' announcements at which this node led no partition in place of a reachable preferred
    // leader. The search is skipped while both versions stay the same. Null forces the next search.
    private (long Metadata, long Announcements)? _balancedVersions;

    public void OnLivenessChanged(NodeId node, bool isAlive)
    {
        _backoff.OnLivenessChanged(node, isAlive);
        _balancedVersions = null;
    }

    /// <summary>Ends the returns, because the node stops.</summary>
    public void Stop() => _toReturn.Clear();

    /// <summary>Finds partitions that should return to their preferred leader; true if there are any.</summary>
    public bool TryQueueTransfers()
    {
        _toReturn.Clear();
        NoteUnfitNodes();
        Dictionary<PartitionId, NodeId> wanted = FindMisplacedLeaders();
        long now = setup.Node.Time.GetTimestamp();
        foreach (PartitionId partitionId in _readySince.Keys.ToArray())
            if (!wanted.TryGetValue(partitionId, out NodeId to) || to != _readySince[partitionId].To) _readySince.Remove(partitionId);
        foreach ((PartitionId partitionId, NodeId to) in wanted)
        {
            _backoff.AddIfUnknown(to);
            _readySince.TryAdd(partitionId, (to, now));
            if (setup.Node.Time.GetElapsedTime(_readySince[partitionId].At, now) < setup.InSyncTime || !_backoff.IsSteady(to)) continue;
            _toReturn.Enqueue((partitionId, to));
        }

        return _toReturn.Count > 0;
    }

    /// <summary>Starts the next transfers.</summary>
    public void StartNextTransfers()
    {
        while (_runningTransfers < setup.ReturningAtOnce && _toReturn.TryDequeue(out (PartitionId Group, NodeId To) next))
        {
            if (transfers.Contains(next.Group) || !_readySince.ContainsKey(next.Group)) continue;
            _runningTransfers++;
            transfers.Begin(new PendingTransfer(next.Group, next.To, (error, message) =>
            {
                _runningTransfers--;
                if (error is KafkaError.None or KafkaError.NotLeaderOrFollower) return;
                logger.Info("{0} could not return to its preferred leader, node {1}: {2}", next.Group, next.To, message);
                foreach ((PartitionId partitionId, (NodeId to, _)) in _readySince)
                    if (to == next.To) _readySince.Remove(partitionId); // All returns to that node wait for InSyncTime again.
            }));
        }
    }

    /// <summary>An unfit node counts like a lost one: if that happens again and again, the node waits longer each time.</summary>
    private void NoteUnfitNodes()
    {
        foreach (PeerEntry peer in setup.Others.All)
        {
            // A node that was cut off has been counted as lost. A demotion ends only by an operator's order, so it cannot flap.
            bool isUnfit = setup.Node.Fitness.Of(peer.Id).Reason is not (UnfitReason.None or UnfitReason.CutOff or UnfitReason.Demoted);
            bool hasChanged = isUnfit ? _unfitNodes.Add(peer.Id) : _unfitNodes.Remove(peer.Id);
            if (hasChanged) _backoff.OnLivenessChanged(peer.Id, isAlive: !isUnfit);
        }
    }

    /// <summary>Partitions that this node leads although their preferred leader is in sync.</summary>
    private Dictionary<PartitionId, NodeId> FindMisplacedLeaders()
    {
        Dictionary<PartitionId, NodeId> wanted = [];
        MetadataImage image = setup.Published.Image;
        (long, long) versions = (image.Version, setup.Node.Peers.Announcements.LastChange);
        if (versions == _balancedVersions) return wanted;
        _balancedVersions = versions; // The loop takes this back if it finds a reachable preferred leader.
        foreach (Partition partition in setup.Partitions.All)
        {
            if (setup.Node.Peers.Leaders.Locate(partition.Id)?.Leader != setup.Node.Self) continue;
            if (image.Find(partition.Id)?.Replicas[0] is not { } preferred || preferred == setup.Node.Self) continue;
            if (!setup.Node.Peers.IsAlive(preferred)) continue;
            _balancedVersions = null;
            PartitionView view = partition.PublishedView;
            if (!view.IsLeader || !view.Replicas.Contains(preferred) || !view.Isr.Contains(preferred)) continue;
            // The replica is damaged, has no disk space, or has not reported yet.
            if (partition.EndOf(preferred) == KafkaOffset.Unknown) continue;
            if (MayLead(preferred)) wanted.Add(partition.Id, preferred);
        }

        return wanted;
    }

    private bool MayLead(NodeId node) =>
        !setup.Node.Peers.IsStopping(node) && setup.Node.Peers.IsFit(node) && !setup.Node.Peers.IsStillStarting(node)
        && !(setup.Published.Image.Brokers.TryGetValue(node, out BrokerImage? broker) && broker.IsDraining);
}
