using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Turns a node's replicas into partitions that this node leads alone. This happens at the first start after the takeover, before the node
/// talks to others. An interrupted start is repeated, as long as <see cref="NodeIdentity.IsTakingOver"/> is true.
/// </summary>
internal static class TakeOver
{
    /// <summary>
    /// Each partition skips at least so many offsets. The old cluster may have given them to records that are lost. Consumers
    /// that had read those records continue after them, and miss no new record.
    /// </summary>
    public const int OffsetsLeftOut = RecoveryGaps.Offsets;

    /// <summary>
    /// Each partition skips at least so many epochs. The old cluster may have had elections that this node missed, and clients ignore a
    /// leader with a lower epoch than they have seen.
    /// </summary>
    public const int EpochsLeftOut = RecoveryGaps.Epochs;

    /// <summary>False without metadata: the partitions would belong to no topic, and be deleted.</summary>
    public static bool IsPossible(NodeStorage storage) =>
        storage.Recovered.TryGetValue(PartitionId.Metadata, out RecoveredGroup? recovered)
        && (recovered.Entries.Count > 0 || recovered.Checkpoint is { Index.Value: > 0 });

    /// <summary>
    /// Returns checkpoints for partitions that were receiving a snapshot when the cluster was lost. Their logs hold committed batches that
    /// no Raft entry stands for. The checkpoints cover these batches, so that later members get them, too. Write the checkpoints, reopen
    /// the storage, and only then call <c>Writes</c>. A checkpoint that was written is not returned again.
    /// </summary>
    public static IReadOnlyList<(PartitionId Group, Checkpoint Checkpoint)> Checkpoints(
        NodeStorage storage, Func<PartitionId, bool> isPartition)
    {
        List<(PartitionId, Checkpoint)> filled = [];
        foreach ((PartitionId partitionId, RecoveredGroup recovered) in storage.Recovered)
            if (isPartition(partitionId) && recovered.Checkpoint is { } checkpoint && checkpoint.LogEndOffset > checkpoint.NextOffset)
                filled.Add((partitionId, CoverAllBatches(recovered, checkpoint)));
        return filled;
    }

