using Chronik.Broker.ObjectStore;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The offsets of a partition that belong to a restore point, but were not in the store when the point was taken.</summary>
internal sealed record NeededRecords(PartitionId Id, string Name, long From, long To);

/// <summary>Makes the leaders copy the records that a new restore point needs, and blocks until the store has them.</summary>
internal sealed class PointUpload(
    BackupContext context, IReadOnlyList<NeededRecords> needed, AttemptObstacles obstacles, CancellationToken cancellation)
{
    private readonly TimeProvider _time = context.Node.Time;
    private readonly Dictionary<PartitionId, (long CopiedTo, long At)> _progress = [];

    // The barrier polls the leaders until each partition is copied up to its offset in Ends.
    private readonly BackupBarrier _barrier = new(context.Backups, context.Replicas, BarrierScope.Records)
    {
        Topics = needed.Select(records => records.Id.Topic).ToHashSet(),
        Ends = needed.ToDictionary(records => records.Id, records => records.To),
    };

    /// <summary>True once the store has the records of all partitions that the point does not leave out.</summary>
    /// <param name="keepsWaiting">Is called with the partition that the point waits for. Returns false to give up.</param>
    /// <param name="isStoreWorking">False while the store takes no objects at all. No partition is to blame then.</param>
    public bool TryRun(Func<PointObstacle?, bool> keepsWaiting, Func<bool> isStoreWorking)
    {
        bool isGivenUp = false;
        _barrier.Await(context.Options.CheckInterval, KeepsWaiting, cancellation);
        if (isGivenUp)
        {
            obstacles.Fail(_barrier.Slowest is { } slowest ? ObstacleOf(slowest) : new(TopicNames.ClusterMetadata, "it does not answer"));
            return false;
        }

        obstacles.StalledAt.Clear();
        foreach (BarrierMark stalled in _barrier.Pending)
        {
            obstacles.LeaveOut(ObstacleOf(stalled));
            obstacles.StalledAt[$"{stalled.Name}"] = CopiedToOf(stalled);
        }

        IEnumerable<NeededRecords> lost = needed.Where(records => !obstacles.LeftOut.ContainsKey(records.Name) && !IsStored(records));
        const string Cause = "its records were deleted before their copy, or copying was turned off";
        return obstacles.TryPass(PointStage.Stored, lost.Select(records => new PointObstacle(records.Name, Cause)));

        bool KeepsWaiting()
        {
            isGivenUp = !keepsWaiting(_barrier.Slowest is { } slowest ? ObstacleOf(slowest) : null);
            if (!isStoreWorking()) _progress.Clear();
            int stalled = _barrier.Pending.Count(HasStalled); // Each must be asked, so that its progress is noted.
            return !isGivenUp && (_barrier.AwaitsMetadata || stalled < _barrier.Pending.Count);
        }
    }

    private static PointObstacle ObstacleOf(BarrierMark mark) => new($"{mark.Name}", mark.Obstacle!);

    private static long CopiedToOf(BarrierMark mark) => mark.LastAnswer?.CopiedTo ?? -1;

    /// <summary>A partition whose copy advances will get there, however long it takes. One that is still stuck gets little time.</summary>
    private bool HasStalled(BarrierMark mark)
    {
        long copiedTo = CopiedToOf(mark);
        bool isStill = _progress.TryGetValue(mark.Id, out (long CopiedTo, long At) last) && last.CopiedTo == copiedTo;
        if (!isStill) _progress[mark.Id] = last = (copiedTo, _time.GetTimestamp());
        TimeSpan waited = _time.GetElapsedTime(last.At);
        if (waited >= context.Options.MaxPointDelay) return true;
        return waited >= context.Options.UploadPatience && obstacles.StalledAt.TryGetValue($"{mark.Name}", out long at) && at == copiedTo;
    }

    /// <summary>A leader also reports deleted records as copied. For those, only a listing shows whether the store got them.</summary>
    private bool IsStored(NeededRecords records)
    {
        // IsWhole means that a restore would find all ranges that the leader's log lists.
        if (_barrier.LastAnswerOf(records.Id) is not { IsWhole: true } answer || answer.CopiedTo < records.To) return false;
        if (records.From >= records.To || answer.LogStart <= records.From) return true;
        RangeSequence stored = PartitionObjects.List(context.Store, records.Id, cancellation).Ranges;
        List<RemoteRange> ranges = RemoteRanges.ChooseKept([], stored.Where(range => range.Next.Value > records.From));
        // The log has not recorded an upload that ends after ListedTo. Another one may begin inside it, and replace it in a restore.
        long listedTo = answer.ListedTo ?? answer.CopiedTo;
        ranges.RemoveAll(range => range.Next.Value > listedTo && range is { IsJoined: false, IsRewritten: false });
        return RemoteRanges.CountOffsets(ranges, records.From, records.To) == records.To - records.From;
    }
}
