using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Finds the offset below which tombstones may be removed. No member may still hold a record that such a tombstone deletes: if that member
/// never got the tombstone, the record would come back.
/// </summary>
/// <remarks>
/// The leader asks all members, including learners, how far their logs are compacted, and tells them the smallest answer. An answer stays
/// true until the member loses its log; then a leader that is compacted as far fills it again. So an answer only counts if no member was
/// filled since the request.
/// <para>
/// Requests and answers travel as snapshot messages, whose <c>Transfer</c> holds the number of the round. Each request also carries the
/// last result. A request of round 0 only announces that result.
/// </para>
/// </remarks>
internal sealed class TombstoneHorizon(GroupContext group, StateMachine machine, Leadership leadership, OutgoingSnapshots sending)
{
    private readonly Dictionary<NodeId, KafkaOffset> _answers = [];
    private Membership? _askedMembers; // Null while no answer is expected.
    private long _round;
    private long _snapshotsAtRequest; // Snapshots begun before the request.

    /// <summary>Asks the members if this one leads and is compacted further than the last result.</summary>
    public void QueryMembers()
    {
        RaftCore core = group.Core;
        if (!leadership.IsServing) return;
        if (machine.Log.Compaction.DurablyCleanedTo <= machine.Log.Compaction.TombstonesMayGoTo) return;
        if (machine.LogStartOffset < machine.Log.LogStartOffset) return; // No member compacts the records that only the object store has.
        _askedMembers = core.Membership;
        _answers.Clear();
        _answers[group.Self] = machine.Log.Compaction.DurablyCleanedTo;
        _snapshotsAtRequest = sending.StartedCount;
        _round = Math.Max(_round, core.Term.Value << 32) + 1; // With the term in the upper half, no two leaders share a number.
        Broadcast(SnapshotPart.CleanedOffsetRequest, _round);
        TryAdvance();
    }

    /// <summary>Handles a leader's request or a member's answer; false for any other message.</summary>
    public bool TryReceive(SnapshotMessage message)
    {
        switch (message.Part)
        {
            case SnapshotPart.CleanedOffsetRequest:
                machine.Log.Compaction.TombstonesMayGoTo = message.Offset;
                if (message.Transfer == 0) return true;
                Send(message.From, SnapshotPart.CleanedOffsetReply, message.Transfer, machine.Log.Compaction.DurablyCleanedTo);
                return true;
            case SnapshotPart.CleanedOffsetReply:
                if (_askedMembers is null || message.Transfer != _round) return true;
                _answers[message.From] = message.Offset;
                TryAdvance();
                return true;
            default:
                return false;
        }
    }

    private void TryAdvance()
    {
        Membership members = group.Core.Membership;
        bool hasSentSnapshot = sending.IsSending || sending.StartedCount != _snapshotsAtRequest;
        if (!leadership.IsServing || !members.Equals(_askedMembers) || hasSentSnapshot)
        {
            _askedMembers = null;
            return;
        }

        KafkaOffset horizon = new(long.MaxValue);
        foreach (NodeId member in members.All)
        {
            if (!_answers.TryGetValue(member, out KafkaOffset answer)) return;
            if (group.Core.TryGetProgress(member, out PeerProgress progress) && progress.IsRecovering) answer = KafkaOffset.Zero;
            if (answer < horizon) horizon = answer;
        }

        _askedMembers = null;
        if (horizon <= machine.Log.Compaction.TombstonesMayGoTo) return;
        machine.Log.Compaction.TombstonesMayGoTo = horizon;
        Broadcast(SnapshotPart.CleanedOffsetRequest, round: 0); // Round 0 needs no answer.
    }

    private void Broadcast(SnapshotPart part, long round)
    {
        foreach (NodeId member in group.Others) Send(member, part, round, machine.Log.Compaction.TombstonesMayGoTo);
    }

    private void Send(NodeId to, SnapshotPart part, long round, KafkaOffset offset) =>
        group.Effects.Send(to, new SnapshotMessage { Group = group.Id, Part = part, Transfer = round, Offset = offset });
}
