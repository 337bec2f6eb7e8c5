using Chronik.Broker.ObjectStore;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The offsets of a partition that a restore point has, and that the store lacked when it was noted.</summary>
internal sealed record NeededRecords(PartitionId Id, string Name, long From, long To);

/// <summary>Makes the leaders copy the records of a noted point. It blocks.</summary>
internal sealed class PointUpload(BackupContext context, IReadOnlyList<NeededRecords> needed, CancellationToken cancellation)
{
    private readonly BackupBarrier _barrier = new(context.Backups, context.Replicas, BarrierScope.Records)
    {
        Topics = needed.Select(records => records.Id.Topic).ToHashSet(),
        Ends = needed.ToDictionary(records => records.Id, records => records.To),
    };

    private PointObstacle? Slowest => _barrier.Slowest is { } mark ? new PointObstacle($"{mark.Name}", mark.Obstacle!) : null;

    /// <summary>Returns why the point must be given up; null once the store has all its records.</summary>
    /// <param name="keepsWaiting">Gets the partition that the point waits for.</param>
    public PointObstacle? Run(Func<PointObstacle?, bool> keepsWaiting)
    {
        if (!_barrier.Await(context.Options.CheckInterval, () => keepsWaiting(Slowest), cancellation)) return Slowest;
        return needed.FirstOrDefault(records => !IsStored(records)) is { } lost
            ? new PointObstacle(lost.Name, "its records were deleted before their copy, or copying was turned off")
            : null;
    }

    /// <summary>A leader also reports deleted records as copied. For those, only a listing shows whether the store got them.</summary>
    private bool IsStored(NeededRecords records)
    {
        if (_barrier.LastAnswerOf(records.Id) is not { IsWhole: true } last || last.CopiedTo < records.To) return false;
        if (records.From >= records.To || last.LogStart <= records.From) return true;
        IEnumerable<StoredObject> objects = context.Store.List(StoreKeys.Partition(records.Id), cancellation);
        List<RemoteRange> ranges = RemoteRanges.ChooseKept([], StoreKeys.RangesAmong(objects, records.Id));
        return RemoteRanges.CountOffsets(ranges, records.From, records.To) == records.To - records.From;
    }
}
