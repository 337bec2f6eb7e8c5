using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Delivers the partition's records to share groups while this replica leads. Locks stay in its memory. What became of the records goes
/// through the partition's log, so the next leader knows it (<see cref="ShareStates"/>).
/// </summary>
/// <remarks>
/// A reader fetches for one member. The leader offers it the first free offset; the reader reads the log from there, and then acquires
/// (locks) the records. A dead record waits for its dead letter. <c>group</c> is the Raft group, and <c>_groups</c> are the share groups.
/// </remarks>
internal sealed class ShareDelivery(GroupContext group, StateMachine machine, Leadership leadership, LeaderLease lease, IStepper raft)
{
    private readonly Dictionary<string, GroupDelivery> _groups = [];
    private readonly List<ShareChange> _coordinatorChanges = []; // Not proposed yet.
    private readonly HashSet<GroupDelivery> _changed = []; // Groups whose records have changed since the last proposal.
    private readonly List<Action<KafkaError>> _unproposedAnswers = []; // Answers to requests whose change is not proposed yet.
    private readonly Queue<(LogIndex Index, Action<KafkaError> Answer)> _committing = new();
    private Term? _term; // Set while this replica delivers.
    private bool _isProposalScheduled;
    private bool _awaitsTransfer;
    private bool _hasLoggedLimit;
    private (KafkaOffset Start, KafkaOffset End) _offeredLog; // The log's bounds when readers last heard of new records.
    private long _nextDueMs = long.MaxValue;

    /// <summary>Monotonic time, not the time of day.</summary>
    private long NowMs => (long)group.Node.Time.GetElapsedTime(0).TotalMilliseconds;

    public void Take(ShareInput input)
    {
        if (!leadership.IsServing)
        {
            input.Refuse(KafkaError.NotLeaderOrFollower);
            return;
        }

        if (input is CoordinatorOrder request)
        {
            HandleCoordinatorRequest(request);
            return;
        }

        if (!_groups.TryGetValue(input.GroupId, out GroupDelivery? records))
        {
            input.Refuse(KafkaError.UnknownTopicOrPartition); // A member that was away for long: the group has been deleted.
            return;
        }

        RefreshDeadLetterSetting(records);
        Take(input, records);
        AfterChange(records);
    }

    public IEnumerable<ShareRange> DeadOf(string groupId) => _groups.GetValueOrDefault(groupId)?.Locks.Dead ?? [];

    public void FinishDead(string groupId, IReadOnlyList<ShareRange> dead)
    {
        _groups[groupId].Locks.Finish(dead);
        AfterChange(_groups[groupId]);
    }

    /// <summary>Takes records back whose members were too slow, and ends pauses.</summary>
    public void Expire()
    {
        _nextDueMs = long.MaxValue;
        if (!leadership.IsServing) return;
        long now = NowMs;
        foreach (GroupDelivery records in _groups.Values)
        {
            RefreshDeadLetterSetting(records);
            records.Locks.Expire(now);
            AfterChange(records);
        }
    }

    /// <summary>Proposes all changes since the last call together.</summary>
    public void Propose()
    {
        _isProposalScheduled = false;
        if (!leadership.IsServing) return;
        if (group.Core.IsHandingOver)
        {
            _awaitsTransfer = true;
            return;
        }

        List<ProposedEntry> entries = [];
        foreach (ShareChange change in _coordinatorChanges) Add(change);
        foreach (GroupDelivery records in _changed)
        {
            IReadOnlyList<ShareRange> ranges = records.Locks.TakeChanges();
            Add(new ShareChange(ShareChangeKind.Update, records.GroupId) { Start = machine.LogStartOffset, Ranges = ranges });
        }

        _coordinatorChanges.Clear();
        _changed.Clear();
        LogIndex last = group.Core.LastIndex + entries.Count;
        foreach (Action<KafkaError> answer in _unproposedAnswers) _committing.Enqueue((last, answer));
        _unproposedAnswers.Clear();
        if (entries.Count > 0) Invariant.Require(raft.Step(RaftInput.Propose(entries)));
        foreach (ProposedEntry entry in entries) entry.Payload.Release();
        AnswerCommitted();

        void Add(ShareChange change) =>
            entries.Add(new ProposedEntry(EntryKind.Share, group.Core.NextOffset, group.Node.Buffers.Copy(change.ToBytes())));
    }

