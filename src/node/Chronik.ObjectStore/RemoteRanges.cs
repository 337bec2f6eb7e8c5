using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Chooses the objects that make up a partition's log.</summary>
/// <remarks>
/// An "ordinary" range is the first upload of its records. A "rewritten" range is part of a rewrite, in which a leader has copied a
/// compacted log again. A <c>RangeList</c> names the ranges of a complete rewrite. A "joined" range counts as ordinary, and is preferred
/// to its parts.
/// </remarks>
internal static class RemoteRanges
{
    /// <summary>Returns the ranges of the log, in order and without overlaps. A gap means that an object is missing.</summary>
    /// <remarks>
    /// Each leader begins where the committed ranges end. So the choice begins with the last range of the latest leader, and goes back from
    /// each range to the one before it. The remaining objects were never committed, because their writer lost its leadership or the
    /// store's answer. Their records are in the chosen objects, too.
    /// </remarks>
    public static List<RemoteRange> Choose(IEnumerable<RemoteRange> stored) => WithoutDeleted(ChooseKept([], stored));

    /// <summary>As <see cref="Choose"/>, with the ranges before the log's start that the store still keeps.</summary>
    /// <param name="listed">The ranges of a <see cref="RangeList"/>. They come first.</param>
    /// <param name="spare">Joined ranges that are used only where the others leave a gap.</param>
    internal static List<RemoteRange> ChooseKept(
        IReadOnlyList<RemoteRange> listed, IEnumerable<RemoteRange> stored, IEnumerable<RemoteRange>? spare = null)
    {
        KafkaOffset end = listed.Count > 0 ? listed[^1].Next : KafkaOffset.Zero;
        HashSet<RemoteRange> gone = [.. listed];
        (List<RemoteRange> ordinary, List<RemoteRange> joined, List<RemoteRange> rewritten) = ([], [], []);
        foreach (RemoteRange range in stored)
        {
            if (range.First < end) gone.Remove(range);
            else if (range.IsRewritten) rewritten.Add(range);
            else (range.IsJoined ? joined : ordinary).Add(range);
        }

        ordinary.AddRange(WithoutOlderJoins(joined));
        joined.AddRange(spare?.Where(range => range.First >= end) ?? []);
        List<RemoteRange> chosen = ChooseBackwards(ordinary, joined);
        if (listed.Count == 0) chosen = FillGapsFromRewrites(chosen, rewritten);
        chosen.Reverse();
        chosen.InsertRange(0, listed.Where(range => !gone.Contains(range)));
        return chosen;
    }

    internal static bool Precedes(RemoteRange range, RemoteRange next) => range.Next <= next.First && range.Epoch.Value <= next.Epoch.Value;

    /// <summary>Drops the ranges before the log start offset that the last range has recorded.</summary>
    internal static List<RemoteRange> WithoutDeleted(List<RemoteRange> chosen)
    {
        KafkaOffset start = chosen.Count > 0 ? chosen[^1].LogStart : KafkaOffset.Zero;
        chosen.RemoveAll(range => range.Next <= start);
        return chosen;
    }

    /// <summary>How many of the offsets between two others the ranges have.</summary>
    internal static long CountOffsets(IEnumerable<RemoteRange> ranges, long from, long to) => ranges.Sum(range => Overlap(range, from, to));

    /// <summary>About how many records the ranges have between two offsets, without the offsets that recoveries have skipped.</summary>
    /// <remarks>A recovery skips a multiple of <c>RecoveryGaps.Offsets</c>, so the remainder leaves the skipped offsets out.</remarks>
    internal static long CountRecords(IEnumerable<RemoteRange> chosen, KafkaOffset from, KafkaOffset to) =>
        chosen.Sum(range => Overlap(range, from.Value, to.Value) % RecoveryGaps.Offsets);

    /// <summary>Where the log begins. There must be at least one range.</summary>
    public static KafkaOffset BeginOf(IReadOnlyList<RemoteRange> chosen) =>
        chosen[^1].LogStart > chosen[0].First ? chosen[^1].LogStart : chosen[0].First;

    /// <summary>The number of records that are missing between the ranges.</summary>
    public static long CountMissing(IReadOnlyList<RemoteRange> chosen) =>
        chosen.Zip(chosen.Skip(1), (before, after) => after.First - before.Next).Sum();

