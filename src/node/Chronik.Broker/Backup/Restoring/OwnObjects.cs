using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The partition's objects in the store that its new cluster has taken.</summary>
internal sealed class OwnObjects(IObjectStore store, PartitionId id, RestoredPartition plan, CancellationToken cancellation)
    : SourceObjects(store, id, plan, cancellation)
{
    private const int LookedUpMax = 500;

    protected override string AdviceOnDamage => ReplaceOrDelete;

    /// <summary>Without ranges, the end is the log's start and not 0, so that the objects before the start still get deleted.</summary>
    public override (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced(int requests)
    {
        IReadOnlyList<RemoteRange> ranges = FindRemaining(requests);
        return (ranges, ranges is [.., var last] ? last.Next : Plan.Begin);
    }

    /// <summary>
    /// The old cluster may have deleted objects since the plan was made. A range that is not downloaded always counts, so that the operator
    /// can put a missing object back.
    /// </summary>
    private IReadOnlyList<RemoteRange> FindRemaining(int requests)
    {
        RangeSequence planned = RangeSequence.Of(Plan.Chosen().Where(Plan.MayReference));
        Lazy<RangeSequence> stored = new(() => ListObjects().Ranges);
        HashSet<RemoteRange> gone = FindGone(RangeSequence.Of(planned.Where(range => !Plan.StaysInStore(range))), stored, requests);
        if (gone.Count == 0) return planned;
        KafkaOffset irreplaceableTo = planned.LastOrDefault(range => range.IsRewritten || Plan.StaysInStore(range)).Next;
        KafkaOffset begin = Plan.Begin;
        RangeSequence others = RangeSequence.Of(stored.Value.Where(IsOther).OrderBy(range => range.First.Value));
        gone.UnionWith(FindGone(others, stored, requests));
        List<RemoteRange> remaining = RemoteRanges.WithoutDeleted(RemoteRanges.ChooseKept(
            [.. planned.TakeWhile(range => range.Next <= irreplaceableTo)], planned.Concat(others).Where(range => !gone.Contains(range))));

        // The log has the records of a gap that a joined object spans. It cannot refer to a part of that object, so it copies them again.
        List<RemoteRange> joined = [.. stored.Value.Where(range => range.IsJoined)];
        for (int i = 1; i < remaining.Count; i++)
        {
            KafkaOffset end = remaining[i - 1].Next;
            if (end < remaining[i].First && joined.Exists(range => range.First < end && end < range.Next)) return remaining[..i];
        }

        return remaining;

        bool IsOther(RemoteRange range) => range.Next > begin && range.First >= irreplaceableTo && planned.IndexOf(range) < 0
            && Plan.MayReference(range) && !Plan.HasCutOff(range);
    }

    /// <summary>
    /// A listing may still show an object that was just deleted, so each is looked up. For many, that would double the restore's requests.
    /// Then the listing decides, and the leader's first check copies again what it has shown wrongly.
    /// </summary>
    private HashSet<RemoteRange> FindGone(RangeSequence ranges, Lazy<RangeSequence> stored, int requests)
    {
        List<RemoteRange> doubtful = [.. ranges.Count <= LookedUpMax ? ranges : Unlisted(ranges, stored.Value)];
        bool[] exists = ConcurrentRequests.Select(doubtful, requests, range => Store.Exists(KeyOf(range), Cancellation));
        return [.. doubtful.Where((_, index) => !exists[index])];
    }

    private static IEnumerable<RemoteRange> Unlisted(RangeSequence ranges, RangeSequence stored)
    {
        bool[] isListed = new bool[ranges.Count];
        foreach (int index in stored.Select(ranges.IndexOf).Where(index => index >= 0)) isListed[index] = true;
        return ranges.Where((_, index) => !isListed[index]);
    }
}
