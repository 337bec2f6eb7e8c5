using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Sends snapshots to members that are too far behind for single entries; one per member.</summary>
internal sealed class OutgoingSnapshots(GroupContext group, StateMachine machine, IStepper raft)
{
    private readonly Dictionary<NodeId, (long Transfer, ISnapshotTransfer Sender)> _sending = [];
    private readonly List<NodeId> _unsent = []; // Members that cannot get a snapshot at the moment.
    private long _transfers;

    /// <summary>
    /// True if a member must not be filled partly from the object store: the store may have values whose tombstones have left this
    /// compacted log.
    /// </summary>
    private bool MayDifferFromStore => machine.Log.Cleaning.ChangedTo > machine.Log.LogStartOffset || machine.Remote.HasRewrites;

    public bool IsSending => _sending.Count > 0;

    /// <summary>How many snapshots this replica has begun to send. Here, a transfer is the sending of one snapshot.</summary>
    public long StartedCount => _transfers;

    public void Start(List<NodeId> peers)
    {
        foreach (NodeId peer in peers)
        {
            if (_sending.ContainsKey(peer)) continue;
            int level = group.Node.Nodes.LevelWith(peer);
            if (machine.IsAhead && level < FeatureLevel.ResumableSnapshots)
            {
                // The log's end does not match the applied entries, and a member of level 1 cannot be told so. The core asks again a while
                // later.
                CannotSend(peer);
                continue;
            }

            SnapshotRequest request = new(group.Name, peer, group.Id, ++_transfers, machine.Log, Point(), level)
            {
                HasVote = group.Core.Membership.IsVoter(peer),
                Remote = MayDifferFromStore ? RemoteLog.Empty : machine.Remote,
            };
            machine.Log.Compaction.FillsReplica = true;
            _sending.Add(peer, (_transfers, group.Effects.Send(request)));
            group.Effects.Log($"{group.Name}: sending a snapshot to node {peer}, which is far behind");
        }
    }

    public void Receive(SnapshotMessage message)
    {
        if (IsInProgress(message.From, message.Transfer)) _sending[message.From].Sender.Tell(message with { Payload = default });
    }

    /// <summary>Called when all batches are sent: gives the sender the rest of the state.</summary>
    public void ProvideEnd(SnapshotEndRequested wanted)
    {
        if (!IsInProgress(wanted.To, wanted.Transfer)) return;
        ISnapshotTransfer sender = _sending[wanted.To].Sender;
        if (!machine.IsAhead || group.Node.Nodes.LevelWith(wanted.To) >= FeatureLevel.ResumableSnapshots)
        {
            sender.Tell(new SnapshotEnd(Point(), machine.SerializeState(group.Core)));
            return;
        }

        sender.Stop();
        Remove(wanted.To);
        CannotSend(wanted.To);
    }

    public void End(SnapshotSent sent)
    {
        if (!IsInProgress(sent.To, sent.Transfer)) return;
        Remove(sent.To);
        raft.Step(RaftInput.SnapshotSent(sent.To, sent.Ok));
    }

    /// <summary>Tells the core which snapshots could not be sent. It asks for them again a while later.</summary>
    public void RefuseUnsent()
    {
        NodeId[] unsent = [.. _unsent];
        _unsent.Clear();
        foreach (NodeId to in unsent)
        {
            if (!_sending.ContainsKey(to)) raft.Step(RaftInput.SnapshotSent(to, ok: false));
        }
    }

    public void Stop()
    {
        foreach ((_, ISnapshotTransfer sender) in _sending.Values) sender.Stop();
        _sending.Clear();
        machine.Log.Compaction.FillsReplica = false;
    }

    private void Remove(NodeId to)
    {
        _sending.Remove(to);
        machine.Log.Compaction.FillsReplica = IsSending;
    }

    private bool IsInProgress(NodeId to, long transfer) =>
        _sending.TryGetValue(to, out (long Transfer, ISnapshotTransfer Sender) known) && known.Transfer == transfer;

    private SnapshotPoint Point()
    {
        LogIndex applied = group.Core.AppliedIndex;
        return new SnapshotPoint(applied, group.Core.TermAt(applied), machine.AppliedNext, machine.Log.LogStartOffset)
        {
            LogEnd = machine.Log.NextOffset,
        };
    }

    private void CannotSend(NodeId to)
    {
        _unsent.Add(to);
        group.Effects.Schedule(ReplicaTask.RefuseSnapshots);
    }
}
