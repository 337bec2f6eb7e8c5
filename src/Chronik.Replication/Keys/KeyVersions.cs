using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>
/// Decides on the leader whether each record is the next version of its key. The index knows the committed versions, and this class those
/// that the leader has proposed since. Followers never judge.
/// </summary>
internal sealed class KeyVersions(GroupContext group, StateMachine machine, LeaderLease lease)
{
    private readonly Dictionary<KeyId, Proposed> _newest = [];
    private readonly Dictionary<KeyId, Proposed> _ofBatch = [];
    private Queue<(KeyId Key, Proposed Record)> _proposed = new();
    private (Term Term, KafkaOffset From) _known; // This leadership has judged all records from this offset on.

    /// <summary>Why no version can be judged at the moment; null if they can.</summary>
    /// <param name="next">The offset of the next batch.</param>
    public string? Delay(KafkaOffset next)
    {
        if (_known.Term != group.Core.Term)
        {
            if (!group.Has(ReplicaFault.KeepProposedVersions)) RollBack(KafkaOffset.Zero);
            _known = (group.Core.Term, next);
        }

        KeyIndex index = machine.Keys!;
        ForgetIndexed(index.End);
        bool isBehind = index.End < _known.From && !group.Has(ReplicaFault.JudgeBeforeIndexed);
        return index.Problem ?? (isBehind ? $"the key index is being built: it is at offset {index.End} of {next}" : null);
    }

    /// <summary>Notes the versions of a batch that gets the offset <paramref name="next"/>, unless it is refused.</summary>
    public BatchRefusal? Take(BatchAppend request, KafkaOffset next)
    {
        RecordBatchView batch = new(request.Batch.Span);
        if (batch.IsControl) return null;
        if (batch.IsTransactional) return new(KafkaError.InvalidRecord, "a topic with key.index=versions takes no transactions");
        _ofBatch.Clear();
        int number = 0;
        foreach (RecordView record in batch.Records())
        {
            long version = VersionHeader.Read(record);
            if (Flaw(record, version, request.Acks) is { } flaw) return BatchRefusal.Of(number, flaw);
            KeyId key = machine.Keys!.IdOf(record.Key);
            if (group.Node.KeyMemory.IsNearlyFull && !record.IsValueNull) return RefuseIfCertain(number, group.Node.KeyMemory.Shortage);
            if (Conflict(key, version, request.MayRead) is { } conflict) return RefuseIfCertain(number, conflict);
            if (version != VersionHeader.Missing) _ofBatch[key] = new Proposed(next + number, record.IsValueNull ? 0 : version);
            number++;
        }

        if (group.Has(ReplicaFault.IgnoreProposedVersions)) return null;
        foreach ((KeyId key, Proposed record) in _ofBatch) _proposed.Enqueue((key, _newest[key] = record));
        return null;
    }

    /// <summary>Forgets the batches from an offset on, which the Raft core has not taken.</summary>
    public void RollBack(KafkaOffset from)
    {
        _proposed = new(_proposed.Where(one => one.Record.Offset < from));
        _newest.Clear();
        foreach ((KeyId key, Proposed record) in _proposed) _newest[key] = record;
    }

    private void ForgetIndexed(KafkaOffset end)
    {
        while (_proposed.TryPeek(out (KeyId Key, Proposed Record) oldest) && oldest.Record.Offset < end)
        {
            _proposed.Dequeue();
            if (_newest.GetValueOrDefault(oldest.Key) == oldest.Record) _newest.Remove(oldest.Key);
        }

        if (end > _known.From) _known.From = end;
    }

    private string? Flaw(in RecordView record, long version, RequiredAcks acks)
    {
        const string Header = $"the header {VersionHeader.Name}";
        if (record.IsKeyNull) return "a topic with key.index=versions needs a key";
        int home = Partitioner.PartitionOf(record.Key, group.Config.VersionedPartitions);
        if (home != group.Name.Partition) return $"its key belongs in partition {home}. With librdkafka, set partitioner=murmur2_random";
        if (version == VersionHeader.Invalid) return $"{Header} must appear once, with a decimal number from 1 as text";
        if (version != VersionHeader.Missing) return acks == RequiredAcks.All ? null : $"{Header} needs acks=all";
        if (record.IsValueNull) return $"a tombstone needs {Header}";
        return group.Config.IsCompacted ? $"a compacted topic with key.index=versions needs {Header}" : null;
    }

    private string? Conflict(KeyId key, long version, bool mayRead)
    {
        bool isProposed = _ofBatch.TryGetValue(key, out Proposed proposed) || _newest.TryGetValue(key, out proposed);
        KeyEntry? entry = isProposed ? null : machine.Keys!.EntryOf(key);
        if (!isProposed && entry is null && group.Node.KeyMemory.IsShort) return $"its key is new, and {group.Node.KeyMemory.Shortage}";
        if (version == VersionHeader.Missing) return null;
        long current = isProposed ? proposed.Version : entry?.VersionFrom(machine.LogStartOffset.Value) ?? 0;
        if (version == current + 1) return null;
        return $"version {version} is not the next version of its key{(mayRead ? $", which is at version {current}" : "")}";
    }

    /// <summary>Without the lease, another leader may have newer versions, or this very batch.</summary>
    private BatchRefusal RefuseIfCertain(int record, string conflict) => lease.IsValid
        ? BatchRefusal.Of(record, conflict, KafkaError.PolicyViolation)
        : new BatchRefusal(KafkaError.NotEnoughReplicas, "this node may no longer lead the partition");

    private readonly record struct Proposed(KafkaOffset Offset, long Version);
}
