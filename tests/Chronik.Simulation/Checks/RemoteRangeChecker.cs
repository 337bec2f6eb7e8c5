using System.Buffers.Binary;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>
/// Checks a partition's objects in the bucket against its committed entries: the ranges have no gap or overlap, and each has an object with
/// the committed records.
/// </summary>
internal sealed class RemoteRangeChecker(Simulation sim, Group group, Bucket bucket, RestoredPartition restores)
{
    private readonly List<RemoteRange> _ranges = [];
    private readonly Dictionary<string, long> _droppedAt = [];
    private readonly List<RemoteRange> _replaced = []; // A restore takes them until the store has the list of their rewrite.
    private readonly HashSet<RemoteRange> _lost = [];
    private readonly HashSet<long> _restored = [];
    private readonly List<(LogIndex Index, RemoteRange[] Ranges, KafkaOffset End, KafkaOffset LogStart)> _past = []; // For a take-over.
    private (RemoteRange Last, KafkaOffset EndBefore)? _unlisted;

    public RecordHistory History { get; } = new(group.MayBeCompacted);

    /// <summary>The end of the ranges that a restore can find.</summary>
    public KafkaOffset ListedEnd => _unlisted?.EndBefore ?? End;

    /// <summary>False while the store lacks an object or the list of a rewrite.</summary>
    public bool IsWhole => _unlisted is null && _lost.Count == 0;

    /// <summary>The end of the last range.</summary>
    public KafkaOffset End { get; private set; }

    public KafkaOffset LogStart { get; private set; }

    public IReadOnlyList<RemoteRange> Ranges => _ranges;

    /// <summary>All ranges that the log has named, also deleted and replaced ones.</summary>
    public List<RemoteRange> EverNamed { get; } = [];

    /// <summary>True while an object is gone that the log names.</summary>
    public bool HasLost => _lost.Count > 0;

    /// <summary>True when all records that the partition should start with are restored.</summary>
    public bool IsRestored { get; private set; }

    private RecordChecker Records => group.Check.Records;

    /// <summary>True if the records before an offset are copied or deleted.</summary>
    public bool Reaches(KafkaOffset end) => ListedEnd >= end || LogStart >= end;

    /// <summary>True when an object must not be deleted: the log names it, a restore needs it, or only it has some records.</summary>
    public bool Needs(string key)
    {
        if (StoreKeys.RangeOf(group.Id, key) is not { } range) return false;
        if (_ranges.Contains(range) || (!IsRestored && restores.Chosen().Contains(range))) return true;
        bool isOnlyCopy = Records.IsLeftBehind(range) || restores.HasCutOff(range);
        return range.Next > LogStart && (isOnlyCopy || _replaced.Contains(range));
    }

    /// <summary>When a deletion or a rewrite took an object from the log, by the store's clock; null if none has.</summary>
    public long? DroppedAt(string key) => _droppedAt.TryGetValue(key, out long at) ? at : null;

    /// <summary>Checks a committed entry.</summary>
    public void Apply(in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        bool mayBeTakenBack = sim.Parameters.HasStandby && entry.Kind is EntryKind.LogStart or EntryKind.Remote;
        if (mayBeTakenBack) _past.Add((entry.Index, [.. _ranges], End, LogStart));
        if (entry.Kind == EntryKind.LogStart) AdvanceLogStart(new KafkaOffset(BinaryPrimitives.ReadInt64LittleEndian(payload)));
        if (entry.Kind == EntryKind.Batch && Records.Former?.Includes(payload) == true) RecordHistory.AddOffsets(new(payload), _restored);
        else if (entry.Kind == EntryKind.Batch) History.Add(new(payload));
        if (entry.Kind != EntryKind.Remote) return;
        RemoteLogChange change = RemoteLogChange.Read(payload);
        if (change.ExpectedEnd != End) return;
        if (change.Forgets) _ranges.Clear();
        if (change.Joined is { } joined) Join(joined);
        bool isRewrite = change.Added is [{ IsRewritten: true }, ..] && !change.CompletesRestore;
        if (isRewrite) Replace(change.Added);
        foreach (RemoteRange range in change.Added) Add(range);
        if (change.Added is [.., var last] && last.Next != change.End)
            throw Violation($"the ranges end at {last.Next}, and are said to end at {change.End}");
        End = change.End;
        _ranges.RemoveAll(range => range.Next <= LogStart); // Records that were deleted while they were copied.
        if (isRewrite) RequireRecords();
        if (change.CompletesRestore && !IsRestored) CompleteRestore();
    }

