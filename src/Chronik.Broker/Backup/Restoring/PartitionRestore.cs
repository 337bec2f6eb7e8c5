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
/// Restores the records of a partition from the object store, one object at a time, on the partition's leader. The end of the log says
/// which part comes next, so a new leader can continue.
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

    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node = context.Node;
    private readonly IReplicaCalls _replicas = context.Replicas;
    private readonly RestoredPartition _plan = objects.Plan;
    private readonly IReadOnlyList<RemoteRange> _ranges = objects.Plan.Chosen();
    private int _nextRange; // The first range that the log does not have.
    private long _bytesLeft = objects.Plan.Chosen().Sum(range => range.Bytes);

    private LeaderEpoch LastEpoch => partition.PublishedView.Epochs.Starts is [.., var last] ? last.Epoch : LeaderEpoch.BeforeFirst;

    /// <summary>The size of the ranges after the log's end.</summary>
    public long BytesAfter(KafkaOffset end)
    {
        SeekTo(end);
        return _bytesLeft;
    }

    /// <summary>The memory that the part after the log's end needs.</summary>
    public long NextBytes(KafkaOffset end)
    {
        SeekTo(end);
        return _nextRange < _ranges.Count ? _ranges[_nextRange].Bytes : 0;
    }

    /// <summary>Restores the next part.</summary>
    /// <param name="end">Where the leader's log ends.</param>
    public void Continue(KafkaOffset end)
    {
        SeekTo(end);
        if (end >= _plan.End) AppendJumpAndComplete(end);
        else if (_nextRange == _ranges.Count) AppendGap(end, _plan.End); // All records were deleted.
        else if (_ranges[_nextRange].Next.Value <= _plan.LocalStart) AppendHole(end, objects.LeaveInStore(_ranges[_nextRange]), LastEpoch);
        else AppendRange(_ranges[_nextRange], end);
    }

    /// <summary>
    /// Sets <see cref="_nextRange"/> and <see cref="_bytesLeft"/> for this end of the log. The end can move back, if another leader has
    /// replaced uncommitted entries.
    /// </summary>
    private void SeekTo(KafkaOffset end)
    {
        while (_nextRange > 0 && _ranges[_nextRange - 1].Next > end)
        {
            _nextRange--;
            _bytesLeft += _ranges[_nextRange].Bytes;
        }

        while (_nextRange < _ranges.Count && _ranges[_nextRange].Next <= end)
        {
            _bytesLeft -= _ranges[_nextRange].Bytes;
            _nextRange++;
        }
    }

    /// <summary>Ends the log as a take-over does: first the skipped offsets, then the markers of open transactions.</summary>
    private void AppendJumpAndComplete(KafkaOffset end)
    {
        LeaderEpoch epoch = partition.PublishedView.Epoch;
        end = AppendHole(end, _plan.Resume, epoch);
        foreach (byte[] marker in BuildEndMarkers(areCutOff: _plan.Cut is not null)) end = AppendAt(end, marker, epoch);
        foreach (byte[] commits in CommittedOffsetLimits.Corrections(partition.Name, partition.PublishedView, planOf, _node.NowMs))
            end = AppendAt(end, commits, epoch);
        Complete();
    }

    /// <summary>
    /// Ends the restore, so that the partition serves clients. If records stay only in the store, this takes two calls. The first change of
    /// the remote log lists the ranges and sets the partition's start. The second sets the later start of the local log.
    /// </summary>
    private void Complete()
    {
        RemoteLog remote = partition.PublishedView.Remote;
        IReadOnlyList<RemoteRange> ranges = [];
        KafkaOffset end = remote.End;
        if (remote.IsEmpty) (ranges, end) = objects.FindReferenced();
        RemoteLogChange change = new() { ExpectedEnd = remote.End, End = end, Added = ranges, LogStart = _plan.Begin };
        if (_plan.LocalStart is not null && ranges.Count > 0)
        {
            // The partition starts after the last gap between the ranges that stay in the store. In a gap, readers would see the local
            // log's hole.
            KafkaOffset start = RemoteRanges.StartWithoutGap([.. ranges.Where(range => range.Next.Value <= _plan.LocalStart)]);
            if (start > _plan.Begin) WarnOfLoss(_plan.Begin, start, "their objects have expired");
            TryChangeRemoteLog(start > _plan.Begin ? change with { LogStart = start } : change, published => !published.Remote.IsEmpty);
            return;
        }

        if (_plan.LocalStart is { } local) change = change with { LocalStart = new KafkaOffset(Math.Min(local, end.Value)) };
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
        if (_node.Level < FeatureLevel.Recoverable) return change;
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

    private void AppendRange(RemoteRange planned, KafkaOffset end)
    {
        if (!_node.Storage.HasRoom)
            throw new OperationInterruptedException("the restore waits, because the disk is full up to chronik.storage.reserve-bytes");
        if (planned.First > end) end = AppendGap(end, planned.First);
        KafkaOffset next = planned.Next < _plan.End ? planned.Next : _plan.End;
        (RemoteRange Range, RangeContent Content)? stored = objects.Read(planned, end);
        KafkaOffset begin = stored is { } found && found.Range.First < next ? found.Range.First : next;
        if (begin > end)
        {
            WarnOfLoss(end, begin, $"{objects.KeyOf(planned)} is not in the object store");
            end = AppendGap(end, begin);
        }

        if (stored?.Content is not { } content) return;
        KafkaOffset reached = AppendAll(content.Batches[..content.PositionOf(next)], end);
        // If nothing was appended, the remaining offsets belong to a batch without records that continues after this range.
        if (reached == end) AppendHole(end, next, LastEpoch);
        context.Status?.Restored(content.Batches.Length);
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
        AwaitCommit(from);
        foreach (byte[] marker in BuildEndMarkers(areCutOff: false).Take((int)Math.Min(to - from, int.MaxValue)))
            from = AppendAt(from, marker, LastEpoch);
        return AppendHole(from, to, LastEpoch);
    }

    private KafkaOffset AppendHole(KafkaOffset from, KafkaOffset to, LeaderEpoch epoch) =>
        AppendAll(EmptyBatch.Holes(from, to, epoch).SelectMany(hole => hole).ToArray(), from);

    private KafkaOffset AppendAt(KafkaOffset end, byte[] batch, LeaderEpoch epoch)
    {
        RecordBatchStamp.Place(batch, end, epoch);
        return AppendAll(batch, end);
    }

    /// <summary>Appends the batches after an offset, and waits until they are committed.</summary>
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
                end = _replicas.RestoreBatches(partition, chunk, cancellation)
                    ?? throw new OperationInterruptedException($"{partition.Name} has another leader, which continues the restore");
                begin = next;
            }

            at = next;
        }

        AwaitCommit(end);
        return end;
    }

    private void AwaitCommit(KafkaOffset end)
    {
        if (!_replicas.Await(partition, published => published.HighWatermark >= end, CommitTimeout, cancellation))
            throw new OperationInterruptedException($"{partition.Name} could not commit restored records, retrying later");
    }

    /// <summary>
    /// Markers for the open transactions of the restored records, since their coordinator's log is lost. Only ended transactions were
    /// copied, and the object with the records says which were aborted.
    /// </summary>
    /// <param name="areCutOff">True to abort all, because the operator does not want their later records.</param>
    private IEnumerable<byte[]> BuildEndMarkers(bool areCutOff)
    {
        TransactionIndex transactions = partition.PublishedView.Transactions;
        RemoteRange range = default;
        IReadOnlyList<StoredAbort>? aborts = null;
        foreach ((long producerId, short epoch) in transactions.Open.OrderBy(open => transactions.OpenSince(open.ProducerId).Value))
        {
            KafkaOffset first = transactions.OpenSince(producerId);
            // Only clients write there. This node has lost its leadership while it waited for a commit.
            if (first >= _plan.Resume) throw new OperationInterruptedException($"another leader has restored {partition.Name}");

            // The transactions are sorted by offset, so an object is read only when a transaction begins after the range read last.
            if (range.Next <= first && !areCutOff)
            {
                range = _ranges.First(planned => planned.Next > first);
                aborts = objects.Read(range, first) is var (found, content) && found.First <= first ? content.Aborts : null;
            }

            bool isCommit = aborts is not null
                && !aborts.Any(abort => abort.ProducerId == producerId && abort.First <= first && abort.Last >= first);
            yield return TransactionMarkers.Build(producerId, epoch, isCommit, FirstCoordinatorEpoch, _node.NowMs);
        }
    }
}

/// <summary>The work must wait, or another node does it. This is no error.</summary>
internal sealed class OperationInterruptedException(string message) : Exception(message);
