using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>Reads from a replica as consumers do, and compares the result with the committed records.</summary>
internal static class LogReaders
{
    /// <summary>Starts a linearizable read at this replica, leader or not.</summary>
    public static void Read(this ReplicaHost host)
    {
        if (!host.HasEnded) host.Reads.Add(new Reader(host, host.Check.ReadBegins()));
    }

    /// <summary>Reads without a confirmation, if this replica shows itself as the leader.</summary>
    public static void ReadAsLeader(this ReplicaHost host)
    {
        if (host.Sim.Leases.IsVoid(host.Node)) return;
        if (!host.IsLeading || !(host.Replica.Lease.IsValid || host.Sim.Plant.Shell == ShellFault.EndlessLease)) return;
        bool isShort = host.Core.AppliedIndex < host.Core.CommitIndex;
        host.Check.ShowsAsCurrent(host.Node.Id, host.View.LogStartOffset, host.View.HighWatermark, isShort);
    }

    public static void ReadEverything(this ReplicaHost host)
    {
        for (KafkaOffset from = host.Log.LogStartOffset; from < host.AppliedNext;)
        {
            if (host.ReadFrom(from, 64 << 10) is not { } next) return;
            from = next;
        }
    }

    /// <summary>Every reader must find the last value of each key, also in a compacted log.</summary>
    public static void CheckValues(this ReplicaHost host)
    {
        if (host.Group.SharedKeys == 0) return;
        KafkaOffset start = host.Log.LogStartOffset;
        host.Check.Records.ShowsValues(host.Node.Id, start.Value, host.Log.NextOffset.Value, host.Sim.Parameters.Keys, host.ReadAll(start));
        if (!host.Sim.Parameters.HasTransactions || host.IsAhead) return;
        PartitionView view = host.Replica.View;
        host.Check.Records.ShowsStable(host.Node.Id, view.LogStartOffset, view.LastStableOffset, view.HighWatermark);
        host.Check.Records.ShowsValues(
            host.Node.Id, start.Value, view.LastStableOffset.Value, host.Sim.Parameters.Keys, host.ReadCommitted(view));
    }

    /// <summary>Readers with read_committed must skip aborted records. A compacted log has none.</summary>
    public static void CheckAborted(this ReplicaHost host)
    {
        if (host.Group.MayBeCompacted) return;
        host.Check.Records.ShowsAborted(
            host.Node.Id, host.Log.LogStartOffset.Value, host.AppliedNext.Value, host.Replica.View.Transactions.IsAborted);
    }

    private static void ReadEnded(this ReplicaHost host, long mustReach)
    {
        if (host.HasEnded) return;
        host.Observe();
        host.Check.ReadEnds(host.Node.Id, mustReach, host.Replica.View.HighWatermark);
        host.ReadBack();
    }

    /// <summary>Fetches records after a confirmed read, and compares them.</summary>
    private static void ReadBack(this ReplicaHost host)
    {
        if (host.AppliedNext <= host.Log.LogStartOffset) return;
        host.ReadFrom(new KafkaOffset(host.Sim.Random.Between(host.Log.LogStartOffset.Value, host.AppliedNext.Value - 1)), 4096);
    }

    /// <summary>
    /// Compares the log's records from an offset on with the committed ones. Reports damage to the replica, as the broker does.
    /// </summary>
    /// <returns>The offset after the records; null when they are damaged.</returns>
    private static KafkaOffset? ReadFrom(this ReplicaHost host, KafkaOffset from, int maxBytes)
    {
        BufferSlice bytes = BufferSlice.Empty;
        try
        {
            bytes = host.Log.ReadBatches(from, host.AppliedNext, maxBytes);
            if (host.VerifyBatches(bytes.Span, from) is { } next) return next;
            throw new StorageException($"the log of group {host.Check.Name} is damaged at offset {from}") { IsDamage = true };
        }
        catch (StorageException damage) when (damage.IsDamage && host.Node.Disk.IsSuspect)
        {
            host.Node.Plan(0, () => host.Suspect(damage.Message));
            return null;
        }
        finally
        {
            bytes.Release();
        }
    }

