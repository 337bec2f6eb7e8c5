using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Turns a node's replicas into partitions that this node leads alone. This happens at the first start after the takeover, before the node
/// talks to others. An interrupted start is repeated, as long as <see cref="NodeIdentity.IsTakingOver"/> is true.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TakeOver
{
    /// <summary>
    /// Each partition skips at least so many offsets. The old cluster may have given them to records that are lost. Consumers
    /// that had read those records continue after them, and miss no new record.
    /// </summary>
    public const int OffsetsLeftOut = RecoveryGaps.Offsets;

    /// <summary>The old cluster may have had elections unknown here, and clients ignore a leader with a lower epoch.</summary>
    public const int EpochsLeftOut = RecoveryGaps.Epochs;

    /// <summary>False without metadata: the partitions would belong to no topic, and be deleted.</summary>
    public static bool IsPossible(NodeStorage storage) =>
        storage.Recovered.TryGetValue(PartitionId.Metadata, out RecoveredGroup? found)
        && (found.Entries.Count > 0 || found.Checkpoint is { Index.Value: > 0 });

    /// <summary>
    /// Returns checkpoints for partitions that were being filled when the cluster was lost. Their logs hold committed batches without
    /// entries. The checkpoints cover these batches, so that later members get them, too. Write them before the entries, and open
    /// the storage again in between. No checkpoint is returned a second time.
    /// </summary>
    public static IReadOnlyList<(PartitionId Group, Checkpoint Checkpoint)> Checkpoints(
        NodeStorage storage, Func<PartitionId, bool> isPartition)
    {
        List<(PartitionId, Checkpoint)> filled = [];
        foreach ((PartitionId partitionId, RecoveredGroup found) in storage.Recovered)
            if (isPartition(partitionId) && found.Checkpoint is { } checkpoint && checkpoint.LogEndOffset > checkpoint.NextOffset)
                filled.Add((partitionId, Covering(found, checkpoint)));
        return filled;
    }

    /// <summary>The replicas differ in age, so a marker may be missing in one. The coordinator may know that marker.</summary>
    public static IReadOnlyList<CopiedTransaction> FindOpenTransactions(NodeStorage storage, Func<PartitionId, bool> isPartition)
    {
        List<CopiedTransaction> open = [];
        foreach ((PartitionId partitionId, RecoveredGroup found) in storage.Recovered)
        {
            if (!isPartition(partitionId)) continue;
            ProducerStates producers = new(int.MaxValue);
            ReplicaState.Read(found.Checkpoint?.State ?? default, producers);
            CopiedLog.ForEachNewBatch(storage, partitionId, found, (in RecordBatchView batch) =>
            {
                ProducerBatch producer = ProducerBatch.Of(batch, nowMs: 0);
                if (producer.IsIdempotent) producers.Apply(producer, batch.BaseOffset, batch.NextOffset);
            });
            open.AddRange(producers.Transactions.Open.Select(txn =>
                new CopiedTransaction(partitionId, txn.ProducerId, txn.Epoch, producers.LastMarkerMs(txn.ProducerId))));
        }

        return open;
    }

    /// <summary>
    /// Returns the entries that complete each partition's log: this node is its only member, and open transactions end. After they are
    /// written, the storage's recovered state is out of date.
    /// </summary>
    public static IReadOnlyList<WalWrite> Writes(
        NodeStorage storage, Func<PartitionId, bool> isPartition, CopiedTransactions transactions, long nowMs) =>
        Writes(storage, isPartition, transactions, nowMs, gapsOf: _ => 1);

    /// <summary>False if the node has received nothing of a partition, so that it cannot tell which offsets were in use.</summary>
    internal static bool HasCopy(NodeStorage storage, PartitionId partitionId)
    {
        if (!storage.Recovered.TryGetValue(partitionId, out RecoveredGroup? found)) return false;
        if (found.Entries.Count > 0) return true;
        return found.Checkpoint is { } checkpoint && (checkpoint.Index.Value > 0 || checkpoint.LogEndOffset.Value > 0);
    }

    /// <summary>The checkpoint of a log without records.</summary>
    /// <param name="wasRestored">True keeps the log from waiting for the records of a restore that has ended long ago.</param>
    internal static Checkpoint EmptyLog(NodeId self, KafkaOffset start, Term term, bool wasRestored)
    {
        RemoteLogChange restore = new() { ExpectedEnd = KafkaOffset.Zero, End = KafkaOffset.Zero, CompletesRestore = wasRestored };
        StateParts parts = StateParts.Empty with { Remote = RemoteLog.Empty.With(restore) };
        byte[] state = ReplicaState.Write(new Membership([self]), EpochHistory.Empty, new ProducerStates(1), parts);
        return new Checkpoint(LogIndex.Zero.Next, term, start, start, new HardState(term, NodeId.None), state);
    }

    /// <param name="gapsOf">How many times a partition skips <see cref="OffsetsLeftOut"/> and <see cref="EpochsLeftOut"/>.</param>
    internal static IReadOnlyList<WalWrite> Writes(
        NodeStorage storage, Func<PartitionId, bool> isPartition, CopiedTransactions transactions, long nowMs,
        Func<PartitionId, int> gapsOf)
    {
        Membership alone = new([storage.Identity.NodeId]);
        ILookup<PartitionId, CopiedTransaction> open = transactions.Open.ToLookup(txn => txn.Partition);
        List<WalWrite> writes = [];
        foreach ((PartitionId partitionId, RecoveredGroup found) in storage.Recovered)
        {
            if (!isPartition(partitionId) || IsWritten(storage, partitionId, found, alone)) continue;
            int gaps = gapsOf(partitionId);
            Term term = NextTerm(found, gaps);
            EntryWriter entries = new(found, term);
            entries.Add(EntryKind.Membership, alone.ToBytes());
            if (partitionId != PartitionId.Metadata) // Metadata records are counted, and no consumer continues in them.
            {
                entries.AddHole((long)gaps * OffsetsLeftOut);
                foreach (CopiedTransaction txn in open[partitionId])
                    entries.AddBatch(TransactionMarkers.Build(txn.ProducerId, txn.Epoch, txn.IsCommitted, coordinatorEpoch: 0, nowMs));
            }

            // All transactions have ended, so the transaction log can start empty. A producer with an unknown transactional id gets a new
            // producer id, which no partition has seen. An old replica could give it an epoch below the one that the partitions know.
            if (transactions.Logs.Contains(partitionId)) entries.AddLogStart();
            writes.Add(new WalWrite
            {
                Group = partitionId,
                HardState = new HardState(term, NodeId.None),
                Entries = entries.Entries,
            });
        }

        return writes;
    }

    private static Checkpoint Covering(RecoveredGroup found, Checkpoint checkpoint)
    {
        // Entries may have caught up with the batches that came ahead of them. Then later entries count, too.
        (Membership? _, EpochHistory epochs) = ReplicaState.Read(checkpoint.State, new ProducerStates(1));
        foreach (LogEntry entry in found.Entries)
        {
            if (entry.Kind != EntryKind.Batch || entry.NextOffset != checkpoint.LogEndOffset) continue;
            if (entry.Term.ToLeaderEpoch() != epochs.Starts[^1].Epoch) break; // An entry of another leader that was never committed.
            return checkpoint with { Index = entry.Index, Term = entry.Term, NextOffset = entry.NextOffset, HardState = found.HardState };
        }

        Term term = NextTerm(found);
        return checkpoint with
        {
            Index = (found.Entries.Count > 0 ? found.Entries[^1].Index : checkpoint.Index).Next,
            Term = term,
            NextOffset = checkpoint.LogEndOffset,
            HardState = new HardState(term, NodeId.None),
        };
    }

    /// <summary>
    /// True if an interrupted start has written the entries. Only a take-over begins a term with a change of members; a leader begins with
    /// a no-op. The members alone do not tell, because an old backup of a single broker needs the gaps, too.
    /// </summary>
    private static bool IsWritten(NodeStorage storage, PartitionId partitionId, RecoveredGroup found, Membership alone)
    {
        if (found.Checkpoint?.Term == found.HardState.Term) return false;
        foreach (LogEntry entry in found.Entries.Where(entry => entry.Term == found.HardState.Term))
        {
            if (entry.Kind != EntryKind.Membership) break;
            BufferSlice payload = storage.Wal.Read(partitionId, entry.Index);
            Membership members = Membership.Read(payload.Span);
            payload.Release();
            return members == alone;
        }

        return false;
    }

    private static Term NextTerm(RecoveredGroup found, int gaps = 1)
    {
        Term last = found.Entries.Count > 0 ? found.Entries[^1].Term : found.Checkpoint?.Term ?? Term.Zero;
        long highest = Math.Max(last.Value, found.HardState.Term.Value);
        return new Term(highest + (gaps * EpochsLeftOut) + 1);
    }

    private sealed class EntryWriter(RecoveredGroup found, Term term)
    {
        private readonly BufferPool _pool = new(keepBytes: 0);
        private LogIndex _last = found.Entries.Count > 0 ? found.Entries[^1].Index : found.Checkpoint?.Index ?? LogIndex.Zero;
        private KafkaOffset _next =
            found.Entries.Count > 0 ? found.Entries[^1].NextOffset : found.Checkpoint?.NextOffset ?? KafkaOffset.Zero;

        public List<LogEntry> Entries { get; } = [];

        public void Add(EntryKind kind, ReadOnlySpan<byte> payload)
        {
            _last = _last.Next;
            Entries.Add(new LogEntry(_last, term, kind, _next, _pool.Copy(payload)));
        }

        public void AddBatch(byte[] batch)
        {
            RecordBatchStamp.Place(batch, _next, term.ToLeaderEpoch());
            _next = new RecordBatchView(batch).NextOffset;
            Add(EntryKind.Batch, batch);
        }

        public void AddHole(long offsets)
        {
            foreach (byte[] hole in RecoveryEnd.Holes(_next, _next + offsets, term.ToLeaderEpoch())) AddBatch(hole);
        }

        /// <summary>Advances the start of the log to its present end.</summary>
        public void AddLogStart() => Add(EntryKind.LogStart, LogStartEntry.ToBytes(_next));
    }
}