    /// <summary>
    /// Goes back to what the surviving node knows. The old cluster may have deleted some of these objects since, so the new one must
    /// copy them again.
    /// </summary>
    /// <param name="last">The last committed entry that the node has.</param>
    /// <param name="localStart">The start of its own log, which an unfinished snapshot may have moved.</param>
    public void TakenOver(LogIndex last, KafkaOffset localStart)
    {
        History.LoseFrom(group.Check.CommittedEnd);
        _replaced.Clear();
        if (_past.Find(before => before.Index > last) is (_, { } ranges, var end, var start))
        {
            _ranges.Clear();
            _ranges.AddRange(ranges);
            End = end;
            LogStart = start;
            _unlisted = null;
        }

        if (End == KafkaOffset.Zero) AdvanceLogStart(localStart);
        foreach (RemoteRange range in _ranges.Where(range => bucket.Read(StoreKeys.Range(group.Id, range)) is null)) Lose(range);
    }

    public void Lose(RemoteRange range)
    {
        _lost.Add(range);
        bucket.Lose(StoreKeys.Range(group.Id, range));
    }

    /// <summary>The bucket has got an object of this partition.</summary>
    public void Created(string key, byte[] content)
    {
        if (StoreKeys.RangeOf(group.Id, key) is { } range && _lost.Remove(range))
        {
            RequireCommitted(range);
            RequireRecords();
        }

        bool isList = RangeList.Among([new StoredObject(key, default)], group.Id).Any();
        if (!isList || _unlisted is not { } rewrite || !StoreKeys.ParseLines(content).Contains(rewrite.Last)) return;
        _unlisted = null;
        _replaced.Clear();
    }

    /// <summary>The objects must have all records, and no value of a deleted key.</summary>
    public void RequireRecords()
    {
        if (_lost.Count > 0) return; // The check follows when the last one is back.
        HashSet<long> found = [];
        foreach (RemoteRange range in _ranges) Read(range, (in batch) => RecordHistory.AddOffsets(batch, found));
        if (History.FindFault(found, LogStart.Value, End.Value, Records.IsAborted) is { } fault) throw Violation($"the store {fault}");
    }

    /// <summary>Reads the batches of the range that has an offset, if there is one.</summary>
    public void ReadRange(KafkaOffset offset, BatchReader read)
    {
        foreach (RemoteRange range in _ranges.Where(range => range.First <= offset && offset < range.Next)) Read(range, read);
    }

    private void Read(RemoteRange range, BatchReader read)
    {
        for (ReadOnlySpan<byte> rest = Open(range).Span; rest.Length > 0; rest = rest[Batches.Size(rest)..]) read(new(rest));
    }

    private void CompleteRestore()
    {
        IsRestored = true;
        if (_ranges.Count > 0) AdvanceLogStart(RemoteRanges.BeginOf(_ranges));
        if (restores.Begin > LogStart) throw Violation($"it begins at {LogStart}, and everything before {restores.Begin} was deleted");
        FormerRecords former = Records.Former!;
        if (History.FindFault(_restored, Math.Max(LogStart.Value, former.Start), former.End, former.IsAborted) is { } fault)
            throw Violation($"the restore {fault}");
        if (group.Topic == Topics.Undone) sim.Undo!.RequireKept(group, _restored);
        History.KeepOnly(_restored);
        Records.RequireRestored(LogStart.Value);
        if (restores.CutRecords > 0) sim.Used.Add(Feature.PointCuts);
        if (restores.LocalStart is not null) sim.Used.Add(Feature.LocalParts);
        if (restores.Positions is { Schedule.Mark: > 0 } or { ShareStarts: not null }) sim.Used.Add(Feature.Positions);
    }

