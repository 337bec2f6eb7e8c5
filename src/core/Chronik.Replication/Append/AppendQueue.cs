using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Gathers appends that arrive together into one proposal. While leadership changes, appends wait here for a few milliseconds until the new
/// leader is known. Then this replica proposes them, or refuses them so that the clients turn to the new leader.
/// </summary>
internal sealed class AppendQueue(
    GroupContext group, Leadership leadership, StateMachine machine, AppendValidator validator, Purgatory purgatory, ReplicationLag lag,
    IStepper raft)
{
    private readonly Queue<BatchAppend> _gathered = new();
    private readonly Proposal _proposal = new();
    private bool _keepsWaiting;

    /// <summary>Queues an append. All appends that are in the mailbox at that moment become one step and one disk write.</summary>
    public void Add(BatchAppend request)
    {
        _gathered.Enqueue(request);
        if (_gathered.Count == 1) group.Effects.Schedule(ReplicaTask.Propose);
    }

    /// <summary>Proposes the queued appends, unless a change of leadership must finish first.</summary>
    public void Propose()
    {
        if (_gathered.Count > 0 && leadership.MustWait)
        {
            _keepsWaiting = true;
            return;
        }

        RaftCore core = group.Core;
        KafkaOffset end = core.NextOffset;
        _proposal.Begin(end, group.Node.Time.GetTimestamp());
        while (_gathered.TryPeek(out BatchAppend? request))
        {
            validator.ValidateAndAssignOffset(request, _proposal);
            _gathered.Dequeue(); // Only now: if validation throws, the request is still queued and gets an answer.
        }

        machine.UpdateAccounts();
        if (_proposal.Entries.Count == 0) return;
        group.Node.Meters.Proposed(_proposal.Entries.Count);
        bool accepted = raft.Step(RaftInput.Propose(_proposal.Entries));
        _proposal.Release();
        if (accepted)
        {
            lag.Proposed(core, _proposal.TakenAt);
            return;
        }

        validator.RollBack(end);
        purgatory.FailWaiting(KafkaError.NotLeaderOrFollower, "this node is transferring the partition's leadership", core.LastIndex);
    }

    /// <summary>Called after each step: proposes the waiting appends once the change of leadership is over.</summary>
    public void ResumeIfReady()
    {
        if (!_keepsWaiting || leadership.MustWait) return;
        _keepsWaiting = false;
        group.Effects.Schedule(ReplicaTask.Propose);
    }

    public void Refuse(KafkaError error, string? message)
    {
        _proposal.Release(); // The WAL holds references of its own to the buffers that it still writes.
        foreach (BatchAppend request in _gathered) request.Refuse(error, message);
        _gathered.Clear();
    }
}
