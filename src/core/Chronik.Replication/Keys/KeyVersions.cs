using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>
/// Decides on the leader whether each record is the next version of its key. The index knows the committed versions, and this class those
/// that the leader has proposed since. Followers never validate.
/// </summary>
/// <remarks>
/// It also reserves the memory that proposed records will need in the index. The constants in percent say how full that memory may be for a
/// record to be accepted. A mark is a deletion mark.
/// </remarks>
internal sealed class KeyVersions(GroupContext group, StateMachine machine)
{
    private const int ProposedBytes = 256; // A proposed key: its places in the collections here, and its future place in the index.
    private const int RecordBytes = 16; // A further record of a key in the index.
    private const int KnownKeysPercent = 90;
    private const int MarksPercent = 97; // A key's first deletion mark needs memory, and usually frees more.
    private const int IdleCapacity = 256;

    private readonly Dictionary<KeyId, Proposed> _newestProposed = [];
    private readonly Dictionary<KeyId, Proposed> _ofBatch = [];
    private readonly HashSet<KeyId> _batchKeys = []; // The keys of the batch, also those without a version.
    private readonly List<(KafkaOffset Batch, long Bytes)> _reserved = [];
    private Queue<(KeyId Key, Proposed Record)> _proposed = new();
    private (Term Term, KafkaOffset From) _validated; // This leadership has validated all records from this offset on.

    private KeyMemory Memory => group.Node.KeyMemory;

    /// <summary>
    /// Forgets the proposals of earlier terms, and those that the index has. Then returns why appends must be delayed; null if their
    /// versions can be validated now.
    /// </summary>
    /// <param name="next">The offset of the next batch.</param>
    public string? WhyMustWait(KafkaOffset next)
    {
        if (_validated.Term != group.Core.Term)
        {
            if (!group.Has(ReplicaFault.KeepProposedVersions)) RollBack(KafkaOffset.Zero);
            _validated = (group.Core.Term, next);
        }

        KeyIndex index = machine.Keys!;
        ForgetIndexed(index.End);
        bool isBehind = index.End < _validated.From && !group.Has(ReplicaFault.JudgeBeforeIndexed);
        return index.Problem ?? (isBehind ? $"the key index is being built: it is at offset {index.End} of {next}" : null);
    }

    /// <summary>Notes the versions of a batch that gets the offset <paramref name="next"/>, unless it is refused.</summary>
    public BatchRefusal? AcceptOrRefuse(BatchAppend request, KafkaOffset next)
    {
        RecordBatchView batch = new(request.Batch.Span);
        if (batch.IsControl) return null;
        if (batch.IsTransactional) return new(KafkaError.InvalidRecord, "a topic with key.index=versions takes no transactions");
        BatchRefusal? refusal = Validate(batch, request, next);
        if (refusal is null && !group.Has(ReplicaFault.IgnoreProposedVersions))
        {
            foreach ((KeyId key, Proposed record) in _ofBatch)
            {
                _newestProposed[key] = record;
                _proposed.Enqueue((key, record));
            }
        }

        _ofBatch.Clear();
        _batchKeys.Clear();
        Trim();
        return refusal;
    }

    /// <summary>Gives back the memory of proposals that have reached the index, or that belong to a former leadership.</summary>
    public void Release()
    {
        if (_reserved.Count == 0) return;
        if (_validated.Term == group.Core.Term) ForgetIndexed(machine.Keys!.End);
        else if (!group.Has(ReplicaFault.KeepProposedVersions)) RollBack(KafkaOffset.Zero);
    }

    /// <summary>Forgets the batches from an offset on, which the Raft core has not taken.</summary>
    public void RollBack(KafkaOffset from)
    {
        _proposed = new(_proposed.Where(proposal => proposal.Record.Offset < from));
        _newestProposed.Clear();
        foreach ((KeyId key, Proposed record) in _proposed) _newestProposed[key] = record;
        while (_reserved is [.., var last] && last.Batch >= from) Unreserve(_reserved.Count - 1, 1);
    }