    /// <summary>An entry whose parts are no longer listed has no effect. Otherwise the object must have what they have.</summary>
    private void Join(RemoteRange joined)
    {
        List<RemoteRange> parts = _ranges.FindAll(joined.Overlaps);
        if (parts.Count == 0 || parts[0].First != joined.First || parts[^1].Next != joined.Next || parts[0] == joined) return;
        if (RemoteRanges.CountMissing(parts) > 0 || parts.Exists(part => part.IsRewritten))
            throw Violation($"the ranges from {joined.First} to {joined.Next} must not be joined");
        sim.Used.Add(Feature.Joins);
        RangeContent content = OpenContent(joined);
        foreach (RemoteRange part in parts.Where(part => bucket.Read(StoreKeys.Range(group.Id, part)) is not null))
        {
            RangeContent own = OpenContent(part);
            ReadOnlySpan<byte> batches = content.Batches.Span[content.PositionOf(part.First)..content.PositionOf(part.Next)];
            bool isSame = own.Batches.Span.SequenceEqual(batches) && !own.Aborts.Except(content.Aborts).Any();
            if (!isSame) throw Violation($"the object of {joined.First} to {joined.Next} differs from its part at {part.First}");
        }

        bool repairs = parts.Exists(_lost.Contains);
        int index = _ranges.IndexOf(parts[0]);
        Drop(joined.Overlaps);
        _ranges.Insert(index, joined);
        EverNamed.Add(joined);
        if (repairs) RequireRecords();
    }

    private void Replace(IReadOnlyList<RemoteRange> added)
    {
        sim.Used.Add(Feature.Rewrites);
        if (added[^1].Next < End) throw Violation($"a rewrite ends at {added[^1].Next}, the copy had come to {End}");
        RemoteRange last = added.Last(range => range.IsRewritten); // An erasure keeps the ranges that it has not changed.
        if (last.Next > LogStart) _unlisted = (last, ListedEnd);
        _replaced.AddRange(Drop(range => range.Next > added[0].First));
        End = _ranges.LastOrDefault().Next;
    }

    private void AdvanceLogStart(KafkaOffset start)
    {
        if (start > LogStart) LogStart = start;
        if (_unlisted?.Last.Next <= LogStart) _unlisted = null;
        Drop(range => range.Next <= LogStart);
    }

    private List<RemoteRange> Drop(Predicate<RemoteRange> isGone)
    {
        List<RemoteRange> gone = _ranges.FindAll(isGone);
        foreach (RemoteRange range in gone) _droppedAt[StoreKeys.Range(group.Id, range)] = bucket.Clock();
        _ranges.RemoveAll(isGone);
        _lost.ExceptWith(gone);
        return gone;
    }

    private void Add(RemoteRange range)
    {
        KafkaOffset end = _ranges.Count > 0 && _ranges[^1].Next > End ? _ranges[^1].Next : End;
        if (range.First < end) throw Violation($"the range {range.First} to {range.Next} overlaps those up to {end}");
        // A restore may have a gap where the lost cluster had deleted records before their upload.
        bool wasDeleted = !IsRestored && (range.First <= range.LogStart || range.First.Value <= Records.Former?.DeletedTo);
        bool isAfterGap = range.First > end && range.First > LogStart && !wasDeleted;
        if (isAfterGap) throw Violation($"there is a gap between the ranges up to {end} and that from {range.First} to {range.Next}");
        RequireCommitted(range);
        _ranges.Add(range);
        EverNamed.Add(range);
    }

    private void RequireCommitted(RemoteRange range)
    {
        bool isLeft = range.Next.Value <= restores.LocalStart; // The restored log has a hole there.
        KafkaOffset next = range.First;
        for (ReadOnlySpan<byte> rest = Open(range).Span; rest.Length > 0; rest = rest[Batches.Size(rest)..])
        {
            RecordBatchView batch = new(rest);
            ReadOnlySpan<byte> bytes = rest[..Batches.Size(rest)];
            if (isLeft) RecordHistory.AddOffsets(batch, _restored);
            if (!batch.IsIntact || batch.BaseOffset != next || !(isLeft ? Records.WasCommitted(bytes) : Records.IsCommitted(bytes)))
                throw Violation($"the object of {range.First} to {range.Next} has something else than the committed records at {next}");
            next = batch.NextOffset;
        }

        if (next != range.Next) throw Violation($"the object of {range.First} to {range.Next} ends at {next}");
    }

    private ReadOnlyMemory<byte> Open(RemoteRange range) => OpenContent(range).Batches;

    private RangeContent OpenContent(RemoteRange range)
    {
        byte[] content = bucket.Read(StoreKeys.Range(group.Id, range))
            ?? throw Violation($"there is no object for {range.First} to {range.Next}");
        return RangeObject.Open(content, group.Id, range);
    }

    private SimulationFailure Violation(string what) => new($"group {group.Check.Name}: {what}");
}
