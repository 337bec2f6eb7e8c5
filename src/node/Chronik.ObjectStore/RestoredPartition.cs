using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>The plan for restoring one partition: which objects have its records, and where the restored log begins and ends.</summary>
/// <remarks>
/// <code>
///   Begin                LocalStart               StableEnd                 End                 Resume
///     |-- only in store -----|-- also downloaded -----|-- and copied again --|-- skipped offsets --|-- new records
/// </code>
/// LocalStart &lt;= StableEnd &lt;= End &lt;= Resume; the first two may be null. Begin is derived from From or LogStart, End from Cut, and
/// Resume from Skipped. The plan is stored as JSON, so the names of its properties must not change.
/// </remarks>
internal sealed record RestoredPartition
{
    public static readonly RestoredPartition Empty = new() { Ranges = [] };

    /// <summary>The names of the objects, in the order of their offsets. They are made at each call.</summary>
    public required IReadOnlyList<string> Ranges
    {
        get => [.. Sequence.Select(StoreKeys.Text)];
        init => Sequence = RangeSequence.Of(value.Select(StoreKeys.Parse).OfType<RemoteRange>());
    }

    /// <summary>Only in an owner object of format 4, where it takes the place of <see cref="Ranges"/>.</summary>
    [JsonInclude]
    internal byte[]? PackedRanges { get; init; }

    /// <summary>The log start offset after a deletion; null if none is known. The store may still keep earlier records.</summary>
    public long? LogStart { get; init; }

    /// <summary>The first restored offset.</summary>
    [JsonIgnore]
    public KafkaOffset Begin
    {
        get
        {
            if (From is { } from) return new KafkaOffset(from);
            long firstStored = Chosen().Count > 0 ? RemoteRanges.BeginOf(Chosen()).Value : 0;
            return new KafkaOffset(Math.Max(LogStart ?? 0, firstStored));
        }
    }

    /// <summary>The offset after the last restored record.</summary>
    [JsonIgnore]
    public KafkaOffset End
    {
        get
        {
            if (Cut is { } cut) return new KafkaOffset(cut);
            return Chosen() is [.., var last] ? last.Next : Begin;
        }
    }

    /// <summary>The first offset for new records. The lost cluster may have used those between <see cref="End"/> and here.</summary>
    internal KafkaOffset Resume => End + (Skipped ?? 0);

    /// <summary>The key of the <see cref="RangeList"/> that has the first ranges; null without one.</summary>
    [JsonInclude]
    internal string? List { get; init; }

    /// <summary>True if the planner has not found <see cref="List"/> in the store.</summary>
    internal bool LacksList { get; init; }

    /// <summary>Only in an outline, where it takes the place of a <see cref="List"/> that is gone: its ranges, packed.</summary>
    [JsonInclude]
    internal byte[]? Listed { get; init; }

    /// <summary>The number of unused offsets after <see cref="End"/>. Null below level 6, which skips none.</summary>
    [JsonInclude]
    internal long? Skipped { get; init; }

    /// <summary>For a take-over: the highest leader epoch that counts as the old cluster's.</summary>
    [JsonInclude]
    internal int? Epoch { get; init; }

    /// <summary>The first offset that the brokers download; null if they download all records.</summary>
    [JsonInclude]
    internal long? LocalStart { get; init; }

    /// <summary>If set, it is <c>Begin</c>. Set by <c>ToOutline</c>, and by 'topic restore', which also restores deleted records.</summary>
    [JsonInclude]
    internal long? From { get; init; }

    /// <summary>If set, it is <see cref="End"/>: later records are left out, and transactions that are open here are aborted.</summary>
    [JsonInclude]
    internal long? Cut { get; init; }

    /// <summary>
    /// The last stable offset at <see cref="Cut"/>, if a restore point has caused the cut. Objects that end after it cannot be reused: they
    /// have records after the cut, or show aborted transactions as committed. The new leader uploads that part again.
    /// </summary>
    [JsonInclude]
    internal long? StableEnd { get; init; }

    /// <summary>The ranges that this restore or an earlier one has cut off, as text. Their objects stay for 'topic restore'.</summary>
    [JsonInclude]
    internal HashSet<string>? CutRanges { get; init; }

    /// <summary>Only in an outline: where the plan leaves the objects of former clusters; null if it has no recovered cluster's.</summary>
    [JsonInclude]
    internal FormerEnd[]? FormerEnds { get; init; }