    /// <summary>
    /// Finds the transactions that have no marker in this node's replicas. Some replicas lag more than others, so such a transaction may
    /// have ended all the same. The coordinator's log may know its outcome.
    /// </summary>
    public static IReadOnlyList<CopiedTransaction> FindOpenTransactions(NodeStorage storage, Func<PartitionId, bool> isPartition)
    {
        List<CopiedTransaction> open = [];
        foreach ((PartitionId partitionId, RecoveredGroup recovered) in storage.Recovered)
        {
            if (!isPartition(partitionId)) continue;
            ProducerStates producers = new(int.MaxValue);
            ReplicaState.Read(recovered.Checkpoint?.State ?? default, producers);
            CopiedLog.ForEachNewBatch(storage, partitionId, recovered, (in RecordBatchView batch) =>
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
        if (!storage.Recovered.TryGetValue(partitionId, out RecoveredGroup? recovered)) return false;
        if (recovered.Entries.Count > 0) return true;
        return recovered.Checkpoint is { } checkpoint && (checkpoint.Index.Value > 0 || checkpoint.LogEndOffset.Value > 0);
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
    /// <param name="lostDeliveries">The result of <see cref="LostDeliveries.Find"/>. Each target gets these batches again.</param>
    internal static IReadOnlyList<WalWrite> Writes(
        NodeStorage storage, Func<PartitionId, bool> isPartition, CopiedTransactions transactions, long nowMs,
        Func<PartitionId, int> gapsOf, ILookup<PartitionId, byte[]>? lostDeliveries = null)
    {
        Membership alone = new([storage.Identity.NodeId]);
        ILookup<PartitionId, CopiedTransaction> open = transactions.Open.ToLookup(txn => txn.Partition);
        List<WalWrite> writes = [];
        foreach ((PartitionId partitionId, RecoveredGroup recovered) in storage.Recovered)
        {
            if (!isPartition(partitionId) || IsWritten(storage, partitionId, recovered, alone)) continue;
            int gaps = gapsOf(partitionId);
            Term term = NextTerm(recovered, gaps);
            EntryWriter entries = new(recovered, term);
            entries.Add(EntryKind.Membership, alone.ToBytes());
            if (partitionId != PartitionId.Metadata) // The metadata skips no offsets: they count its records, and it has no consumers.
            {
                entries.AddHole((long)gaps * OffsetsLeftOut);
                foreach (CopiedTransaction txn in open[partitionId])
                    entries.AddBatch(TransactionMarkers.Build(txn.ProducerId, txn.Epoch, txn.IsCommitted, coordinatorEpoch: 0, nowMs));
                foreach (byte[] batch in lostDeliveries?[partitionId] ?? []) entries.AddBatch(batch);
            }

            // All transactions have ended, so the transaction log can start empty. Each transactional id then gets a new producer id, which
            // no partition has seen. If the outdated log were kept, a producer could get a lower epoch than the partitions know.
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

    /// <summary>Advances a checkpoint to the end of the batches that an unfinished snapshot has brought.</summary>
    private static Checkpoint CoverAllBatches(RecoveredGroup recovered, Checkpoint checkpoint)
    {
        // If an entry ends where the snapshot's batches end, the checkpoint moves to that entry, and later entries stay valid.
        (Membership? _, EpochHistory epochs) = ReplicaState.Read(checkpoint.State, new ProducerStates(1));
        foreach (LogEntry entry in recovered.Entries)
        {
            if (entry.Kind != EntryKind.Batch || entry.NextOffset != checkpoint.LogEndOffset) continue;
            if (entry.Term.ToLeaderEpoch() != epochs.Starts[^1].Epoch) break; // An entry of another leader that was never committed.
            HardState hardState = recovered.HardState;
            return checkpoint with { Index = entry.Index, Term = entry.Term, NextOffset = entry.NextOffset, HardState = hardState };
        }

        // No entry matches, so the checkpoint gets an index after all entries, and replaces them.
        Term term = NextTerm(recovered);
        return checkpoint with
        {
            Index = (recovered.Entries.Count > 0 ? recovered.Entries[^1].Index : checkpoint.Index).Next,
            Term = term,
            NextOffset = checkpoint.LogEndOffset,
            HardState = new HardState(term, NodeId.None),
        };
    }

    /// <summary>
    /// True if an interrupted start has written the take-over's entries: the first entry of the current term makes this node the only
    /// member. An elected leader would begin its term with a no-op. It is not enough that this node is the only member: that also holds for
    /// an old backup of a single broker, which must still skip offsets and epochs.
    /// </summary>
    private static bool IsWritten(NodeStorage storage, PartitionId partitionId, RecoveredGroup recovered, Membership alone)
    {
        if (recovered.Checkpoint?.Term == recovered.HardState.Term) return false;
        foreach (LogEntry entry in recovered.Entries.Where(entry => entry.Term == recovered.HardState.Term))
        {
            if (entry.Kind != EntryKind.Membership) break;
            BufferSlice payload = storage.Wal.Read(partitionId, entry.Index);
            Membership members = Membership.Read(payload.Span);
            payload.Release();
            return members == alone;
        }

        return false;
    }

    private static Term NextTerm(RecoveredGroup recovered, int gaps = 1)
    {
        Term last = recovered.Entries.Count > 0 ? recovered.Entries[^1].Term : recovered.Checkpoint?.Term ?? Term.Zero;
        long highest = Math.Max(last.Value, recovered.HardState.Term.Value);
        return new Term(highest + (gaps * EpochsLeftOut) + 1);
    }

    private sealed class EntryWriter(RecoveredGroup recovered, Term term)
    {
        private readonly BufferPool _pool = new(keepBytes: 0);
        private LogIndex _lastIndex =
            recovered.Entries.Count > 0 ? recovered.Entries[^1].Index : recovered.Checkpoint?.Index ?? LogIndex.Zero;
        private KafkaOffset _nextOffset =
            recovered.Entries.Count > 0 ? recovered.Entries[^1].NextOffset : recovered.Checkpoint?.NextOffset ?? KafkaOffset.Zero;

        public List<LogEntry> Entries { get; } = [];

        public void Add(EntryKind kind, ReadOnlySpan<byte> payload)
        {
            _lastIndex = _lastIndex.Next;
            Entries.Add(new LogEntry(_lastIndex, term, kind, _nextOffset, _pool.Copy(payload)));
        }

        public void AddBatch(byte[] batch)
        {
            RecordBatchStamp.Place(batch, _nextOffset, term.ToLeaderEpoch());
            _nextOffset = new RecordBatchView(batch).NextOffset;
            Add(EntryKind.Batch, batch);
        }

        public void AddHole(long offsets)
        {
            foreach (byte[] hole in EmptyBatch.Holes(_nextOffset, _nextOffset + offsets, term.ToLeaderEpoch())) AddBatch(hole);
        }

        /// <summary>Advances the start of the log to its present end.</summary>
        public void AddLogStart() => Add(EntryKind.LogStart, LogStartEntry.ToBytes(_nextOffset));
    }
}
