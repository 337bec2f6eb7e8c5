using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// Delivers the partition's records to share groups while this replica leads. Who holds a record, and until when, stays in its
/// memory. What became of the records goes through the partition's log, so the next leader knows it (<see cref="ShareStates"/>).
/// </summary>
/// <remarks>
/// A reader fetches for one member. The leader offers it the first free offset; the reader reads the log from there, and then acquires
/// (locks) the records. A dead record waits for its dead letter. <c>group</c> is the Raft group, and <c>_groups</c> are the share groups.
/// </remarks>
internal sealed class ShareDelivery(GroupContext group, StateMachine machine, Leadership leadership, LeaderLease lease, IStepper raft)
{
    private readonly Dictionary<string, GroupDelivery> _groups = [];
    private readonly ShareProposals _proposals = new(group, leadership, raft);
    private readonly ShareAdmission _admission = new(group);
    private Term? _term; // Set while this replica delivers.
    private bool _isLeaving; // A leader that hands over gives no new locks, because they might not reach the log.
    private (KafkaOffset Start, KafkaOffset End) _offeredLog; // The log's bounds when readers last heard of new records.
    private ShareStates? _seenStates; // The log's state when the groups last heard of it.
    private long _nextDueMs = long.MaxValue;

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

    public void DropDead(string groupId)
    {
        _groups[groupId].Locks.DropDead();
        AfterChange(_groups[groupId]);
    }

    public void TaskDue(ReplicaTask task)
    {
        if (task == ReplicaTask.ExpireShares) Expire();
        else if (task == ReplicaTask.ProposeLocks) _proposals.OnLockDelayOver();
        else Propose();
    }

