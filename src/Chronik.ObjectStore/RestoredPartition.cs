using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>The parts of a partition that are restored.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RestoredPartition
{
    public static readonly RestoredPartition Empty = new() { Ranges = [] };

    private IReadOnlyList<RemoteRange>? _chosen;

    /// <summary>The ranges as text, in order.</summary>
    public required IReadOnlyList<string> Ranges { get; init => (field, _chosen) = (value, null); }

    /// <summary>The records before it were deleted, although the store may still keep them. Null if no note says so.</summary>
    public long? LogStart { get; init; }

    [JsonIgnore]
    public KafkaOffset Begin => new(From ?? Math.Max(LogStart ?? 0, Chosen().Count > 0 ? RemoteRanges.BeginOf(Chosen()).Value : 0));

    [JsonIgnore]
    public KafkaOffset End => Cut is { } cut ? new KafkaOffset(cut) : Chosen() is [.., var last] ? last.Next : Begin;

    /// <summary>The first offset for new records. The lost cluster may have used those between <see cref="End"/> and here.</summary>
    internal KafkaOffset Resume => End + (Skipped ?? 0);

    /// <summary>The key of the <see cref="RangeList"/> that has the first ranges; null without one.</summary>
    [JsonInclude]
    internal string? List { get; init; }

    /// <summary>Null below level 6, where no offsets are skipped.</summary>
    [JsonInclude]
    internal long? Skipped { get; init; }

    /// <summary>After a take-over: former leaders had at most this epoch, and later ones have a higher one.</summary>
    [JsonInclude]
    internal int? Epoch { get; init; }

    /// <summary>The records before it stay in the store. Null if the brokers get all records.</summary>
    [JsonInclude]
    internal long? LocalStart { get; init; }

    /// <summary>The first offset, if the ranges do not decide it.</summary>
    [JsonInclude]
    internal long? From { get; init; }

    /// <summary>No records come back from this offset on. Transactions that are open there are aborted.</summary>
    [JsonInclude]
    internal long? Cut { get; init; }

    /// <summary>
    /// With the cut of a restore point: the restored log names only the objects that end here or earlier, and copies the rest again. The
    /// later objects have records after the cut, or call transactions committed that the restore aborts.
    /// </summary>
    [JsonInclude]
    internal long? StableEnd { get; init; }

    /// <summary>The ranges that this restore or an earlier one has cut off, as text. Their objects stay for 'topic restore'.</summary>
    [JsonInclude]
    internal HashSet<string>? CutRanges { get; init; }

    /// <summary>For an undo: true if its time leaves out the <see cref="CutRanges"/>.</summary>
    internal bool OmitsCutRanges { get; init; }

    /// <summary>About how many records the restore point leaves out; null if it cuts nothing.</summary>
    [JsonInclude]
    internal long? CutRecords { get; init; }

    /// <summary>Where the restore point ends, if the store lacks the objects to end there. Otherwise null.</summary>
    [JsonInclude]
    internal long? MissedEnd { get; init; }

    /// <summary>True if the partition did not exist at the restore point. Offsets under its name then belong to a deleted topic.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsNewerThanOffsets { get; init; }

    [JsonInclude]
    internal StoredPositions? Positions { get; init; }

    /// <summary>The parsed <see cref="Ranges"/>.</summary>
    public IReadOnlyList<RemoteRange> Chosen() => _chosen ??= [.. Ranges.Select(text => StoreKeys.Parse(text)).OfType<RemoteRange>()];

    internal static RestoredPartition ReadOutline(string outline) =>
        JsonSerializer.Deserialize(outline, StoredJsonContext.Default.RestoredPartition)!;

    internal RestoredPartition With(IEnumerable<RemoteRange> ranges) => this with { Ranges = [.. ranges.Select(StoreKeys.Text)] };

    internal RestoredPartition WithRecordsOf(RestoredPartition other) =>
        this with { Ranges = other.Ranges, List = other.List, Cut = other.Cut, StableEnd = other.StableEnd };

    /// <summary>Leaves out the records before an offset.</summary>
    internal RestoredPartition StartingAt(long start)
    {
        RestoredPartition later = With(Chosen().Where(range => range.Next.Value > start)) with { LogStart = start > 0 ? start : null };
        return start >= Cut ? later with { Ranges = [], Cut = null, StableEnd = null } : later;
    }

    /// <summary>True if the restored log may name this range's object.</summary>
    internal bool MayName(RemoteRange range) => range.Next.Value <= (StableEnd ?? End.Value);

    internal bool HasCutOff(RemoteRange range) => CutRanges?.Contains(StoreKeys.Text(range)) == true;

    /// <summary>The offsets that no range has, although the store knows of no deletion.</summary>
    internal IEnumerable<(long First, long Last)> FindGaps()
    {
        long expected = Math.Max(LogStart ?? 0, Chosen() is [.., var last] ? last.LogStart.Value : 0);
        foreach (RemoteRange range in Chosen())
        {
            expected = Math.Max(expected, range.LogStart.Value); // Records may have been deleted before their upload.
            if (range.First.Value > expected) yield return (expected, range.First.Value - 1);
            expected = range.Next.Value;
        }

        if (MissedEnd > End.Value) yield return (End.Value, MissedEnd.Value - 1);
    }

    /// <summary>Skips whole gaps, until one lies between an offset that was in use and the new records.</summary>
    internal RestoredPartition ResumingAfter(long used)
    {
        long beyond = Math.Max(0, used - End.Value);
        return this with { Skipped = (1 + ((beyond + RecoveryGaps.Offsets - 1) / RecoveryGaps.Offsets)) * RecoveryGaps.Offsets };
    }

    /// <summary>The plan with only its last range, so that it fits into the metadata. <see cref="FillIn"/> finds the others.</summary>
    internal string ToOutline() => JsonSerializer.Serialize(
        With(Chosen().TakeLast(1)) with { From = Begin.Value, LogStart = null, CutRanges = null },
        StoredJsonContext.Default.RestoredPartition);

    /// <summary>Chooses the ranges before the last one again. Any choice has the same committed records.</summary>
    internal RestoredPartition FillIn(IObjectStore store, PartitionId partition, CancellationToken cancellation)
    {
        if (Chosen() is not [.., var last]) return this;
        // An earlier leader may have restored a part of this list, and no other rewrite fits that.
        List<RemoteRange> listed = List is null ? [] : RangeList.TryRead(store, List, cancellation)
            ?? throw new InvalidDataException($"{List} has left {store.Name} meanwhile. Delete the topic, and restore it again.");
        HashSet<RemoteRange> inList = [.. listed];
        IEnumerable<RemoteRange> stored =
            StoreKeys.RangesAmong(store.List(StoreKeys.Partition(partition), cancellation), partition).Where(IsEarlier).Append(last);
        return With(RemoteRanges.ChooseKept(listed, stored).Where(range => range.Next > Begin));

        // An erasure puts objects of a later leader before those that it keeps, so their epochs have no order.
        bool IsEarlier(RemoteRange range) =>
            range.IsRewritten || inList.Contains(range) ? range.Next <= last.First : RemoteRanges.Precedes(range, last);
    }
}
