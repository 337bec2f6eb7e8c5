using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The committed state of a partition's records in one share group. Immutable.</summary>
/// <param name="Epoch">The highest epoch of a coordinator that wanted the group here. Earlier coordinators are fenced.</param>
/// <param name="Start">Every record before it is finished.</param>
/// <param name="Ranges">In order. Records from <paramref name="Start"/> on that are in no range were never given back.</param>
internal sealed record ShareState(LeaderEpoch Epoch, KafkaOffset Start, ImmutableArray<ShareRange> Ranges)
{
    internal DroppedRecords Dropped { get; init; }

    /// <summary>
    /// How far deletions of unfinished records have moved <see cref="Start"/> since the group last moved it. It is only in memory. A
    /// checkpoint gives the count of all dropped records instead, which may be more.
    /// </summary>
    internal long DeletedUnfinished { get; init; }

    internal KafkaOffset? FirstDead
    {
        get
        {
            foreach (ShareRange range in Ranges)
                if (range.Death != ShareDeath.None) return range.First;
            return null;
        }
    }

    /// <summary>How many records of a range of offsets the group has still to finish.</summary>
    public long CountOpen(KafkaOffset logStart, KafkaOffset end)
    {
        KafkaOffset from = logStart > Start ? logStart : Start;
        long open = Math.Max(0, end - from);
        foreach (ShareRange range in Ranges)
            if (range.IsFinished && range.Next > from) open -= range.Next - (range.First > from ? range.First : from);
        return Math.Max(0, open);
    }

    /// <summary>The first offset from a given one on that is not finished.</summary>
    internal KafkaOffset FirstOpenFrom(KafkaOffset offset) => Skip(offset, range => range.IsFinished);

    /// <summary>True if all records of a range are finished or dead.</summary>
    internal bool NeverDeliversAgain(KafkaOffset first, KafkaOffset next) =>
        Skip(first, range => range.IsFinished || range.Death != ShareDeath.None) >= next;

    /// <summary>Overwrites the state of some records. The start advances past the finished records that follow it.</summary>
    /// <param name="logStart">Records before it are deleted.</param>
    /// <param name="changed">In order, without overlaps.</param>
    internal ShareState With(KafkaOffset logStart, IReadOnlyList<ShareRange> changed)
    {
        KafkaOffset start = logStart > Start ? logStart : Start;
        KafkaOffset mergedTo = start; // The result has the state of all records before this offset.
        ImmutableArray<ShareRange>.Builder ranges = ImmutableArray.CreateBuilder<ShareRange>();
        int oldIndex = 0;
        foreach (ShareRange change in changed)
        {
            KeepOldRanges(change.First);
            Add(change);
        }

        KeepOldRanges(new KafkaOffset(long.MaxValue));
        return this with { Start = start, Ranges = ranges.ToImmutable() };

        void KeepOldRanges(KafkaOffset until)
        {
            for (; oldIndex < Ranges.Length && Ranges[oldIndex].First < until; oldIndex++)
            {
                ShareRange range = Ranges[oldIndex];
                Add(range.Next > until ? range with { Next = until } : range);
                if (range.Next > until) return; // The change comes next, and maybe more of this range behind it.
            }
        }

        void Add(ShareRange range)
        {
            if (range.First < mergedTo) range = range with { First = mergedTo };
            if (range.First >= range.Next) return;
            mergedTo = range.Next;
            if (range is { IsFinished: false, Deliveries: 0 }) return; // The initial state needs no range.
            ShareRange last = ranges.Count > 0 ? ranges[^1] : default;
            bool continuesLast = last.Next == range.First && last with { First = range.First, Next = range.Next } == range;
            if (range.IsFinished && range.First == start) start = range.Next;
            else if (continuesLast) ranges[^1] = last with { Next = range.Next };
            else ranges.Add(range);
        }
    }

    /// <summary>The first offset from a given one on that is neither before the start nor in a matching range.</summary>
    private KafkaOffset Skip(KafkaOffset offset, Func<ShareRange, bool> matches)
    {
        if (offset < Start) offset = Start;
        ReadOnlySpan<ShareRange> ranges = Ranges.AsSpan();
        foreach (ShareRange range in ranges[ranges.CountBefore(offset)..])
        {
            if (range.First > offset || !matches(range)) break;
            offset = range.Next;
        }

        return offset;
    }
}