    /// <summary>Called after each step.</summary>
    public void AfterStep()
    {
        Term? servingTerm = leadership.IsServing ? leadership.Term : null;
        if (servingTerm != _term)
        {
            Refuse(KafkaError.NotLeaderOrFollower);
            _term = servingTerm;
            _offeredLog = default;
            if (servingTerm is not null)
                foreach ((string id, ShareState state) in machine.Shares.Groups) _groups.Add(id, new GroupDelivery(id, state));
        }

        AnswerCommitted();
        if (_awaitsTransfer && !group.Core.IsHandingOver)
        {
            _awaitsTransfer = false;
            ProposeSoon();
        }

        if (_groups.Count == 0 || _offeredLog == (machine.LogStartOffset, machine.Log.NextOffset)) return;
        _offeredLog = (machine.LogStartOffset, machine.Log.NextOffset);
        foreach (GroupDelivery records in _groups.Values)
        {
            if (machine.Shares.GroupsWithDeadRecords.Contains(records.GroupId)) ForgetDeleted(records);
            Offer(records);
        }
    }

    /// <summary>Ends all deliveries. What was proposed may still be committed; the members ask the next leader.</summary>
    public void Refuse(KafkaError error)
    {
        foreach (GroupDelivery records in _groups.Values) records.Refuse(error);
        foreach ((LogIndex _, Action<KafkaError> answer) in _committing) answer(error);
        foreach (Action<KafkaError> answer in _unproposedAnswers) answer(error);
        _groups.Clear();
        _coordinatorChanges.Clear();
        _changed.Clear();
        _committing.Clear();
        _unproposedAnswers.Clear();
        _awaitsTransfer = false;
    }

    private void AfterChange(GroupDelivery records)
    {
        if (records.Locks.NextDueMs is { } due) ExpireAt(due, NowMs);
        records.SearchAgain();
        if (records.Locks.HasChanges) ProposeSoon(records);
        Offer(records);
    }

    private ShareTerms TermsOf(AwaitShares wait) => wait.Terms with
    {
        MaxDeliveries = group.Has(ReplicaFault.ArchiveAtOnce) ? 1 : wait.Terms.MaxDeliveries,
        BackoffMs = group.Has(ReplicaFault.SkipPause) ? 0 : wait.Terms.BackoffMs,
    };

    /// <summary>The setting also counts for the records that members hold already.</summary>
    private void RefreshDeadLetterSetting(GroupDelivery records) =>
        records.Locks.Terms = records.Locks.Terms with { HasDeadLetters = DeadLetters.ConfigOf(group, records.GroupId) is not null };

    private void Take(ShareInput input, GroupDelivery records)
    {
        RecordLocks locks = records.Locks;
        switch (input)
        {
            case AwaitShares wait:
                records.Configure(TermsOf(wait), NowMs);
                records.Add(wait.Reader);
                Offer(records);
                if (records.IsWaiting(wait.Reader)) wait.Reader.Offer(KafkaError.None, from: null); // Nothing to offer yet.
                break;
            case WithdrawReader withdrawn:
                records.Remove(withdrawn.Reader);
                break;
            case AcquireShares acquire:
                Acquire(acquire, records);
                break;
            case AcknowledgeShares done:
                if (locks.TryAcknowledge(done.Member, done.Acknowledgements, NowMs)) AnswerLater(done.Answer);
                else done.Answer(KafkaError.InvalidRecordState);
                break;
            case ReleaseShares gone:
                locks.Release(gone.Member);
                break;
        }
    }

    private void Acquire(AcquireShares acquire, GroupDelivery records)
    {
        records.Remove(acquire.Reader);
        // Without the lease, another leader may have delivered these records, and their members may have accepted them.
        if (!lease.IsValid && !group.Has(ReplicaFault.DeliverWithoutLease))
        {
            acquire.Answer(null);
            return;
        }

        long now = NowMs;
        // The planted fault ends all locks, so that the member gets records that others hold.
        if (group.Has(ReplicaFault.DeliverHeld)) records.Locks.Expire(long.MaxValue);
        acquire.Answer(records.Locks.Acquire(acquire.Member, acquire.Found, acquire.Most, acquire.IsExact, now));
    }