    /// <summary>Only in an outline: how many offsets the plan has no object for.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long PlannedMissing { get; init; }

    /// <summary>For a completed outline: true if objects of the plan were not found again.</summary>
    internal bool HasNewGaps => CountMissing() > PlannedMissing;

    /// <summary>
    /// For 'topic restore': true if the <see cref="CutRanges"/> are left out, because the wanted time is after their cut.
    /// </summary>
    internal bool OmitsCutRanges { get; init; }

    /// <summary>About how many records the restore point leaves out; null if it cuts nothing.</summary>
    [JsonInclude]
    internal long? CutRecords { get; init; }

    /// <summary>About how many records an exact restore would leave out. It is not stored.</summary>
    internal long ExactCutRecords { get; init; }

    /// <summary>The end offset that the restore point asks for, if the store lacks the objects to end there. Otherwise null.</summary>
    [JsonInclude]
    internal long? MissedEnd { get; init; }

    /// <summary>
    /// True if the partition was created after the restore point. Committed offsets for its name then belong to a deleted topic.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsNewerThanOffsets { get; init; }

    [JsonInclude]
    internal StoredPositions? Positions { get; init; }

    /// <summary>The parsed <see cref="Ranges"/>.</summary>
    public IReadOnlyList<RemoteRange> Chosen() => Sequence;

    /// <inheritdoc cref="Chosen"/>
    internal RangeSequence Sequence { get; private init; } = RangeSequence.Empty;

    /// <summary>The size of the objects that the brokers download.</summary>
    internal long LocalBytes => Sequence.Where(range => !StaysInStore(range)).Sum(range => range.Bytes);

    internal bool StaysInStore(RemoteRange range) => range.Next.Value <= LocalStart;

    internal RestoredPartition Packed() =>
        Sequence.IsEmpty ? this : this with { Sequence = RangeSequence.Empty, PackedRanges = Sequence.Pack() };

    internal RestoredPartition Unpacked() =>
        PackedRanges is null ? this : this with { Sequence = RangeSequence.Unpack(PackedRanges), PackedRanges = null };

    /// <summary>Parses the result of <c>ToOutline</c>.</summary>
    internal static RestoredPartition ReadOutline(string outline) =>
        JsonSerializer.Deserialize(outline, StoredJsonContext.Default.RestoredPartition)!;

    internal RestoredPartition WithRanges(IEnumerable<RemoteRange> ranges) => this with { Sequence = RangeSequence.Of(ranges) };

    /// <summary>The ranges up to the last rewritten one.</summary>
    internal List<RemoteRange> RangesOfRewrite()
    {
        List<RemoteRange> ranges = [.. Chosen()];
        return ranges[..(ranges.FindLastIndex(range => range.IsRewritten) + 1)];
    }

    internal RestoredPartition WithRecordsOf(RestoredPartition other) =>
        this with { Sequence = other.Sequence, List = other.List, Cut = other.Cut, StableEnd = other.StableEnd };

    /// <summary>Leaves out the records before an offset.</summary>
    internal RestoredPartition StartingAt(long start)
    {
        RestoredPartition later =
            WithRanges(Chosen().Where(range => range.Next.Value > start)) with { LogStart = start > 0 ? start : null };
        bool isAllDeleted = Cut is { } cut && start >= cut;
        return isAllDeleted ? later with { Ranges = [], Cut = null, StableEnd = null } : later;
    }

    /// <summary>True if the restored log can reuse this range's object. See <see cref="StableEnd"/>.</summary>
    internal bool MayReference(RemoteRange range) => range.Next.Value <= (StableEnd ?? End.Value);

    internal bool HasCutOff(RemoteRange range) => CutRanges?.Contains(StoreKeys.Text(range)) == true;

    /// <summary>The lost offsets: no range has them, although they were not deleted.</summary>
    internal IEnumerable<(long First, long Last)> FindGaps()
    {
        long startAtLastUpload = Chosen() is [.., var last] ? last.LogStart.Value : 0;
        long expected = Math.Max(LogStart ?? 0, startAtLastUpload);
        foreach (RemoteRange range in Chosen())
        {
            expected = Math.Max(expected, range.LogStart.Value); // Records may have been deleted before their upload.
            if (range.First.Value > expected) yield return (expected, range.First.Value - 1);
            expected = range.Next.Value;
        }

        if (MissedEnd > End.Value) yield return (End.Value, MissedEnd.Value - 1);
    }