    /// <summary>The offset after the last batch; null when one is damaged.</summary>
    private static KafkaOffset? VerifyBatches(this ReplicaHost host, ReadOnlySpan<byte> bytes, KafkaOffset from)
    {
        if (bytes.Length < Batches.HeaderBytes || Batches.BaseOffset(bytes) > from.Value || new RecordBatchView(bytes).NextOffset <= from)
            return null;
        KafkaOffset next = from;
        for (; bytes.Length > 0; bytes = bytes[Batches.Size(bytes)..])
        {
            if (bytes.Length < Batches.HeaderBytes || !new RecordBatchView(bytes).IsIntact) return null;
            next = new RecordBatchView(bytes).NextOffset;
            if (host.Check.Records.IsCommitted(bytes[..Batches.Size(bytes)])) continue;

            // The checksum does not cover the base offset. On a disk with flipped bits, a reader must compare it with the next one.
            if (host.Node.Disk.IsSuspect) return null;
            throw new SimulationFailure(
                $"group {host.Check.Name}: node {host.Node.Id} reads something at offset {from} that was never committed");
        }

        return next;
    }

    /// <summary>Aborted records may or may not be there. The compacted part has none, and one record of each key.</summary>
    private static Dictionary<int, long> ReadAll(this ReplicaHost host, KafkaOffset start)
    {
        Dictionary<int, long> last = [];
        KafkaOffset cleanedTo = host.Log.Cleaning.CleanedTo;
        List<(long Id, long Offset)> records = [];
        for (KafkaOffset from = start; from < host.Log.NextOffset;)
        {
            BufferSlice bytes = host.Log.ReadBatches(from, host.Log.NextOffset, 64 << 10);
            ReadOnlySpan<byte> rest = bytes.Span;
            if (rest.IsEmpty) break;
            for (; rest.Length > 0; rest = rest[Batches.Size(rest)..])
            {
                from = new RecordBatchView(rest).NextOffset;
                if (Batches.IsControl(rest)) continue;
                host.Check.Records.Read(rest, records);
                foreach ((long id, long offset) in records)
                {
                    if (offset < start.Value || host.Check.Records.WithOwnKey.Contains(id)) continue;
                    int key = Batches.KeyOf(id, host.Sim.Parameters.Keys);
                    bool isAborted = host.Check.Records.IsAborted(offset);
                    if (offset < cleanedTo.Value && (isAborted || last.ContainsKey(key)))
                    {
                        string what = isAborted ? "an aborted record" : $"a second record of key {key}";
                        throw new SimulationFailure(
                            $"group {host.Check.Name}: node {host.Node.Id} has compacted up to {cleanedTo}, "
                            + $"and still has {what} at {offset}");
                    }

                    if (!isAborted) last[key] = id;
                }
            }

            bytes.Release();
        }

        return last;
    }

    /// <summary>Reads like a Kafka consumer with read_committed, one response after the other.</summary>
    private static Dictionary<int, long> ReadCommitted(this ReplicaHost host, PartitionView view)
    {
        Dictionary<int, long> last = [];
        KafkaOffset start = view.Log.LogStartOffset; // Earlier records are in the object store.
        KafkaOffset from = start;
        while (from < view.LastStableOffset)
        {
            using FileRecords? records = view.Log.Read(from, view.LastStableOffset, maxBytes: 4 << 10, atLeastOneBatch: true);
            if (records is null)
                throw new SimulationFailure($"group {host.Check.Name}: a consumer at node {host.Node.Id} gets stuck at {from}");
            byte[] bytes = new byte[records.Length];
            records.CopyTo(bytes);
            KafkaOffset end = records.FindEnd();
            Queue<AbortedTransaction> aborted = new(view.Transactions.AbortedBetween(from, end).OrderBy(one => one.FirstOffset.Value));
            HashSet<long> skipped = [];
            for (ReadOnlySpan<byte> rest = bytes; rest.Length > 0; rest = rest[Batches.Size(rest)..])
            {
                RecordBatchView batch = new(rest);
                while (aborted.TryPeek(out AbortedTransaction next) && next.FirstOffset <= batch.LastOffset)
                    skipped.Add(aborted.Dequeue().ProducerId);
                if (Batches.IsControl(rest)) skipped.Remove(batch.ProducerId);
                else if (!batch.IsTransactional || !skipped.Contains(batch.ProducerId)) host.Note(rest, start, last);
                from = batch.NextOffset;
            }
        }

        return last;
    }

    private static void Note(this ReplicaHost host, ReadOnlySpan<byte> batch, KafkaOffset start, Dictionary<int, long> last)
    {
        List<(long Id, long Offset)> records = [];
        host.Check.Records.Read(batch, records);
        foreach ((long id, long offset) in records)
            if (offset >= start.Value) last[Batches.KeyOf(id, host.Sim.Parameters.Keys)] = id;
    }

    /// <summary>A linearizable read that must reach an offset.</summary>
    private sealed class Reader(ReplicaHost host, long mustReach) : IReadSink
    {
        public void Confirmed(bool isCurrent)
        {
            if (isCurrent) host.ReadEnded(mustReach);
        }
    }
}
