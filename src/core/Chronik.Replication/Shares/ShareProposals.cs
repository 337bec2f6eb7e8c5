using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Puts the changes of a leader's share groups into the partition's log, and answers requests when they are committed.</summary>
internal sealed class ShareProposals(GroupContext group, Leadership leadership, IStepper raft)
{
    /// <summary>A new lock waits for another change, at most twice this long. So a short job costs one sync, not two.</summary>
    private static readonly TimeSpan LockDelay = TimeSpan.FromMilliseconds(10);

    private readonly List<ShareChange> _coordinatorChanges = []; // Not proposed yet.
    private readonly HashSet<GroupDelivery> _changed = []; // Groups whose records have changed since the last proposal.
    private readonly List<Action<KafkaError>> _unproposedAnswers = []; // Answers to requests whose change is not proposed yet.
    private readonly Queue<(LogIndex Index, Action<KafkaError> Answer)> _committing = new();
    private bool _isScheduled;
    private bool _awaitsTransfer;
    private bool _isLockDelayRunning;
    private bool _hasProposedInDelay;

    private TimeSpan PlantedDelay => group.Has(ReplicaFault.ProposeSharesLate) ? 100 * LockDelay : TimeSpan.Zero;

    public void Add(ShareChange change) => _coordinatorChanges.Add(change);

    public void Add(GroupDelivery changed)
    {
        _changed.Add(changed);
        ProposeSoon();
    }

    /// <summary>A group has new locks. No request waits for their commit.</summary>
    public void AddLocks(GroupDelivery changed)
    {
        _changed.Add(changed);
        if (!_isLockDelayRunning) StartLockDelay();
    }

    public void Remove(GroupDelivery replaced) => _changed.Remove(replaced);

    /// <summary>Answers once everything that is proposed next is committed, and all before it.</summary>
    public void AnswerLater(Action<KafkaError> answer)
    {
        if (group.Has(ReplicaFault.AcceptBeforeCommit)) answer(KafkaError.None);
        else AfterCommit(answer);
        ProposeSoon();
    }

    public void AfterCommit(Action<KafkaError> action) => _unproposedAnswers.Add(action);

    public void ProposeSoon()
    {
        if (_isScheduled || _awaitsTransfer) return;
        _isScheduled = true;
        group.Effects.Schedule(ReplicaTask.ProposeShares, PlantedDelay);
    }

    public void OnLockDelayOver()
    {
        _isLockDelayRunning = false;
        if (_changed.Count == 0) return;
        if (_hasProposedInDelay) StartLockDelay(); // The locks that wait now are younger than the delay.
        else Propose();
    }

    /// <summary>Proposes all changes since the last call together.</summary>
    public void Propose()
    {
        _isScheduled = false;
        if (!leadership.IsServing) return;
        if (group.Core.IsHandingOver)
        {
            _awaitsTransfer = true;
            return;
        }

        List<ProposedEntry> entries = [];
        foreach (ShareChange change in _coordinatorChanges) entries.Add(EntryOf(change));
        foreach (GroupDelivery records in _changed) entries.Add(EntryOf(records.TakeChange()));
        _coordinatorChanges.Clear();
        _changed.Clear();
        _hasProposedInDelay = true;
        LogIndex last = group.Core.LastIndex + entries.Count;
        foreach (Action<KafkaError> answer in _unproposedAnswers) _committing.Enqueue((last, answer));
        _unproposedAnswers.Clear();
        if (entries.Count > 0) Invariant.Require(raft.Step(RaftInput.Propose(entries)));
        foreach (ProposedEntry entry in entries) entry.Payload.Release();
        AnswerCommitted();
    }

    public void AfterStep()
    {
        AnswerCommitted();
        if (!_awaitsTransfer || group.Core.IsHandingOver) return;
        _awaitsTransfer = false;
        ProposeSoon();
    }

    /// <summary>Fails the waiting requests, and drops the unproposed changes. Proposed entries may still be committed.</summary>
    public void Refuse(KafkaError error)
    {
        foreach ((LogIndex _, Action<KafkaError> answer) in _committing) answer(error);
        foreach (Action<KafkaError> answer in _unproposedAnswers) answer(error);
        _coordinatorChanges.Clear();
        _changed.Clear();
        _committing.Clear();
        _unproposedAnswers.Clear();
        _awaitsTransfer = false;
    }

    private ProposedEntry EntryOf(ShareChange change) =>
        new(EntryKind.Share, group.Core.NextOffset, group.Node.Buffers.Copy(change.ToBytes()));

    private void StartLockDelay()
    {
        _isLockDelayRunning = true;
        _hasProposedInDelay = false;
        group.Effects.Schedule(ReplicaTask.ProposeLocks, LockDelay + PlantedDelay);
    }

    private void AnswerCommitted()
    {
        while (_committing.TryPeek(out (LogIndex Index, Action<KafkaError> Answer) next) && next.Index <= group.Core.AppliedIndex)
        {
            _committing.Dequeue();
            next.Answer(KafkaError.None);
        }
    }
}
