using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Decides on the leader where the log begins: by age, by size, and when a client deletes records.</summary>
/// <remarks>
/// A jump is a range of offsets that a restore or a take-over skips. Caught-up consumers wait at its first offset, so a jump stays until
/// the record after it is deleted, too, unless a client names the offset. <c>LowerToKeepJump</c> lowers a new log start for that.
/// It gives null if the disk cannot be read; then nothing is deleted.
/// </remarks>
internal sealed class Retention(
    GroupContext group, Leadership leadership, StateMachine machine, Purgatory purgatory, RemoteStorage remote,
    ReplicaStatistics statistics, IStepper raft)
{
    private const int GapReadBytes = 4 << 10;

    private readonly UnfinishedRecords _unfinished = new(group, machine, statistics);

    /// <summary>Closes unused files and forgets idle producers. A leader also deletes old records.</summary>
    /// <param name="firstWaiting">The records from here on wait to be delivered, and are not deleted.</param>
    public void Apply(KafkaOffset firstWaiting)
    {
        machine.Log.CloseFull();
        // While a snapshot is incomplete, retention waits for a later call, unless a full disk needs the space now.
        bool hasIncompleteSnapshot = machine.IsAhead;
        bool mayNeedSpace = machine.HasShortage;
        if (hasIncompleteSnapshot && !mayNeedSpace) return;
        long nowMs = group.Node.ExpiryMs;
        if (!hasIncompleteSnapshot) machine.Producers.Expire(nowMs - (long)group.Node.Limits.ProducerExpiration.TotalMilliseconds);
        machine.UpdateAccounts();
        if (machine.Producers.TakeForgottenEarly() is > 0 and var forgotten && leadership.IsServing)
        {
            group.Effects.Log(
                $"{group.Name}: {forgotten} idle producers were forgotten early, so their retries may write twice "
                + $"(chronik.limits.partition-producers = {group.Node.Limits.PartitionProducers})");
        }

        if (!leadership.IsServing || group.Config.MayBeOutdated) return;
        KafkaOffset start = _unfinished.Spare(KeepJump(FirstOffsetToKeep(nowMs, LimitOf(group.Config.RetentionMs), retentionBytes: null)));

        // A limit on the size is always chosen, so it deletes unfinished records, too.
        KafkaOffset withinSize = FirstOffsetToKeep(nowMs, retentionMs: null, LimitOf(group.Config.RetentionBytes));
        if (withinSize > start) start = withinSize;
        if (start > firstWaiting && !group.Has(ReplicaFault.DeleteWaiting)) start = firstWaiting;
        start = KeepJump(start);
        if (start > machine.LogStartOffset) ProposeLogStart(start); // If refused, the next round tries again.
        if (group.Config.IsRemote) DropCopiedRecords(start, firstWaiting, nowMs);
    }

    private KafkaOffset KeepJump(KafkaOffset start) =>
        start > machine.LogStartOffset ? machine.LowerToKeepStoredJump(start) ?? machine.LogStartOffset : start;

    /// <summary>Records that only the object store has are the oldest. Local records expire only if none of those must stay.</summary>
    private KafkaOffset FirstOffsetToKeep(long nowMs, long? retentionMs, long? retentionBytes)
    {
        PartitionLog log = machine.Log;
        KafkaOffset remoteStart = machine.Remote.RetainedFrom(log.LogStartOffset, log.SizeBytes, nowMs, retentionMs, retentionBytes);
        return remoteStart < log.LogStartOffset ? remoteStart : log.RetainedFrom(nowMs, retentionMs, retentionBytes, limit: log.NextOffset);
    }

    /// <summary>Makes all replicas delete local records that the object store has, by the local retention.</summary>
    private void DropCopiedRecords(KafkaOffset start, KafkaOffset firstWaiting, long nowMs)
    {
        PartitionLog log = machine.Log;
        KafkaOffset firstGap = machine.Remote.CoveredFrom(log.LogStartOffset);
        KafkaOffset copiedTo = PassEmptyGaps(firstGap);
        if (copiedTo == log.LogStartOffset) return;
        KafkaOffset limit = firstWaiting < copiedTo ? firstWaiting : copiedTo;

        // Without a shorter local retention, the records that outlast their retention stay on the brokers.
        long? localMs = group.Config.LocalRetentionMs == group.Config.RetentionMs ? null : LimitOf(group.Config.LocalRetentionMs);
        KafkaOffset localStart = log.RetainedFrom(nowMs, localMs, LimitOf(group.Config.LocalRetentionBytes), limit);
        if (localStart > start) localStart = machine.LowerToKeepJump(localStart) ?? start;
        if (localStart <= start || localStart <= log.LogStartOffset) return;
        // The compacted part of the log is dropped only as a whole. Otherwise readers would find values in the store whose tombstones have
        // left the log.
        if (localStart < log.Cleaning.ChangedTo) return;
        KafkaOffset end = machine.Remote.End;
        remote.ChangeLog(new RemoteLogChange { ExpectedEnd = end, End = end, LocalStart = localStart, PassesGaps = localStart > firstGap });
    }

    /// <summary>
    /// Returns the first offset whose record only this log may have. A restore leaves a gap between the ranges where objects were missing,
    /// or records were deleted before their copy. The log has only holes and markers there.
    /// </summary>
    private KafkaOffset PassEmptyGaps(KafkaOffset gap)
    {
        while (machine.Remote.FindFrom(gap) is { } next && HasNoRecords(gap, next.First)) gap = machine.Remote.CoveredFrom(next.First);
        return gap;
    }

    private bool HasNoRecords(KafkaOffset from, KafkaOffset to)
    {
        bool isEmpty = true;
        try
        {
            KafkaOffset reached = machine.Log.WalkWhile(
                () => isEmpty, from, to, GapReadBytes, (in batch) => isEmpty &= batch.RecordCount == 0 || batch.IsControl);
            return isEmpty && reached >= to;
        }
        catch (StorageException)
        {
            return false; // The next check tries again. Readers and the scrubber report damage.
        }
    }

    /// <summary>Deletes the records before an offset; unknown means the high watermark.</summary>
    /// <param name="answer">Called once with the result; must only hand it over.</param>
    public void DeleteRecords(KafkaOffset offset, Action<DeleteRecordsResult> answer)
    {
        KafkaOffset highWatermark = machine.Log.NextOffset;
        KafkaOffset? wanted = offset == KafkaOffset.Unknown ? machine.LowerToKeepJump(highWatermark) : offset;
        if (wanted is not { } before)
        {
            answer(new DeleteRecordsResult(KafkaError.KafkaStorageError, KafkaOffset.Unknown));
            return;
        }

        if (!leadership.IsServing || before < KafkaOffset.Zero || before > highWatermark)
        {
            KafkaError error = leadership.IsServing ? KafkaError.OffsetOutOfRange : KafkaError.NotLeaderOrFollower;
            answer(new DeleteRecordsResult(error, KafkaOffset.Unknown));
            return;
        }

        purgatory.Add(new PendingDelete(group.Core.LastIndex.Next, answer));
        if (ProposeLogStart(before)) return;
        purgatory.FailWaiting(KafkaError.NotLeaderOrFollower, "this node is transferring the partition's leadership", group.Core.LastIndex);
    }

    /// <summary>Kafka's -1 means no limit. Limits apply only if cleanup.policy contains delete (<c>IsDeleted</c>).</summary>
    private long? LimitOf(long setting) => setting < 0 || !group.Config.IsDeleted ? null : setting;

    /// <summary>The start is an entry of the log, so that a later leader never shows deleted records. False if refused.</summary>
    private bool ProposeLogStart(KafkaOffset start)
    {
        BufferSlice payload = group.Node.Buffers.Copy(LogStartEntry.ToBytes(start));
        ProposedEntry entry = new(EntryKind.LogStart, group.Core.NextOffset, payload);
        bool accepted = raft.Step(RaftInput.Propose([entry]));
        payload.Release();
        return accepted;
    }
}
