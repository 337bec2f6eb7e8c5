using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Sends snapshots to members that are too far behind for single entries; one per member.</summary>
internal sealed class OutgoingSnapshots(GroupContext group, StateMachine machine, IStepper raft)
{
    private readonly Dictionary<NodeId, (long Transfer, ISnapshotTransfer Sender)> _sending = [];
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
            SnapshotRequest request = new(group.Name, peer, group.Id, ++_transfers, machine.Log, Point())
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
        _sending[wanted.To].Sender.Tell(new SnapshotEnd(Point(), machine.SerializeState(group.Core)));
    }

    public void End(SnapshotSent sent)
    {
        if (!IsInProgress(sent.To, sent.Transfer)) return;
        Remove(sent.To);
        raft.Step(RaftInput.SnapshotSent(sent.To, sent.Ok));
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
}
