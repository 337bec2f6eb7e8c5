using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>
/// Decides on the leader whether each record is the next version of its key. The index knows the committed versions, and this class those
/// that the leader has proposed since. Followers never judge.
/// </summary>
internal sealed class KeyVersions(GroupContext group, StateMachine machine)
{
    private const int ProposedBytes = 256; // A proposed key: its places in the collections here, and its future place in the index.
    private const int RecordBytes = 16; // A further record of a key in the index.
    private const int KnownKeysPercent = 90;
    private const int SpareSlots = 256;

    private readonly Dictionary<KeyId, Proposed> _newest = [];
    private readonly Dictionary<KeyId, Proposed> _ofBatch = [];
    private readonly HashSet<KeyId> _counted = []; // The keys of the batch, also those without a version.
    private readonly List<(KafkaOffset Batch, long Bytes)> _reserved = [];
    private Queue<(KeyId Key, Proposed Record)> _proposed = new();
    private (Term Term, KafkaOffset From) _known; // This leadership has judged all records from this offset on.

    private KeyMemory Memory => group.Node.KeyMemory;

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
        BatchRefusal? refusal = Judge(batch, request, next);
        if (refusal is null && !group.Has(ReplicaFault.IgnoreProposedVersions))
        {
            foreach ((KeyId key, Proposed record) in _ofBatch) _proposed.Enqueue((key, _newest[key] = record));
        }

        _ofBatch.Clear();
        _counted.Clear();
        Trim();
        return refusal;
    }

    /// <summary>Gives back the memory of proposals that have reached the index, or that belong to a former leadership.</summary>
    public void Release()
    {
        if (_reserved.Count == 0) return;
        if (_known.Term == group.Core.Term) ForgetIndexed(machine.Keys!.End);
        else if (!group.Has(ReplicaFault.KeepProposedVersions)) RollBack(KafkaOffset.Zero);
    }

    /// <summary>Forgets the batches from an offset on, which the Raft core has not taken.</summary>
    public void RollBack(KafkaOffset from)
    {
        _proposed = new(_proposed.Where(one => one.Record.Offset < from));
        _newest.Clear();
        foreach ((KeyId key, Proposed record) in _proposed) _newest[key] = record;
        while (_reserved is [.., var last] && last.Batch >= from) Unreserve(_reserved.Count - 1, 1);
    }

    private BatchRefusal? Judge(in RecordBatchView batch, BatchAppend request, KafkaOffset next)
    {
        (int number, long bytes) = (0, 0);
        foreach (RecordView record in batch.BoundedRecords())
        {
            long version = VersionHeader.Read(record);
            if (Flaw(record, version, request.Acks) is { } flaw) return BatchRefusal.Of(number, flaw);
            KeyId key = machine.Keys!.IdOf(record.Key);
            long? current = VersionOf(key);
            bytes += _counted.Add(key) ? ProposedBytes + GrowthOf(key) : RecordBytes;
            bool needsMemory = !(record.IsValueNull && current > 0);
            string? obstacle = needsMemory ? Shortage(bytes, isNewKey: current is null) : null;
            obstacle ??= Conflict(version, current ?? 0, request.MayRead);
            if (obstacle is not null) return BatchRefusal.Of(number, obstacle, KafkaError.PolicyViolation);
            if (version != VersionHeader.Missing) _ofBatch[key] = new Proposed(next + number, record.IsValueNull ? 0 : version);
            number++;
        }

        _reserved.Add((next, bytes));
        Memory.Versions.Reserve(bytes);
        return null;
    }

    /// <summary>A key's array grows by half in one step. A key that is proposed already has reserved that.</summary>
    private long GrowthOf(KeyId key) => _newest.ContainsKey(key) ? 0 : (machine.Keys!.EntryOf(key)?.ArrayBytes ?? 0) / 2;

    private void Unreserve(int first, int count)
    {
        for (int i = first; i < first + count; i++) Memory.Versions.Reserve(-_reserved[i].Bytes);
        _reserved.RemoveRange(first, count);
        Trim();
    }

    /// <summary>No account counts the collections of an idle partition, so they must be small.</summary>
    private void Trim()
    {
        if (_reserved.Count > 0 || _proposed.Count > 0 || Math.Max(_counted.Capacity, _proposed.Capacity) <= 2 * SpareSlots) return;
        _counted.TrimExcess(SpareSlots);
        _ofBatch.TrimExcess(SpareSlots);
        _proposed.TrimExcess(SpareSlots);
        _newest.TrimExcess(SpareSlots);
    }

    private void ForgetIndexed(KafkaOffset end)
    {
        while (_proposed.TryPeek(out (KeyId Key, Proposed Record) oldest) && oldest.Record.Offset < end)
        {
            _proposed.Dequeue();
            if (_newest.GetValueOrDefault(oldest.Key) == oldest.Record) _newest.Remove(oldest.Key);
        }

        if (end > _known.From) _known.From = end;
        int indexed = 0;
        while (indexed < _reserved.Count && _reserved[indexed].Batch < end) indexed++;
        Unreserve(0, indexed);
    }

    private string? Flaw(in RecordView record, long version, RequiredAcks acks)
    {
        const string Header = $"the header {VersionHeader.Name}";
        if (record.IsKeyNull) return "a topic with key.index=versions needs a key";
        int home = Partitioner.PartitionOf(record.Key, group.Config.VersionedPartitions);
        if (home != group.Name.Partition) return $"its key belongs in partition {home}. With librdkafka, set partitioner=murmur2_random";
        if (version == VersionHeader.Invalid) return $"{Header} must appear once, with a decimal number from 1 as text";
        if (version != VersionHeader.Missing) return acks == RequiredAcks.All ? null : $"{Header} needs acks=all";
        if (VersionHeader.IsMisspelt(record)) return $"a header looks like {VersionHeader.Name}, but must be spelt exactly so";
        if (record.IsValueNull) return $"a tombstone needs {Header}";
        return group.Config.IsCompacted ? $"a compacted topic with key.index=versions needs {Header}" : null;
    }

    /// <summary>Null for a key without records.</summary>
    private long? VersionOf(KeyId key) => _ofBatch.TryGetValue(key, out Proposed proposed) || _newest.TryGetValue(key, out proposed)
        ? proposed.Version
        : machine.Keys!.EntryOf(key)?.VersionFrom(machine.LogStartOffset.Value);

    private string? Shortage(long bytes, bool isNewKey)
    {
        int percent = isNewKey ? MemoryAccount.NewPercent : KnownKeysPercent;
        if (Memory.Versions.Admits(group.Name.Topic, bytes, percent)) return null;
        string advice = Memory.Versions.Admits(group.Name.Topic, ProposedBytes, percent) ? ". A smaller batch may fit" : "";
        return $"{(isNewKey ? "its key is new, and " : "")}{Memory.Shortage}. With this batch, they would pass {percent} %{advice}";
    }

    private static string? Conflict(long version, long current, bool mayRead) => version == VersionHeader.Missing || version == current + 1
        ? null
        : $"version {version} is not the next version of its key{(mayRead ? $", which is at version {current}" : "")}";

    private readonly record struct Proposed(KafkaOffset Offset, long Version);
}
