using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Requests that wait until their entry is durable or committed; Kafka calls this a purgatory. Each is answered once.</summary>
internal sealed class Purgatory(GroupContext group, StateMachine machine, FollowerMonitor followers, LeaderLease lease)
{
    private readonly RaftCore _core = group.Core;
    private readonly Queue<PendingAppend> _committing = new();
    private readonly Queue<PendingAppend> _writing = new(); // acks=1: answered when durable on this replica.
    private readonly Queue<PendingDelete> _deleting = new();
    private readonly Queue<PendingRefusal> _refusing = new(); // Refused already, but the cause may not be committed yet.

    /// <summary>
    /// The last entry for which acks=1 may be answered. In a topic of scheduled records the entry must also be applied, because a
    /// cancellation takes effect only once it is committed.
    /// </summary>
    public LogIndex WrittenIndex => IsSchedule && _core.AppliedIndex < _core.DurableIndex ? _core.AppliedIndex : _core.DurableIndex;

    private bool IsSchedule => group.Config.Schedule is not null;

    public void Add(in PendingAppend append)
    {
        if (append.Request.Acks == RequiredAcks.Leader) _writing.Enqueue(append);
        else _committing.Enqueue(append);
    }

    public void Add(in PendingDelete delete) => _deleting.Enqueue(delete);

    public void Add(in PendingRefusal refusal)
    {
        _refusing.Enqueue(refusal);
        AnswerRefusals();
    }

    /// <summary>True if a DeleteRecords request waits for the entry at this index.</summary>
    public bool HasDelete(LogIndex index) => _deleting.Any(delete => delete.Index == index);

    /// <summary>
    /// Answers appends that are committed and applied. With acks=all, also waits until enough in-sync replicas hold the entry, and fails
    /// the append if too few are in sync.
    /// </summary>
    public void AnswerCommitted()
    {
        AnswerRefusals();
        if (IsSchedule) AnswerDurable();
        if (_committing.Count == 0) return;
        bool hasEnoughInSync = followers.HasEnoughInSync;
        LogIndex lastAnswerable = group.Has(ReplicaFault.AnswerBeforeCommit) ? _core.DurableIndex : _core.AppliedIndex;
        LogIndex lastOnMinInSync = group.Has(ReplicaFault.AnswerBeforeCommit) ? lastAnswerable : followers.LastIndexOnMinInSync();
        while (_committing.TryPeek(out PendingAppend append) && append.Index <= lastAnswerable)
        {
            if (hasEnoughInSync && append.Index > lastOnMinInSync && append.Request.Acks == RequiredAcks.All) return;
            _committing.Dequeue();
            if (!append.IsDuplicate) group.Node.Meters.CommittedAfter(group.Node.Time.GetElapsedTime(append.TakenAt));
            if (hasEnoughInSync || append.Request.Acks != RequiredAcks.All) Answer(append);
            else append.Request.Answer(TooFewInSync() with { BaseOffset = append.BaseOffset });
        }
    }

    public void AnswerDurable()
    {
        LogIndex lastAnswerable = group.Has(ReplicaFault.AnswerBeforeWrite) ? _core.LastIndex : WrittenIndex;
        while (_writing.TryPeek(out PendingAppend append) && append.Index <= lastAnswerable)
        {
            _writing.Dequeue();
            Answer(append);
        }
    }

    public void AnswerDeletes()
    {
        while (_deleting.TryPeek(out PendingDelete waiting) && waiting.Index <= _core.AppliedIndex)
        {
            _deleting.Dequeue();
            waiting.Answer(new DeleteRecordsResult(KafkaError.None, machine.LogStartOffset));
        }
    }

    public void Answer(in PendingAppend append) => append.Request.Answer(
        new AppendResult(KafkaError.None, append.BaseOffset, append.AppendTimeMs, machine.LogStartOffset, null));

    /// <summary>
    /// Fails the appends and deletions that wait for an entry after the given index, and all waiting refusals. Their entries may still be
    /// committed later.
    /// </summary>
    public void FailWaiting(KafkaError error, string? message, LogIndex after = default)
    {
        foreach (Queue<PendingAppend> queue in (Queue<PendingAppend>[])[_committing, _writing])
        {
            for (int left = queue.Count; left > 0; left--)
            {
                PendingAppend append = queue.Dequeue();
                if (append.Index > after) append.Request.Answer(Failed(error, message));
                else queue.Enqueue(append);
            }
        }

        while (_refusing.TryDequeue(out PendingRefusal refused)) refused.Request.Answer(Failed(error, message));
        for (int left = _deleting.Count; left > 0; left--)
        {
            PendingDelete waiting = _deleting.Dequeue();
            if (waiting.Index > after) waiting.Answer(new DeleteRecordsResult(error, KafkaOffset.Unknown));
            else _deleting.Enqueue(waiting);
        }
    }

    private void AnswerRefusals()
    {
        while (_refusing.TryPeek(out PendingRefusal waiting) && waiting.Index <= _core.AppliedIndex)
        {
            _refusing.Dequeue();
            // Without the lease, a newer leader may have records that make the refusal wrong. So the client is told to retry.
            BatchRefusal refusal = lease.IsValid ? waiting.Refusal : BatchRefusal.WithoutLease;
            group.Node.Meters.Refused(refusal.Error);
            waiting.Request.Answer(Failed(refusal.Error, refusal.Message) with { BadRecord = refusal.BadRecord });
        }
    }

    private AppendResult TooFewInSync() => Failed(
        KafkaError.NotEnoughReplicasAfterAppend,
        $"{followers.InSync.Length} replicas are in sync, {group.Config.MinInsyncReplicas} needed (min.insync.replicas)");

    private static AppendResult Failed(KafkaError error, string? message) =>
        new(error, KafkaOffset.Unknown, AppendResult.NoAppendTime, KafkaOffset.Unknown, message);
}

/// <summary>An append that is answered when <paramref name="Index"/> is durable or committed. A duplicate appended nothing.</summary>
internal readonly record struct PendingAppend(
    LogIndex Index, BatchAppend Request, KafkaOffset BaseOffset, long AppendTimeMs, long TakenAt, bool IsDuplicate);

/// <summary>A refusal whose cause may be an uncommitted entry. It is sent once <paramref name="Index"/> is applied.</summary>
internal readonly record struct PendingRefusal(LogIndex Index, BatchAppend Request, BatchRefusal Refusal);

internal readonly record struct PendingDelete(LogIndex Index, Action<DeleteRecordsResult> Answer);
