using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What became of a partition's records in one share group, as far as it is committed. Immutable.</summary>
/// <param name="Epoch">The highest epoch of a coordinator that wanted the group here. Earlier coordinators are fenced.</param>
/// <param name="Start">Every record before it is finished.</param>
/// <param name="Ranges">In order. Records from <paramref name="Start"/> on that are in no range were never given back.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShareState(LeaderEpoch Epoch, KafkaOffset Start, ImmutableArray<ShareRange> Ranges)
{
    internal KafkaOffset? FirstDead =>
        Ranges.FirstOrDefault(range => range.Death != ShareDeath.None) is { Death: not ShareDeath.None } dead ? dead.First : null;

    /// <summary>How many records of a range of offsets the group has still to finish.</summary>
    public long CountOpen(KafkaOffset logStart, KafkaOffset end)
    {
        KafkaOffset from = logStart > Start ? logStart : Start;
        long open = Math.Max(0, end - from);
        foreach (ShareRange range in Ranges)
            if (range.IsFinished && range.Next > from) open -= range.Next - (range.First > from ? range.First : from);
        return Math.Max(0, open);
    }

    /// <summary>Overwrites the state of some records. The start moves behind the finished records that follow it.</summary>
    /// <param name="logStart">Records before it are deleted.</param>
    /// <param name="changed">In order, without overlaps.</param>
    internal ShareState With(KafkaOffset logStart, IReadOnlyList<ShareRange> changed)
    {
        KafkaOffset start = logStart > Start ? logStart : Start;
        KafkaOffset added = start; // All records before it are settled.
        ImmutableArray<ShareRange>.Builder ranges = ImmutableArray.CreateBuilder<ShareRange>();
        int old = 0;
        foreach (ShareRange change in changed)
        {
            Keep(change.First);
            Add(change);
        }

        Keep(new KafkaOffset(long.MaxValue));
        return new ShareState(Epoch, start, ranges.ToImmutable());

        void Keep(KafkaOffset until)
        {
            for (; old < Ranges.Length && Ranges[old].First < until; old++)
            {
                ShareRange range = Ranges[old];
                Add(range.Next > until ? range with { Next = until } : range);
                if (range.Next > until) return; // The change comes next, and maybe more of this range behind it.
            }
        }

        void Add(ShareRange range)
        {
            if (range.First < added) range = range with { First = added };
            if (range.First >= range.Next) return;
            added = range.Next;
            if (range is { IsFinished: false, Deliveries: 0 }) return;
            ShareRange last = ranges.Count > 0 ? ranges[^1] : default;
            if (range.IsFinished && range.First == start) start = range.Next;
            else if (last.Next == range.First && last with { First = range.First, Next = range.Next } == range)
                ranges[^1] = last with { Next = range.Next };
            else ranges.Add(range);
        }
    }
}