    /// <summary>
    /// Puts <see cref="Resume"/> at least <see cref="RecoveryGaps.Offsets"/> after the end, and after an offset that the lost cluster has
    /// used. <see cref="Skipped"/> is always a multiple of that gap.
    /// </summary>
    internal RestoredPartition ResumingAfter(long used)
    {
        const long Gap = RecoveryGaps.Offsets;
        long usedAfterEnd = Math.Max(0, used - End.Value);
        long usedGaps = (usedAfterEnd + Gap - 1) / Gap; // Rounded up.
        return this with { Skipped = (usedGaps + 1) * Gap };
    }

    /// <summary>
    /// Returns the "outline": the plan as JSON with only its last range, so that it fits into the metadata. <c>CompleteOutline</c> finds
    /// the other ranges again.
    /// </summary>
    internal string ToOutline()
    {
        FormerEnd[] ends = [.. FormerEnd.AllIn(Chosen())];
        RestoredPartition outline = WithRanges(Chosen().TakeLast(1)) with { From = Begin.Value, LogStart = null, CutRanges = null };
        outline = outline with { FormerEnds = ends.Length > 0 ? ends : null, PlannedMissing = CountMissing() };
        if (LacksList) outline = outline with { List = null, Listed = RangeSequence.Of(RangesOfRewrite()).Pack() };
        return JsonSerializer.Serialize(outline, StoredJsonContext.Default.RestoredPartition);
    }

    /// <summary>
    /// Completes an outline with the earlier ranges. Their objects may differ from those of the original plan, but have the same records.
    /// </summary>
    internal RestoredPartition CompleteOutline(IObjectStore store, PartitionId partition, CancellationToken cancellation)
    {
        if (Chosen() is not [.., var last]) return this;
        List<RemoteRange> listed = ReadList(store, cancellation);
        HashSet<RemoteRange> inList = [.. listed];
        RangeSequence stored = PartitionObjects.List(store, partition, cancellation).Ranges;
        // The last range may have been joined with earlier ones since the outline was made.
        IEnumerable<RemoteRange> spare = stored.Where(range => range.IsJoined && range.Overlaps(last) && range.IsOfSameCluster(last));
        IEnumerable<RemoteRange> usable = stored;
        foreach (FormerEnd end in FormerEnds ?? [])
        {
            List<RemoteRange> shortened = [.. usable.Where(range => !BelongsToRewrite(range) && end.Divides(range)).Select(end.Shorten)];
            usable = usable.Where(range => BelongsToRewrite(range) || !end.IsPassedBy(range));
            // No object has the name of a shortened range, so one that really ends there is better.
            if (usable.Append(last).Any(range => range.IsUploadEndingAt(new KafkaOffset(end.Offset))))
                spare = spare.Concat(shortened.Where(range => range.IsJoined));
            else usable = usable.Concat(shortened);
        }

        KafkaOffset begin = Begin;
        return WithRanges(RemoteRanges.ChooseKept(listed, usable.Where(IsEarlier).Append(last), spare).Where(range => range.Next > begin));

        // A rewrite, which copies a compacted log again, mixes new objects with old ones that it keeps. So the offsets of its ranges
        // are in order, but their epochs are not.
        bool IsEarlier(RemoteRange range) => BelongsToRewrite(range) ? range.Next <= last.First : RemoteRanges.Precedes(range, last);

        bool BelongsToRewrite(RemoteRange range) => range.IsRewritten || inList.Contains(range);
    }

    private long CountMissing() =>
        Chosen() is [var first, ..] ? Math.Max(0, first.First - Begin) + RemoteRanges.CountMissing(Chosen()) : 0;

    private List<RemoteRange> ReadList(IObjectStore store, CancellationToken cancellation)
    {
        if (List is null) return Listed is null ? [] : [.. RangeSequence.Unpack(Listed)];

        // No newer list can replace a missing one: an earlier leader may have restored a part of its ranges already.
        return RangeList.TryRead(store, List, cancellation)
            ?? throw new InvalidDataException($"{List} has left {store.Name} meanwhile. Delete the topic, and restore it again.");
    }
}
