using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Finds the records of missing objects on the other side of a join. A log that a take-over has set back may list parts that are joined and
/// deleted. And a joined object may get lost while its parts are still there.
/// </summary>
internal sealed class JoinRepair(PartitionView view, CopyListing listing)
{
    private readonly Lazy<KafkaOffset> _rewrittenTo = new(view.RewrittenTo);
    private readonly Lazy<List<RemoteRange>> _joined = new(() => [.. listing.Sources.Where(range => range.IsJoined)]);

    /// <summary>Unlisted objects with all records of a missing one; null if there are none.</summary>
    public List<RemoteRange>? FindSources(RemoteRange missing)
    {
        if (missing.First < _rewrittenTo.Value) return null;
        IEnumerable<RemoteRange> candidates = missing.IsJoined ? listing.Sources : _joined.Value;
        return StandIns.Covering(missing, candidates.Where(missing.IsOfSameCluster));
    }

    /// <summary>The first missing range, and those after it that the same sources have.</summary>
    public (List<RemoteRange> Parts, List<RemoteRange> Sources)? Plan(IReadOnlyList<RemoteRange> missing)
    {
        if (!view.Remote.Lists(missing[0]) || FindSources(missing[0]) is not { } sources) return null;
        List<RemoteRange> parts = [missing[0]];
        parts.AddRange(view.Remote.CoveringFrom(missing[0].Next).TakeWhile(sources[^1].Contains));
        return (parts, sources);
    }
}
