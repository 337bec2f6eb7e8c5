using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Simulation.Checks;

/// <summary>
/// A backup never gets worse by running. Deleted records may have been replaced by others, in any partition. So a restore may leave them
/// out only if it brings all records that were committed before their deletion.
/// </summary>
internal sealed class DeletionChecker(Simulation sim, RestoreChecker restore)
{
    private readonly List<Deletion> _waiting = []; // These do not count for a restore yet.
    private readonly Dictionary<Group, HashSet<RemoteRange>> _inPoints = []; // The objects that any restore point has brought.

    /// <summary>A new start of a log is committed.</summary>
    public void RecordsDeleted(Group group, KafkaOffset from, KafkaOffset to) =>
        _waiting.Add(new Deletion(group, from, to, restore.Committed()));

    public void TopicDeleted(Group group) => _waiting.Add(new Deletion(group, KafkaOffset.Zero, To: null, restore.Committed()));

    /// <summary>The surviving node may not know of a deletion, or lack records before it.</summary>
    public void TakenOver() => _waiting.Clear();

    /// <summary>A restore point promises its records, even if the log has not recorded their upload.</summary>
    public void PointPublished()
    {
        if (restore.Plan() is not { } plan) return;
        foreach (Group group in sim.Topics.Living.Skip(1).Where(restore.IsInPoint))
        {
            if (plan.TryFind(group.Id) is not { } planned) continue;
            if (!_inPoints.TryGetValue(group, out HashSet<RemoteRange>? ranges)) _inPoints[group] = ranges = [];
            ranges.UnionWith(planned.Chosen());
        }
    }

    /// <summary>Call it after an object is created or deleted. All disks may be lost at this moment.</summary>
    public void StoreChanged(string key, bool isDeleted)
    {
        if (sim.Successor is not null || !_waiting.Exists(deletion => MayCount(deletion, key, isDeleted))) return;
        if (restore.Plan() is not { } plan) return;
        foreach (Deletion deletion in _waiting.FindAll(deletion => Counts(deletion, plan)))
        {
            _waiting.Remove(deletion);
            KafkaOffset? begin = plan.TryFind(deletion.Group.Id)?.Begin;
            if (begin < deletion.To && !TakesRecords(deletion with { To = begin }, plan))
            {
                _waiting.Add(deletion with { From = begin.Value }); // The first copy has begun among the deleted records.
                continue;
            }

            if (!TakesRecords(deletion, plan) || ReplacesLostTombstones(deletion, plan, key)) continue;
            string what = deletion.To is { } to ? $"of {deletion.From} to {to}" : "of the topic";
            restore.Require(plan, deletion.Before, $"group {deletion.Group.Check.Name}: with {key}, the deletion {what} counts");
        }
    }

    /// <summary>A plan costs too much to be made for each object.</summary>
    private static bool MayCount(Deletion deletion, string key, bool isDeleted)
    {
        if (key.StartsWith("points/", StringComparison.Ordinal)) return !isDeleted;
        if (deletion.To is null) return !isDeleted && key.StartsWith(StoreKeys.Clusters, StringComparison.Ordinal);
        PartitionId id = deletion.Group.Id;
        if (StoreKeys.RangeOf(id, key) is not { } range)
            return !isDeleted && key.StartsWith(StoreKeys.Partition(id), StringComparison.Ordinal);
        bool mayReplaceDeleted = range.First > deletion.From && range.First <= deletion.To;
        return isDeleted || range.LogStart > deletion.From || mayReplaceDeleted;
    }

    private static bool Counts(Deletion deletion, RestorePlan plan)
    {
        RestoredPartition? planned = plan.TryFind(deletion.Group.Id);
        return deletion.To is null ? planned is null : planned?.Begin > deletion.From;
    }

    /// <summary>
    /// False if neither the log nor a restore point has relied on an object with the deleted records, or if a new topic needs the name of
    /// the deleted one.
    /// </summary>
    private bool TakesRecords(Deletion deletion, RestorePlan plan)
    {
        RemoteRangeChecker copy = sim.Store!.Check.Of(deletion.Group);
        IEnumerable<RemoteRange> reliedOn = copy.EverNamed.Concat(_inPoints.GetValueOrDefault(deletion.Group, []));
        if (deletion.To is { } to) return reliedOn.Any(range => range.Next > deletion.From && range.First < to);
        return copy.Ranges.Count > 0 && !plan.Topics.Any(topic => topic.Topic.Name == deletion.Group.Topic);
    }

    /// <summary>
    /// If tombstones expire during a pause in copying, only a rewrite can copy the newer records, and it cannot be mixed with older
    /// objects. So a restore takes it although it lacks the deleted records (docs/decisions/deletion-order.md).
    /// </summary>
    private bool ReplacesLostTombstones(Deletion deletion, RestorePlan plan, string key) =>
        restore.WasPaused(deletion.Group) && deletion.Group.HasDroppedUncopiedTombstones && plan.TryFind(deletion.Group.Id)?.List == key;

    /// <param name="To">Null if the partition's topic is deleted.</param>
    /// <param name="Before">The ends of all partitions at that moment.</param>
    private sealed record Deletion(Group Group, KafkaOffset From, KafkaOffset? To, Dictionary<Group, long> Before);
}