    /// <summary>
    /// A join takes whole ranges of the log. So of two joined ranges that overlap, the later one fits the log's other ranges, even if its
    /// leader could not list it any more.
    /// </summary>
    private static List<RemoteRange> WithoutOlderJoins(List<RemoteRange> joined)
    {
        Comparer<RemoteRange> byOffsets =
            Comparer<RemoteRange>.Create((one, other) => one.Overlaps(other) ? 0 : one.First.CompareTo(other.First));
        SortedSet<RemoteRange> taken = new(byOffsets);
        foreach (RemoteRange range in joined.OrderByDescending(range => range.Order)) taken.Add(range);
        return [.. taken];
    }

    /// <summary>Returns the last range first.</summary>
    private static List<RemoteRange> ChooseBackwards(List<RemoteRange> ordinary, List<RemoteRange> joined)
    {
        if (ordinary.Count == 0) return [];
        ordinary.Sort((one, other) => RankOf(other).CompareTo(RankOf(one)));
        List<RemoteRange> chosen = [ordinary.MaxBy(range => (range.Epoch.Value, range.Next))];
        foreach (RemoteRange range in ordinary)
        {
            if (!Precedes(range, chosen[^1])) continue;
            BridgeGapAfter(range.Next);
            if (Precedes(range, chosen[^1])) chosen.Add(range);
        }

        BridgeGapAfter(KafkaOffset.Zero);
        return chosen;

        static (KafkaOffset, int, bool, long) RankOf(RemoteRange range) =>
            (range.Next, range.Epoch.Value, range.IsJoined, -range.First.Value);

        // After a take-over, the log may continue in the middle of a joined range whose parts are deleted. No object has the name of the
        // shortened range, so its readers use the whole one as a stand-in.
        void BridgeGapAfter(KafkaOffset start)
        {
            while (chosen[^1].First is var end && start < end)
            {
                int found = joined.FindIndex(range => range.First < end && end <= range.Next);
                if (found < 0) return;
                chosen.Add(joined[found] with { Next = end });
            }
        }
    }

    private static long Overlap(RemoteRange range, long from, long to) =>
        Math.Max(0, Math.Min(range.Next.Value, to) - Math.Max(range.First.Value, from));

    /// <summary>
    /// Without a list, parts of a log may be only in rewritten objects. Fills each gap between ordinary ranges backwards, always with the
    /// newest rewritten range that ends where the gap ends. A rewrite goes from the oldest records to the newest, so the added objects are
    /// at least as compacted as the objects after them.
    /// </summary>
    /// <param name="ordinary">The last range comes first, as in the result.</param>
    private static List<RemoteRange> FillGapsFromRewrites(List<RemoteRange> ordinary, List<RemoteRange> rewritten)
    {
        ILookup<KafkaOffset, RemoteRange> byEnd = rewritten.OrderByDescending(range => range.Order).ToLookup(range => range.Next);
        if (byEnd.Count == 0) return ordinary;
        RemoteRange lastRewritten = byEnd.MaxBy(ranges => ranges.Key)!.First();
        bool endsWithRewrite = ordinary.Count == 0 || (lastRewritten.First >= ordinary[0].Next && !OverlapsRewrite(ordinary[0]));
        if (endsWithRewrite) ordinary = [lastRewritten, .. ordinary];
        List<RemoteRange> chosen = [];
        for (int i = 0; i < ordinary.Count; i++)
        {
            KafkaOffset gapStart = i + 1 < ordinary.Count ? ordinary[i + 1].Next : KafkaOffset.Zero;
            for (RemoteRange? next = ordinary[i]; next is { } range; next = RewrittenBefore(range, gapStart))
                chosen.Add(range);
        }

        return chosen;

        // Rewritten objects may follow the last ordinary range if an erasure has replaced only the log's last objects. An overlap shows
        // that the rewrite covers more. Such a rewrite may lack the tombstones for values in the ordinary ranges, so must not follow them.
        bool OverlapsRewrite(RemoteRange last) => rewritten.Exists(last.Overlaps);

        RemoteRange? RewrittenBefore(RemoteRange next, KafkaOffset gapStart) =>
            byEnd[next.First].Where(range => range.First >= gapStart).Select(range => (RemoteRange?)range).FirstOrDefault();
    }
}