    /// <summary>Collects the keys' new states in <c>_ofBatch</c>. Reserves memory if the batch is accepted.</summary>
    private BatchRefusal? Validate(in RecordBatchView batch, BatchAppend request, KafkaOffset next)
    {
        int recordIndex = 0;
        long bytes = 0;
        foreach (RecordView record in batch.BoundedRecords())
        {
            long version = VersionHeader.Read(record);
            if (VersionedRecords.WhyInvalid(group, record, version, request.Acks) is { } flaw)
                return BatchRefusal.ForRecord(recordIndex, flaw);
            KeyId key = machine.Keys!.IdOf(record.Key);
            KeyState? known = StateOf(key);
            KeyState current = known ?? default;
            long? mark = DeletionMark.Read(record);
            bytes += _batchKeys.Add(key) ? ProposedBytes + GrowthOf(key) : RecordBytes;
            bool deletesKey = record.IsValueNull && current.Version > 0;
            bool needsMemory = mark is null ? !deletesKey : current.DeletedTo == 0;
            string? obstacle = needsMemory ? Shortage(bytes, isNewKey: known is null, isMark: mark is not null) : null;
            obstacle ??= mark is { } to ? ConflictOfMark(to, known, request.MayRead) : Conflict(version, current.Version, request.MayRead);
            if (obstacle is not null) return BatchRefusal.ForRecord(recordIndex, obstacle, KafkaError.PolicyViolation);
            bool changesKey = version != VersionHeader.Missing || mark is not null || known is null;
            if (changesKey) _ofBatch[key] = new Proposed(next + recordIndex, current.After(version, record.IsValueNull, mark));
            recordIndex++;
        }

        _reserved.Add((next, bytes));
        Memory.Versions.Reserve(bytes);
        return null;
    }

    /// <summary>
    /// The bytes by which the key's array in the index may grow: half its size. 0 if an earlier proposal has reserved them.
    /// </summary>
    private long GrowthOf(KeyId key) => _newestProposed.ContainsKey(key) ? 0 : (machine.Keys!.EntryOf(key)?.ArrayBytes ?? 0) / 2;

    private void Unreserve(int first, int count)
    {
        for (int i = first; i < first + count; i++) Memory.Versions.Reserve(-_reserved[i].Bytes);
        _reserved.RemoveRange(first, count);
        Trim();
    }

    /// <summary>Shrinks the collections while nothing is proposed, because no memory limit covers them then.</summary>
    private void Trim()
    {
        if (_reserved.Count > 0 || _proposed.Count > 0 || Math.Max(_batchKeys.Capacity, _proposed.Capacity) <= 2 * IdleCapacity) return;
        _batchKeys.TrimExcess(IdleCapacity);
        _ofBatch.TrimExcess(IdleCapacity);
        _proposed.TrimExcess(IdleCapacity);
        _newestProposed.TrimExcess(IdleCapacity);
    }

    private void ForgetIndexed(KafkaOffset end)
    {
        while (_proposed.TryPeek(out (KeyId Key, Proposed Record) oldest) && oldest.Record.Offset < end)
        {
            _proposed.Dequeue();
            if (_newestProposed.GetValueOrDefault(oldest.Key) == oldest.Record) _newestProposed.Remove(oldest.Key);
        }

        if (end > _validated.From) _validated.From = end;
        int indexed = 0;
        while (indexed < _reserved.Count && _reserved[indexed].Batch < end) indexed++;
        Unreserve(0, indexed);
    }

    /// <summary>Null for a key without records.</summary>
    private KeyState? StateOf(KeyId key)
    {
        if (_ofBatch.TryGetValue(key, out Proposed inBatch)) return inBatch.State;
        if (_newestProposed.TryGetValue(key, out Proposed proposed)) return proposed.State;
        return machine.Keys!.StateOf(key, machine.LogStartOffset);
    }

    private string? Shortage(long bytes, bool isNewKey, bool isMark)
    {
        int percent = KnownKeysPercent;
        if (isNewKey) percent = MemoryAccount.NewPercent;
        else if (isMark) percent = MarksPercent;
        if (Memory.Versions.Admits(group.Name.Topic, bytes, percent)) return null;
        string advice = Memory.Versions.Admits(group.Name.Topic, ProposedBytes, percent) ? ". A smaller batch may fit" : "";
        return $"{(isNewKey ? "its key is new, and " : "")}{Memory.Shortage}. With this batch, they would pass {percent} %{advice}";
    }

    private static string? Conflict(long version, long current, bool mayRead)
    {
        if (version == VersionHeader.Missing || version == current + 1) return null;
        return new VersionConflict(mayRead ? current : null).Describe(version);
    }

    /// <summary>Marks never go back, so that a key's newest mark says all that its earlier ones did.</summary>
    private string? ConflictOfMark(long to, KeyState? known, bool mayRead)
    {
        if (known is not { } key) return null; // The mark erases nothing, and lets a new key begin at a later version.
        if (group.Config.EraseMs is null) return $"{DeletionMark.Name} needs the topic's setting key.erase.ms";
        if (to >= key.DeletedTo && (to <= key.Version || key.Version == 0)) return null;
        string range = mayRead ? $": from {key.DeletedTo} to {key.Version}" : "";
        return $"{DeletionMark.Name} is {to}, but must lie between the key's last deletion and its version{range}";
    }

    private readonly record struct Proposed(KafkaOffset Offset, KeyState State);
}