    /// <summary>Proposes all changes now, also the newest locks.</summary>
    public void Propose() => _proposals.Propose();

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
                foreach ((string id, ShareState state) in machine.Shares.Groups) AddGroup(id, state);
        }

        _proposals.AfterStep();
        if (_groups.Count == 0) return;
        UpdateLeaving();
        if (_seenStates != machine.Shares) OfferFreedKeys();
        if (_offeredLog == (machine.LogStartOffset, machine.Log.NextOffset)) return;
        _offeredLog = (machine.LogStartOffset, machine.Log.NextOffset);
        foreach (GroupDelivery records in _groups.Values)
        {
            ForgetDeleted(records);
            Offer(records);
        }
    }

    /// <summary>Ends all deliveries. The members ask the next leader.</summary>
    public void Refuse(KafkaError error)
    {
        foreach (GroupDelivery records in _groups.Values) records.Refuse(error);
        _groups.Clear();
        _proposals.Refuse(error);
    }

    private void AddGroup(string groupId, ShareState state)
    {
        long ledSinceMs = (long)group.Node.Time.GetElapsedTime(0, leadership.BegunAt).TotalMilliseconds;
        if (group.Has(ReplicaFault.ForgetLocks)) ledSinceMs -= int.MaxValue;
        if (group.Has(ReplicaFault.KeepLocksForever)) ledSinceMs += int.MaxValue;
        _groups.Add(groupId, new GroupDelivery(group, machine, groupId, state, ledSinceMs));
    }

    /// <summary>A commit changes no bound of the log, but it may be what the next record of a key waits for.</summary>
    private void OfferFreedKeys()
    {
        _seenStates = machine.Shares;
        foreach (GroupDelivery records in _groups.Values)
        {
            if (!records.UpdateOrder() || group.Has(ReplicaFault.FreeKeysSilently)) continue;
            records.SearchAgain();
            Offer(records);
        }
    }

    private void UpdateLeaving()
    {
        bool isLeaving = group.Core.IsTransferring || !group.Core.Membership.Voters.Contains(group.Self);
        if (isLeaving == _isLeaving) return;
        _isLeaving = isLeaving;
        if (isLeaving) _proposals.ProposeSoon();
        else _offeredLog = default;
    }

    /// <summary>Takes records back whose members were too slow, and ends pauses.</summary>
    private void Expire()
    {
        _nextDueMs = long.MaxValue;
        if (!leadership.IsServing) return;
        long now = group.NowMs;
        foreach (GroupDelivery records in _groups.Values)
        {
            RefreshDeadLetterSetting(records);
            records.Locks.Expire(now);
            AfterChange(records);
        }
    }

    private void AfterChange(GroupDelivery records)
    {
        records.FinishRemoved();
        if (records.Locks.NextDueMs is { } due) ExpireAt(due, group.NowMs);
        records.SearchAgain();
        if (records.Locks.HasChanges) _proposals.Add(records);
        Offer(records);
    }

    private void Configure(GroupDelivery records, ShareTerms terms) => records.Configure(
        terms with
        {
            HasDeadLetters = records.Locks.Terms.HasDeadLetters,
            MaxDeliveries = group.Has(ReplicaFault.ArchiveAtOnce) ? 1 : terms.MaxDeliveries,
            BackoffMs = group.Has(ReplicaFault.SkipPause) ? 0 : terms.BackoffMs,
        },
        group.NowMs);

    /// <summary>The setting also counts for the records that members hold already.</summary>
    private void RefreshDeadLetterSetting(GroupDelivery records) =>
        records.Locks.Terms = records.Locks.Terms with { HasDeadLetters = DeadLetters.MayBeWanted(group, records.GroupId) };

    private void Take(ShareInput input, GroupDelivery records)
    {
        switch (input)
        {
            case AwaitShares wait:
                Configure(records, wait.Terms);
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
                Acknowledge(done, records);
                break;
            case ReleaseShares gone:
                records.Release(gone.Member, group.NowMs);
                break;
            case KeepLocks:
                Propose();
                break;
            case CountShares count:
                ForgetDeleted(records);
                if (records.HasUnproposedDrops) Propose(); // The counts show drops only then.
                count.Answer(records.Count());
                break;
        }
    }

    private void Acknowledge(AcknowledgeShares done, GroupDelivery records)
    {
        if (done.Terms is { } terms) Configure(records, terms);
        ForgetDeleted(records);
        if (!records.Locks.TryAcknowledge(done.Member, done.Acknowledgements, group.NowMs))
        {
            done.Answer(KafkaError.InvalidRecordState);
            return;
        }

        if (records.Locks.HasNewLocks) _proposals.Add(records); // A renewal may have locked a free record again.
        _proposals.AnswerLater(done.Answer);
    }

    private void Acquire(AcquireShares acquire, GroupDelivery records)
    {
        records.Remove(acquire.Reader);
        if (acquire.Terms is { } terms) Configure(records, terms);
        ForgetDeleted(records); // The reader may have found deleted records, whose keys are forgotten.
        // Without the lease, another leader may have delivered these records, and their members may have accepted them.
        if (!lease.IsValid && !group.Has(ReplicaFault.DeliverWithoutLease))
        {
            acquire.Answer(null);
            return;
        }

        if (_isLeaving)
        {
            acquire.Answer([]);
            return;
        }

        long now = group.NowMs;
        // The planted fault ends all locks, so that the member gets records that others hold.
        if (group.Has(ReplicaFault.DeliverHeld)) records.Locks.Expire(long.MaxValue);
        acquire.Answer(records.Acquire(acquire, now));
        if (records.Locks.HasNewLocks) _proposals.AddLocks(records);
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
            if (start < machine.LogStartOffset) start = machine.LogStartOffset; // Earlier deletions are not this group's drops.
            if (known is not null)
            {
                if (known.Locks.Dead.Any()) group.Effects.Log($"{group.Name}: {known.GroupId} loses its unwritten dead letters");
                known.Refuse(KafkaError.NotLeaderOrFollower); // Its readers ask again.
                _proposals.Remove(known);
                _groups.Remove(request.GroupId);
            }

            if (!isDelete) Begin(request.GroupId, new ShareState(request.Epoch, start, []));
            _proposals.Add(new ShareChange(isDelete ? ShareChangeKind.Delete : ShareChangeKind.Start, request.GroupId)
            {
                Epoch = request.Epoch,
                Start = start,
            });
        }
        else if (known is not null && request.Epoch.Value > known.Epoch.Value)
        {
            // From here on, a late request of an earlier coordinator cannot delete what this one relies on.
            known.Epoch = request.Epoch;
            _proposals.Add(new ShareChange(ShareChangeKind.Update, request.GroupId) { Epoch = request.Epoch });
        }

        _proposals.AnswerLater(request.Answer);
    }

    private void Begin(string groupId, ShareState state)
    {
        AddGroup(groupId, state);
        GroupDelivery records = _groups[groupId];
        records.UncommittedStart = state;
        _proposals.AfterCommit(_ => records.UncommittedStart = null); // After an error, the group is gone anyway.
    }

    private KafkaError Validate(CoordinatorOrder request, GroupDelivery? known)
    {
        if (known is not null && request.Epoch.Value < known.Epoch.Value) return KafkaError.FencedStateEpoch;
        bool mayArriveLater = group.Config.ImportSource is not null; // The group waits at its start until the copy gets there.
        bool isBeyondEnd = request.Start > machine.Log.NextOffset && !mayArriveLater;
        if (request.Kind != ShareOrderKind.Delete && isBeyondEnd) return KafkaError.OffsetOutOfRange;
        if (request.Kind == ShareOrderKind.Reset && known is { Locks.IsAnyHeld: true }) return KafkaError.NonEmptyGroup;
        return known is not null || request.Kind == ShareOrderKind.Delete ? KafkaError.None : _admission.Admit(request, _groups.Count);
    }

    /// <summary>
    /// Offers nothing while disk space is short: each delivery leads to an entry, and deletions need the rest of the space.
    /// </summary>
    private void Offer(GroupDelivery records)
    {
        if (!records.IsAwaited || _isLeaving || !group.Node.Storage.HasRoom) return;
        ForgetDeleted(records);
        if (records.KeptFrom < machine.LogStartOffset) return;
        if (records.UpdateOrder()) records.SearchAgain();
        KafkaOffset end = machine.Log.NextOffset;
        records.Offer(records.Locks.Terms.ReadsCommitted ? machine.Producers.Transactions.StableBelow(end) : end);
    }

    private void ForgetDeleted(GroupDelivery records)
    {
        long droppedBefore = records.Locks.Dropped;
        if (!records.Locks.AdvanceLogStart(records.KeptFrom)) return;
        records.SearchAgain();
        long expired = records.Locks.Dropped - droppedBefore;
        if (expired > 0) group.Effects.Log($"{group.Name}: {expired} records were deleted before {records.GroupId} had finished them");
        // The next leader needs the count and its time. And deleted dead records would hold up retention.
        if (expired > 0 || machine.Shares.GroupsWithDeadRecords.Contains(records.GroupId)) _proposals.Add(records);
    }

    private void ExpireAt(long dueMs, long nowMs)
    {
        if (dueMs >= _nextDueMs) return;
        _nextDueMs = dueMs;
        group.Effects.Schedule(ReplicaTask.ExpireShares, TimeSpan.FromMilliseconds(Math.Max(1, dueMs - nowMs)));
    }
}
