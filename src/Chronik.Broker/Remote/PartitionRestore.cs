using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// Restores the records of a partition from the object store, one object at a time, on the partition's leader. The end of the log says
/// which part comes next, so a new leader can continue.
/// </summary>
internal sealed class PartitionRestore(
    NodeContext node, IReplicaCalls replicas, IObjectStore store, ObjectStoreStatus? status, ILoggingAdapter logger)
{
    private const int ChunkBytes = 1 << 20;
    private const int FirstCoordinatorEpoch = 0;

    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(30);

    /// <summary>False for the store of another cluster. The log must not name its objects, because their owner deletes them.</summary>
    public required bool IsOwnStore { get; init; }

    /// <summary>Restores the next part.</summary>
    /// <param name="endOf">Returns the end of any restored partition, for committed offsets.</param>
    /// <returns>False when this node does not lead the partition.</returns>
    /// <exception cref="ObjectStoreException">The store does not answer.</exception>
    /// <exception cref="InvalidDataException">An object is damaged.</exception>
    public bool TryContinue(
        Partition partition, RestoredPartition plan, Func<TopicPartition, KafkaOffset?> endOf, CancellationToken cancellation)
    {
        if (replicas.RestoreBatches(partition, BufferSlice.Empty, cancellation) is not { } end) return false;
        IReadOnlyList<RemoteRange> ranges = plan.Chosen();
        foreach (RemoteRange range in ranges)
        {
            if (range.Next <= end) continue;
            if (range.First > end) end = AppendGap(partition, ranges, end, range.First, cancellation);
            AppendRange(partition, ranges, range, end, cancellation);
            return true;
        }

        if (end < plan.End) end = AppendGap(partition, ranges, end, plan.End, cancellation); // All records were deleted.
        AwaitCommit(partition, end, cancellation);
        PartitionView view = partition.Published;
        List<byte[]> corrections = [.. EndTransactions(partition, ranges, cancellation)];
        if (corrections.Count == 0) corrections.AddRange(CommittedOffsetLimits.Corrections(partition.Name, view, endOf, node.NowMs));
        if (corrections.Count > 0)
        {
            foreach (byte[] batch in corrections)
            {
                RecordBatchStamp.Place(batch, end, view.Epoch);
                end = AppendAll(partition, batch, end, cancellation);
            }

            return true;
        }

        Complete(partition, view, plan, cancellation);
        return true;
    }

    /// <summary>Ends the restore: the partition serves clients from now on.</summary>
    private void Complete(Partition partition, PartitionView view, RestoredPartition plan, CancellationToken cancellation)
    {
        IReadOnlyList<RemoteRange> ranges = IsOwnStore ? FindRemaining(partition, plan, cancellation) : [];
        // Without ranges, the objects before the log's start must still be deleted.
        KafkaOffset end = ranges is [.., var last] ? last.Next : plan.Begin;
        RemoteLogChange complete = new()
        {
            ExpectedEnd = view.Remote.End,
            End = IsOwnStore ? end : KafkaOffset.Zero,
            Added = ranges,
            CompletesRestore = true,
            LogStart = plan.Begin,
        };
        if (!replicas.ChangeRemoteLog(partition, complete, cancellation)) return;
        if (!replicas.Await(partition, published => !published.IsRestoring, CommitTimeout, cancellation)) return;
        view = partition.Published;
        logger.Info("{0} is restored: offsets {1} to {2}", partition.Name, view.LogStartOffset, view.HighWatermark);
    }

    /// <summary>The old cluster may have deleted objects since the plan was made, and a listing may not show that yet.</summary>
    private IReadOnlyList<RemoteRange> FindRemaining(Partition partition, RestoredPartition plan, CancellationToken cancellation)
    {
        IReadOnlyList<RemoteRange> planned = plan.Chosen();
        HashSet<RemoteRange> there =
        [
            .. planned.Union(List(partition, cancellation).Where(range => range.Next > plan.Begin && range.Next <= plan.End))
                .Where(range => store.Exists(StoreKeys.Range(partition.Id, range), cancellation)),
        ];
        return planned.All(there.Contains) ? planned : RemoteRanges.Choose(there);
    }

    private void AppendRange(
        Partition partition, IReadOnlyList<RemoteRange> ranges, RemoteRange planned, KafkaOffset end, CancellationToken cancellation)
    {
        (RemoteRange Range, byte[] Content)? there = Read(partition, planned, end, cancellation);
        KafkaOffset begin = there?.Range.First ?? planned.Next;
        if (begin > end)
        {
            string missing = StoreKeys.Range(partition.Id, planned);
            logger.Warning("{0} lacks the records {1} to {2}: {3} is not in the object store", partition.Name, end, begin, missing);
            end = AppendGap(partition, ranges, end, begin, cancellation);
        }

        if (there is not { } found) return;
        try
        {
            ReadOnlyMemory<byte> batches = RangeObject.Open(found.Content, partition.Id, found.Range).Batches;
            KafkaOffset reached = AppendAll(partition, batches[..LengthUpTo(planned.Next, batches.Span)], end, cancellation);
            // The rest is a part of a batch without records that continues after this range.
            if (reached == end) AppendHole(partition, end, planned.Next, cancellation);
            status?.Restored(found.Content.Length);
        }
        catch (InvalidDataException damage)
        {
            string key = StoreKeys.Range(partition.Id, found.Range);
            throw new InvalidDataException(
                $"{partition.Name} cannot be restored, because {key} in {store.Name} cannot be used: {damage.Message}. Put an intact copy "
                + "in its place; or delete it, and the partition is restored without these records.");
        }
    }

    /// <summary>
    /// Reads the object of a planned range, or another one with the same records or at least the later ones. The old cluster may have run
    /// on after the plan was made. It deletes an object whose upload was not confirmed, or whose leader was replaced, once another object
    /// has the same records.
    /// </summary>
    private (RemoteRange Range, byte[] Content)? Read(
        Partition partition, RemoteRange planned, KafkaOffset from, CancellationToken cancellation)
    {
        if (store.Read(StoreKeys.Range(partition.Id, planned), cancellation) is { } content) return (planned, content);
        IEnumerable<RemoteRange> others = List(partition, cancellation)
            .Where(other => other.First < planned.Next && other.Next > from && other.Epoch.Value >= planned.Epoch.Value)
            .OrderBy(other => other.First.Value);
        foreach (RemoteRange other in others)
            if (store.Read(StoreKeys.Range(partition.Id, other), cancellation) is { } same) return (other, same);
        return null;
    }

    private List<RemoteRange> List(Partition partition, CancellationToken cancellation) =>
        [.. StoreKeys.RangesAmong(store.List(StoreKeys.Partition(partition.Id), cancellation), partition.Id)];

    /// <summary>The size of all batches that end at or before an offset.</summary>
    private static int LengthUpTo(KafkaOffset offset, ReadOnlySpan<byte> batches)
    {
        int length = 0;
        while (length < batches.Length)
        {
            RecordBatchView batch = new(batches[length..]);
            if (batch.NextOffset > offset) break;
            length += (int)batch.Size;
        }

        return length;
    }

    /// <summary>
    /// Fills a gap of missing records. The gap may also lack the markers of transactions that began earlier. So these transactions end
    /// here, as far as there are offsets. Otherwise the next marker of the same producer would decide them, too.
    /// </summary>
    private KafkaOffset AppendGap(
        Partition partition, IReadOnlyList<RemoteRange> ranges, KafkaOffset from, KafkaOffset to, CancellationToken cancellation)
    {
        AwaitCommit(partition, from, cancellation);
        foreach (byte[] marker in EndTransactions(partition, ranges, cancellation).Take((int)Math.Min(to - from, int.MaxValue)))
        {
            RecordBatchStamp.Place(marker, from, LastEpoch(partition));
            from = AppendAll(partition, marker, from, cancellation);
        }

        return AppendHole(partition, from, to, cancellation);
    }

    /// <summary>Appends batches without records for offsets whose records are missing.</summary>
    private KafkaOffset AppendHole(Partition partition, KafkaOffset from, KafkaOffset to, CancellationToken cancellation)
    {
        LeaderEpoch epoch = LastEpoch(partition);
        while (from < to)
        {
            KafkaOffset next = to - from > int.MaxValue ? from + int.MaxValue : to;
            byte[] hole = new byte[EmptyBatch.Bytes];
            EmptyBatch.WriteHole(hole, from, new KafkaOffset(next.Value - 1), epoch);
            from = AppendAll(partition, hole, from, cancellation);
        }

        return to;
    }

    /// <summary>Appends the batches after an offset, and waits until they are committed.</summary>
    private KafkaOffset AppendAll(Partition partition, ReadOnlyMemory<byte> batches, KafkaOffset end, CancellationToken cancellation)
    {
        int begin = 0;
        for (int at = 0; at < batches.Length;)
        {
            RecordBatchView batch = new(batches.Span[at..]);
            int next = at + (int)batch.Size;
            if (batch.NextOffset <= end) begin = next; // Already appended.
            else if (next - begin >= ChunkBytes || next == batches.Length)
            {
                BufferSlice chunk = node.Buffers.Copy(batches.Span[begin..next]);
                end = replicas.RestoreBatches(partition, chunk, cancellation)
                    ?? throw new OperationInterruptedException($"{partition.Name} has another leader, which continues the restore");
                begin = next;
            }

            at = next;
        }

        AwaitCommit(partition, end, cancellation);
        return end;
    }

    private void AwaitCommit(Partition partition, KafkaOffset end, CancellationToken cancellation)
    {
        if (!replicas.Await(partition, published => published.HighWatermark >= end, CommitTimeout, cancellation))
            throw new OperationInterruptedException($"{partition.Name} could not commit restored records, retrying later");
    }

    private static LeaderEpoch LastEpoch(Partition partition) =>
        partition.Published.Epochs.Starts is [.., var last] ? last.Epoch : LeaderEpoch.BeforeFirst;

    /// <summary>
    /// Markers for the open transactions of the restored records, since their coordinator's log is lost. Only ended transactions were
    /// copied, and the object with the records says which were aborted.
    /// </summary>
    private IEnumerable<byte[]> EndTransactions(
        Partition partition, IReadOnlyList<RemoteRange> ranges, CancellationToken cancellation)
    {
        TransactionIndex transactions = partition.Published.Transactions;
        RemoteRange range = default;
        IReadOnlyList<StoredAbort>? aborts = null;
        foreach ((long producerId, short epoch) in transactions.Open.OrderBy(open => transactions.OpenSince(open.ProducerId).Value))
        {
            KafkaOffset first = transactions.OpenSince(producerId);
            if (range.Next <= first)
            {
                range = ranges.First(one => one.Next > first);
                aborts = Read(partition, range, first, cancellation) is var (found, content) && found.First <= first
                    ? RangeObject.Open(content, partition.Id, found).Aborts : null;
            }

            bool isCommit = aborts is not null
                && !aborts.Any(abort => abort.ProducerId == producerId && abort.First <= first && abort.Last >= first);
            yield return TransactionMarkers.Build(producerId, epoch, isCommit, FirstCoordinatorEpoch, node.NowMs);
        }
    }
}

/// <summary>The work must wait, or another node does it. This is no error.</summary>
internal sealed class OperationInterruptedException(string message) : Exception(message);
