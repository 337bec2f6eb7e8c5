using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Finds objects that have the records of one that is gone: a later leader's upload, the object into which it was joined, or its parts. A
/// rewritten object neither has a stand-in nor is one.
/// </summary>
internal static class StandIns
{
    /// <summary>The stand-ins with records from an offset on: first those that have this offset, the latest leader's first.</summary>
    public static IEnumerable<RemoteRange> For(RemoteRange gone, KafkaOffset from, IEnumerable<RemoteRange> stored) => stored
        .Where(other => other.First < gone.Next && other.Next > from && MayStandIn(other, gone))
        .OrderBy(other => Math.Max(other.First.Value, from.Value)).ThenByDescending(other => (other.Epoch.Value, other.Next));

    /// <summary>Stand-ins for all offsets of a range, in order; null if there are not enough.</summary>
    public static List<RemoteRange>? Covering(RemoteRange gone, IEnumerable<RemoteRange> stored)
    {
        List<RemoteRange> near = [.. stored.Where(gone.Overlaps)];
        List<RemoteRange> chain = [];
        for (KafkaOffset from = gone.First; from < gone.Next; from = chain[^1].Next)
        {
            RemoteRange found = For(gone, from, near.Where(other => other.First <= from)).FirstOrDefault();
            if (found.Next <= from) return null;
            chain.Add(found);
        }

        return chain;
    }

    /// <summary>An earlier leader's object counts only as a part, because an earlier cluster may have had other records there.</summary>
    private static bool MayStandIn(RemoteRange other, RemoteRange gone)
    {
        if (other.IsRewritten || gone.IsRewritten || other == gone) return false;
        return other.Epoch.Value >= gone.Epoch.Value || (gone.IsJoined && gone.IsOfSameCluster(other));
    }
}
