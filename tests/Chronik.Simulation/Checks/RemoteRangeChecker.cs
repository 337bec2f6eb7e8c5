using System.Buffers.Binary;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Store;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>
/// Checks a partition's objects in the bucket against its committed entries: the ranges have no gap or overlap, and each has an object with
/// the committed records.
/// </summary>
internal sealed class RemoteRangeChecker(PartitionId id, RaftGroupChecker check, Bucket bucket, RestoredPartition restores, int keys)
{
    private readonly List<RemoteRange> _ranges = [];
    private readonly Dictionary<string, long> _droppedAt = [];

    /// <summary>The end of the last range.</summary>
    public KafkaOffset End { get; private set; }

    public KafkaOffset LogStart { get; private set; }

    public IReadOnlyList<RemoteRange> Ranges => _ranges;

    /// <summary>True when all records that the partition should start with are restored.</summary>
    public bool IsRestored { get; private set; }

    /// <summary>True when an object must not be deleted: the log names it, or it is still to be restored.</summary>
    public bool Needs(string key) =>
        StoreKeys.RangeOf(id, key) is { } range && (_ranges.Contains(range) || (!IsRestored && restores.Chosen().Contains(range)));

    /// <summary>When the log's start moved past an object, by the store's clock; null if it has not.</summary>
    public long? DroppedAt(string key) => _droppedAt.TryGetValue(key, out long at) ? at : null;

    /// <summary>Checks a committed entry.</summary>
    public void Apply(in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        if (entry.Kind == EntryKind.LogStart) MoveLogStart(new KafkaOffset(BinaryPrimitives.ReadInt64LittleEndian(payload)));
        if (entry.Kind != EntryKind.Remote) return;
        RemoteLogChange change = RemoteLogChange.Read(payload);
        if (change.ExpectedEnd != End) return;
        if (change.Forgets) _ranges.Clear();
        foreach (RemoteRange range in change.Added) Add(range);
        if (change.Added is [.., var last] && last.Next != change.End)
            throw Violation($"the ranges end at {last.Next}, and are said to end at {change.End}");
        End = change.End;
        _ranges.RemoveAll(range => range.Next <= LogStart); // Records that were deleted while they were copied.
        if (!change.CompletesRestore || IsRestored) return;
        IsRestored = true;
        if (_ranges.Count > 0) MoveLogStart(RemoteRanges.BeginOf(_ranges));
        if (restores.Begin > LogStart) throw Violation($"it begins at {LogStart}, and everything before {restores.Begin} was deleted");
        check.Records.RequireRestored(LogStart.Value, keys);
    }

    /// <summary>Reads all records of the partition from the bucket.</summary>
    public IEnumerable<(long Record, long Offset)> ReadAll()
    {
        List<(long Record, long Offset)> records = [];
        foreach (RemoteRange range in _ranges)
        {
            byte[] batches = Open(range).ToArray();
            for (int at = 0; at < batches.Length; at += Batches.Size(batches.AsSpan(at)))
            {
                check.Records.Read(batches.AsSpan(at), records);
                foreach ((long Record, long Offset) record in records) yield return record;
            }
        }
    }

    /// <summary>Reads the batches of the range that has an offset, if there is one.</summary>
    public void ReadRange(KafkaOffset offset, BatchReader read)
    {
        foreach (RemoteRange range in _ranges.Where(range => range.First <= offset && offset < range.Next))
            for (ReadOnlySpan<byte> rest = Open(range).Span; rest.Length > 0; rest = rest[Batches.Size(rest)..]) read(new(rest));
    }

    private void MoveLogStart(KafkaOffset start)
    {
        if (start > LogStart) LogStart = start;
        foreach (RemoteRange range in _ranges.Where(range => range.Next <= LogStart))
            _droppedAt[StoreKeys.Range(id, range)] = bucket.Clock();
        _ranges.RemoveAll(range => range.Next <= LogStart);
    }

    private void Add(RemoteRange range)
    {
        KafkaOffset end = _ranges.Count > 0 && _ranges[^1].Next > End ? _ranges[^1].Next : End;
        if (range.First < end) throw Violation($"the range {range.First} to {range.Next} overlaps those up to {end}");
        bool isAfterGap = range.First > end && range.First > LogStart && (IsRestored || range.First > RemoteRanges.BeginOf([range]));
        if (isAfterGap) throw Violation($"there is a gap between the ranges up to {end} and that from {range.First} to {range.Next}");
        KafkaOffset next = range.First;
        for (ReadOnlySpan<byte> rest = Open(range).Span; rest.Length > 0; rest = rest[Batches.Size(rest)..])
        {
            RecordBatchView batch = new(rest);
            if (!batch.IsIntact || batch.BaseOffset != next || !check.Records.IsCommitted(rest[..Batches.Size(rest)]))
                throw Violation($"the object of {range.First} to {range.Next} has something else than the committed records at {next}");
            next = batch.NextOffset;
        }

        if (next != range.Next) throw Violation($"the object of {range.First} to {range.Next} ends at {next}");
        _ranges.Add(range);
    }

    private ReadOnlyMemory<byte> Open(RemoteRange range)
    {
        byte[] content = bucket.Read(StoreKeys.Range(id, range))
            ?? throw Violation($"there is no object for {range.First} to {range.Next}");
        return RangeObject.Open(content, id, range).Batches;
    }

    private SimulationFailure Violation(string what) => new($"group {check.Name}: {what}");
}