    private void HandleCoordinatorRequest(CoordinatorOrder request)
    {
        GroupDelivery? known = _groups.GetValueOrDefault(request.GroupId);
        KafkaError error = Validate(request, known);
        if (error != KafkaError.None)
        {
            request.Answer(error);
            return;
        }

        bool isDelete = request.Kind == ShareOrderKind.Delete;
        bool starts = request.Kind == ShareOrderKind.Reset || known is null || group.Has(ReplicaFault.BeginAgain);
        bool replacesState = isDelete ? known is not null : starts;
        if (replacesState)
        {
            KafkaOffset start = request.Start == KafkaOffset.Unknown ? machine.Log.NextOffset : request.Start;
            if (known is not null)
            {
                if (known.Locks.Dead.Any()) group.Effects.Log($"{group.Name}: {known.GroupId} loses its unwritten dead letters");
                known.Refuse(KafkaError.NotLeaderOrFollower); // Its readers ask again.
                _changed.Remove(known);
                _groups.Remove(request.GroupId);
            }

            if (!isDelete) _groups.Add(request.GroupId, new GroupDelivery(request.GroupId, new ShareState(request.Epoch, start, [])));
            _coordinatorChanges.Add(new ShareChange(isDelete ? ShareChangeKind.Delete : ShareChangeKind.Start, request.GroupId)
            {
                Epoch = request.Epoch,
                Start = start,
            });
        }
        else if (known is not null && request.Epoch.Value > known.Epoch.Value)
        {
            // From here on, a late request of an earlier coordinator cannot delete what this one relies on.
            known.Epoch = request.Epoch;
            _coordinatorChanges.Add(new ShareChange(ShareChangeKind.Update, request.GroupId)
            {
                Epoch = request.Epoch,
                Start = machine.LogStartOffset,
            });
        }

        AnswerLater(request.Answer);
    }

    private KafkaError Validate(CoordinatorOrder request, GroupDelivery? known)
    {
        if (group.Node.Level() < FeatureLevel.NewGroupProtocols) return KafkaError.UnsupportedVersion;
        if (known is not null && request.Epoch.Value < known.Epoch.Value) return KafkaError.FencedStateEpoch;
        if (request.Kind != ShareOrderKind.Delete && request.Start > machine.Log.NextOffset) return KafkaError.OffsetOutOfRange;
        if (request.Kind == ShareOrderKind.Reset && known is { Locks.IsAnyHeld: true }) return KafkaError.NonEmptyGroup;
        int maxGroups = group.Node.Limits.PartitionShareGroups;
        if (known is not null || request.Kind == ShareOrderKind.Delete || _groups.Count < maxGroups) return KafkaError.None;
        if (!_hasLoggedLimit) // The coordinator tries again and again.
            group.Effects.Log(
                $"{group.Name}: {maxGroups} share groups read this partition, its limit; {request.GroupId} and others may not");
        _hasLoggedLimit = true;
        return KafkaError.GroupMaxSizeReached;
    }

    /// <summary>Answers once everything that is proposed next is committed, and all before it.</summary>
    private void AnswerLater(Action<KafkaError> answer)
    {
        if (group.Has(ReplicaFault.AcceptBeforeCommit)) answer(KafkaError.None);
        else _unproposedAnswers.Add(answer);
        ProposeSoon();
    }

    private void AnswerCommitted()
    {
        while (_committing.TryPeek(out (LogIndex Index, Action<KafkaError> Answer) next) && next.Index <= group.Core.AppliedIndex)
        {
            _committing.Dequeue();
            next.Answer(KafkaError.None);
        }
    }

    /// <summary>
    /// Offers nothing while disk space is short: each delivery leads to an entry, and deletions need the rest of the space.
    /// </summary>
    private void Offer(GroupDelivery records)
    {
        if (!records.IsAwaited || !group.Node.Storage.HasRoom) return;
        ForgetDeleted(records);
        KafkaOffset end = machine.Log.NextOffset;
        records.Offer(records.Locks.Terms.ReadsCommitted ? machine.Producers.Transactions.StableBelow(end) : end);
    }

    private void ForgetDeleted(GroupDelivery records)
    {
        if (!records.Locks.AdvanceLogStart(machine.LogStartOffset)) return;
        records.SearchAgain();
        // Deleted dead records would hold up retention.
        if (machine.Shares.GroupsWithDeadRecords.Contains(records.GroupId)) ProposeSoon(records);
    }

    private void ProposeSoon(GroupDelivery? changed = null)
    {
        if (changed is not null) _changed.Add(changed);
        if (_isProposalScheduled || _awaitsTransfer) return;
        _isProposalScheduled = true;
        group.Effects.Schedule(ReplicaTask.ProposeShares);
    }

    private void ExpireAt(long dueMs, long nowMs)
    {
        if (dueMs >= _nextDueMs) return;
        _nextDueMs = dueMs;
        group.Effects.Schedule(ReplicaTask.ExpireShares, TimeSpan.FromMilliseconds(Math.Max(1, dueMs - nowMs)));
    }
}
