using System.Runtime.ExceptionServices;
using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>The parts of a node that all its restores use.</summary>
/// <param name="Status">Null if the node has no store of its own.</param>
internal sealed record RestoreContext(NodeContext Node, IReplicaCalls Replicas, ObjectStoreStatus? Status, ILoggingAdapter Logger);

/// <summary>
/// Restores the records of a partition from the object store, on the partition's leader. Each step takes one large object, or many small
/// ones. The end of the log says which part comes next, so a new leader can continue.
/// </summary>
/// <remarks>
/// The plan has the records from <c>Begin</c> to <c>End</c>. Those before <c>LocalStart</c> stay only in the store, and the local log gets
/// a hole for them. The offsets from <c>End</c> to <c>Resume</c> are the jump. The remote log is the partition's list of its ranges in the
/// store.
/// </remarks>
/// <param name="planOf">Returns the plan of any restored partition, for committed offsets.</param>
internal sealed class PartitionRestore(
    RestoreContext context, Partition partition, SourceObjects objects, Func<TopicPartition, RestoredPartition?> planOf,
    CancellationToken cancellation)
{
    private const int ChunkBytes = 1 << 20;
    private const int FirstCoordinatorEpoch = 0;
    private const int StepBytes = 16 << 20;
    private const int StepRangesMax = 512;

    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node = context.Node;
    private readonly IReplicaCalls _replicas = context.Replicas;
    private readonly RestoredPartition _plan = objects.Plan;
    private readonly RangeSequence _ranges = objects.Plan.Sequence;
    private (int Index, long Bytes) _left = (0, objects.Plan.Chosen().Sum(range => range.Bytes)); // The ranges that the log lacks.
    private LeaderEpoch _epoch; // The leader's, when the running step began.

    /// <summary>The size of the ranges after the log's end. The end can move back, if another leader has replaced entries.</summary>
    public long BytesAfter(KafkaOffset end)
    {
        int index = _ranges.IndexOfFirstAfter(end);
        long passed = _ranges.From(Math.Min(index, _left.Index)).Take(Math.Abs(index - _left.Index)).Sum(range => range.Bytes);
        _left = (index, index > _left.Index ? _left.Bytes - passed : _left.Bytes + passed);
        return _left.Bytes;
    }

    /// <summary>The memory that the step after the log's end needs. Thread-safe.</summary>
    public long NextBytes(KafkaOffset end) => RangesOfStep(end).Sum(range => range.Bytes);

    /// <summary>Restores the next part.</summary>
    /// <param name="end">Where the leader's log ends.</param>
    /// <param name="epoch">The epoch in which the leader has told that end.</param>
    /// <param name="requests">How many requests may run at once.</param>
    public void Continue(KafkaOffset end, LeaderEpoch epoch, int requests)
    {
        _epoch = epoch;
        List<RemoteRange> ranges = RangesOfStep(end);
        try
        {
            if (end >= _plan.End) AppendJumpAndComplete(end, requests);
            else if (ranges.Count == 0) AwaitCommit(AppendGap(end, _plan.End)); // All records were deleted.
            else if (_plan.StaysInStore(ranges[0])) AwaitCommit(AppendHole(end, objects.LeaveInStore(ranges, requests), LastEpochAt(end)));
            else AppendRanges(ranges, end, requests);
        }
        finally
        {
            objects.Forget();
        }
    }

    /// <summary>At least one range if any is left. Either all stay in the store, or none. One of unknown size comes alone.</summary>
    private List<RemoteRange> RangesOfStep(KafkaOffset end)
    {
        List<RemoteRange> ranges = [];
        long bytes = 0;
        foreach (RemoteRange range in _ranges.From(_ranges.IndexOfFirstAfter(end)).Take(StepRangesMax))
        {
            bytes += range.Bytes > 0 ? range.Bytes : StepBytes;
            if (ranges.Count > 0 && (bytes > StepBytes || _plan.StaysInStore(range) != _plan.StaysInStore(ranges[0]))) break;
            ranges.Add(range);
        }

        return ranges;
    }

    /// <summary>Ends the log as a take-over does: first the skipped offsets, then the markers of open transactions.</summary>
    private void AppendJumpAndComplete(KafkaOffset end, int requests)
    {
        end = AppendHole(end, _plan.Resume, _epoch);
        foreach (byte[] marker in BuildEndMarkers(AwaitCommit(end), areCutOff: _plan.Cut is not null)) end = AppendAt(end, marker, _epoch);
        foreach (byte[] commits in CommittedOffsetLimits.Corrections(partition.Name, AwaitCommit(end), planOf, _node.NowMs))
            end = AppendAt(end, commits, _epoch);
        Complete(AwaitCommit(end).Remote, requests);
    }

    /// <summary>
    /// Ends the restore, so that the partition serves clients. If records stay only in the store, this takes two calls. The first change of
    /// the remote log lists the ranges and sets the partition's start. The second sets the later start of the local log.
    /// </summary>
    private void Complete(RemoteLog remote, int requests)
    {
        IReadOnlyList<RemoteRange> ranges = [];
        KafkaOffset end = remote.End;
        if (remote.IsEmpty) (ranges, end) = objects.FindReferenced(requests);
        RemoteLogChange change = new() { ExpectedEnd = remote.End, End = end, Added = ranges, LogStart = _plan.Begin };
        if (_plan.LocalStart is not null && ranges.Count > 0)
        {
            KafkaOffset start = ranges[0].First;
            if (start > _plan.Begin) WarnOfLoss(_plan.Begin, start, "their objects have expired");
            TryChangeRemoteLog(start > _plan.Begin ? change with { LogStart = start } : change, published => !published.Remote.IsEmpty);
            return;
        }

        if (_plan.LocalStart is { } local)
            change = change with { LocalStart = new KafkaOffset(Math.Min(local, end.Value)), PassesGaps = true };
        if (!TryChangeRemoteLog(WithPositions(change) with { CompletesRestore = true }, published => !published.IsRestoring)) return;
        PartitionView view = partition.PublishedView;
        context.Logger.Info("{0} is restored: offsets {1} to {2}", partition.Name, view.LogStartOffset, view.HighWatermark);
    }

    /// <summary>
    /// Adds the positions of share groups and of a schedule. A stored position may lie beyond the restored records, so it is limited. A
    /// schedule without records gets a new cursor, because it cannot deliver anything twice.
    /// </summary>
    private RemoteLogChange WithPositions(RemoteLogChange change)
    {
        long end = _plan.End.Value;
        ScheduleCursor? cursor = CursorOf(_plan.Positions?.Schedule, end);
        return change with
        {
            ShareStarts =
            [
                .. (_plan.Positions?.ShareStarts ?? [])
                    .Select(group => (group.Key, group.Value < end ? new KafkaOffset(group.Value) : _plan.Resume)),
            ],
            Cursor = _ranges.Count == 0 && partition.PublishedView.Config.Schedule is not null ? ScheduleCursor.Start : cursor,
        };
    }

    private static ScheduleCursor? CursorOf(StoredCursor? stored, long end) =>
        stored is null ? null : new(
            Math.Min(stored.Oldest, end), Math.Min(stored.Mark, end), new(stored.LastDueMs, stored.LastOffset), ResumedAtMs: 0)
        {
            Ahead = CursorOf(stored.Ahead, end),
            RepeatsTo = Math.Min(stored.RepeatsTo ?? 0, end),
        };

    private bool TryChangeRemoteLog(RemoteLogChange change, Func<PartitionView, bool> isApplied) =>
        _replicas.ChangeRemoteLog(partition, change, cancellation) && _replicas.Await(partition, isApplied, CommitTimeout, cancellation);

    /// <summary>Downloads the objects side by side. If one fails, the log still gets those before it.</summary>
    private void AppendRanges(List<RemoteRange> ranges, KafkaOffset end, int requests)
    {
        if (!_node.Storage.HasRoom)
            throw new OperationInterruptedException("the restore waits, because the disk is full up to chronik.storage.reserve-bytes");
        (RangeContent?[] contents, ExceptionDispatchInfo? failure) =
            ConcurrentRequests.SelectUntilFailure(ranges, requests, objects.TryRead);
        foreach ((RemoteRange planned, RangeContent? content) in ranges.Zip(contents))
        {
            KafkaOffset next = planned.Next < _plan.End ? planned.Next : _plan.End;
            if (planned.First > end) end = AppendGap(end, planned.First);
            while (end < next)
                end = AppendRange(planned, content is null ? objects.ReadStandIn(planned, end) : (planned, content), end, next);
        }

        AwaitCommit(end);
        if (contents.Length == 0) failure!.Throw(); // A later failure is met again by the next step.
    }

    /// <summary>Appends the offsets before <paramref name="next"/>, as far as one object has them. Returns the log's new end.</summary>
    /// <param name="stored">The object of the planned range or a stand-in; null if there is none.</param>
    private KafkaOffset AppendRange(
        RemoteRange planned, (RemoteRange Range, RangeContent Content)? stored, KafkaOffset end, KafkaOffset next)
    {
        KafkaOffset begin = stored is { } found && found.Range.First < next ? found.Range.First : next;
        if (begin > end)
        {
            WarnOfLoss(end, begin, $"{objects.KeyOf(planned)} is not in the object store");
            end = AppendGap(end, begin);
        }

        if (stored?.Content is not { } content) return end;
        int from = content.PositionOf(end);
        ReadOnlyMemory<byte> batches = content.Batches[from..Math.Max(from, content.PositionOf(next))];
        context.Status?.Restored(batches.Length);
        // Without batches, the remaining offsets belong to a batch without records that continues after this range.
        return batches.IsEmpty ? AppendHole(end, next, LastEpochAt(end)) : AppendAll(batches, end);
    }

    private void WarnOfLoss(KafkaOffset from, KafkaOffset to, string cause) =>
        context.Logger.Warning("{0} lacks the records {1} to {2}: {3}", partition.Name, from, to, cause);

    /// <summary>
    /// Fills a gap of missing records. The gap may also lack the markers of transactions that began earlier. So these transactions end
    /// here, as far as the gap has an offset for each marker.
    /// Otherwise the next marker of the same producer would decide them, too.
    /// </summary>
    private KafkaOffset AppendGap(KafkaOffset from, KafkaOffset to)
    {
        LeaderEpoch epoch = LastEpochAt(from);
        foreach (byte[] marker in BuildEndMarkers(AwaitCommit(from), areCutOff: false).Take((int)Math.Min(to - from, int.MaxValue)))
            from = AppendAt(from, marker, epoch);
        return AppendHole(from, to, epoch);
    }

    private KafkaOffset AppendHole(KafkaOffset from, KafkaOffset to, LeaderEpoch epoch) =>
        AppendAll(EmptyBatch.Holes(from, to, epoch).SelectMany(hole => hole).ToArray(), from);

    private KafkaOffset AppendAt(KafkaOffset end, byte[] batch, LeaderEpoch epoch)
    {
        RecordBatchStamp.Place(batch, end, epoch);
        return AppendAll(batch, end);
    }

    /// <summary>Appends the batches after an offset. Returns the log's new end, which may not be committed yet.</summary>
    private KafkaOffset AppendAll(ReadOnlyMemory<byte> batches, KafkaOffset end)
    {
        int begin = 0;
        for (int at = 0; at < batches.Length;)
        {
            RecordBatchView batch = new(batches.Span[at..]);
            int next = at + (int)batch.Size;
            if (batch.NextOffset <= end) begin = next; // Already appended.
            else if (next - begin >= ChunkBytes || next == batches.Length)
            {
                BufferSlice chunk = _node.Buffers.Copy(batches.Span[begin..next]);
                end = _replicas.RestoreBatches(partition, chunk, cancellation) ?? throw HasOtherLeader();
                begin = next;
            }

            at = next;
        }

        return end;
    }

    private LeaderEpoch LastEpochAt(KafkaOffset end) =>
        AwaitCommit(end).Epochs.Starts is [.., var last] ? last.Epoch : LeaderEpoch.BeforeFirst;

    /// <summary>
    /// Returns a view with all offsets before an end. It is always one of the step's own epoch. A later leader may have completed the
    /// restore meanwhile, and the log may have the transactions and commits of clients.
    /// </summary>
    private PartitionView AwaitCommit(KafkaOffset end)
    {
        _replicas.Await(partition, published => published.HighWatermark >= end || published.Epoch != _epoch, CommitTimeout, cancellation);
        PartitionView view = partition.PublishedView;
        if (view.Epoch != _epoch || !view.IsRestoring) throw HasOtherLeader();
        return view.HighWatermark >= end
            ? view
            : throw new OperationInterruptedException($"{partition.Name} could not commit restored records, retrying later");
    }

    private OperationInterruptedException HasOtherLeader() => new($"{partition.Name} has another leader, which continues the restore");

    /// <summary>
    /// Markers for the open transactions of the restored records, since their coordinator's log is lost. Only ended transactions were
    /// copied, and the object with the records says which were aborted.
    /// </summary>
    /// <param name="areCutOff">True to abort all, because the operator does not want their later records.</param>
    private IEnumerable<byte[]> BuildEndMarkers(PartitionView view, bool areCutOff)
    {
        TransactionIndex transactions = view.Transactions;
        RemoteRange range = default;
        IReadOnlyList<StoredAbort>? aborts = null;
        foreach ((long producerId, short epoch) in transactions.Open.OrderBy(open => transactions.OpenSince(open.ProducerId).Value))
        {
            KafkaOffset first = transactions.OpenSince(producerId);

            // The transactions are sorted by offset, so an object is read only when a transaction begins after the range read last.
            if (range.Next <= first && !areCutOff)
            {
                range = _ranges[_ranges.IndexOfFirstAfter(first)];
                aborts = null;
                if (objects.Read(range, first) is var (found, content) && found.First <= first) (range, aborts) = (found, content.Aborts);
            }

            bool isCommit = aborts is not null
                && !aborts.Any(abort => abort.ProducerId == producerId && abort.First <= first && abort.Last >= first);
            yield return TransactionMarkers.Build(producerId, epoch, isCommit, FirstCoordinatorEpoch, _node.NowMs);
        }
    }
}

/// <summary>The work must wait, or another node does it. This is no error.</summary>
internal sealed class OperationInterruptedException(string message) : Exception(message);
