using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Holds a deletion back from the store until the store has all records that were written before it, in any partition. Records are often
/// deleted because others replace them: a coordinator's new state, a schedule's delivery, a client's output. A restore that knew only the
/// deletion would bring back neither. Only the scheduler's thread calls this class.
/// </summary>
/// <remarks>
/// Since level 7, a deletion waits for the next restore point. Below it, one barrier serves all deletions that this node had seen when the
/// barrier began. Both usually wait for the uploads that come by themselves, so retention causes no extra objects.
/// A "round" is one such barrier with its deletions. A deletion is queued as an action that releases it; each scan rebuilds the queue.
/// </remarks>
internal sealed class DeletionGate(BackupContext context)
{
    private const int RoundsMax = 3; // A topic may always lose records before their upload. That must not keep all deletions waiting.
    private const int IntervalsInQuarter = 8; // Deletions hurry unless this many upload intervals fit into key.erase.ms / 4.
    private const int PollsInInterval = 10;

    private List<Action> _waiting = [];
    private PublishedPoint? _point;
    private Round? _round;
    private long? _hurriedAt; // When a round was last repeated in a hurry.

    public bool IsWaiting => _waiting.Count > 0;

    public bool IsUrgent { get; private set; }

    /// <summary>Empties the queue. If the restore point is new, first releases the deletions that have waited for it.</summary>
    public void BeginScan(PublishedPoint point)
    {
        if (point != _point)
            foreach (Action release in point.Note?.Deletions ?? []) release();
        _point = point;
        _waiting = [];
        IsUrgent = false;
    }

    /// <summary>Queues a new log start offset, and objects that the last restore point may need.</summary>
    public void Observe(PartitionBackup backup, PartitionView view)
    {
        bool isErasureUrgent = PartitionErasure.QuarterOf(view.Config) / IntervalsInQuarter < context.Options.UploadInterval;
        CopyState state = backup.State;
        if (state.Pinned is { IsReleased: false } pinned)
            QueueDeletion(() => backup.Apply(now => now.WithReleased(pinned)), isUrgent: isErasureUrgent);
        if (state.Settled.Start >= view.LogStartOffset || context.Node.Level < FeatureLevel.Recoverable) return;
        SettledLog log = new(view.LogStartOffset, view.Remote);
        // A deliberate bug that the simulator must find: the deletion is released without waiting.
        if (context.Options.PlantedFault == BackupFault.DeleteBeforeCopy) Release();
        if (!state.IsStartKnown || !view.HasCopy()) return;
        QueueDeletion(Release, isUrgent: isErasureUrgent || backup.State.Settled.Start < backup.Requests.LastFlush.LogStart);

        void Release() => backup.Apply(now => now.WithSettled(log));
    }

    /// <summary>Queues a deletion, and does not block. Call it in each scan until the action has run.</summary>
    /// <param name="isUrgent">True to make all partitions upload at once.</param>
    public void QueueDeletion(Action release, bool isUrgent)
    {
        _waiting.Add(release);
        IsUrgent |= isUrgent;
    }

    public void EndScan()
    {
        context.Backups.Points.Deletions = _waiting;
        if (!IsWaiting || context.Node.Level >= FeatureLevel.Verifiable) _round = null;
        else if (_round is null || (IsUrgent && !_round.Barrier.Hurries)) _round = Begin(_waiting, IsUrgent, number: 1);
    }

    public Job? NextPoll()
    {
        ObjectStoreOptions options = context.Options;
        if (_round is not { } round) return null;
        if (!round.Barrier.IsPollDue(options.CheckInterval / 2, options.UploadInterval / PollsInInterval)) return null;
        return new Job(cancellation => round.Barrier.PollIsReached(cancellation) ? JobResult.Done(() => End(round)) : JobResult.Waits);
    }

    private Round Begin(List<Action> releases, bool hurries, int number) =>
        new(new BackupBarrier(context.Backups, context.Replicas, BarrierScope.Records) { Hurries = hurries }, releases, number);

    /// <summary>
    /// Releases the round's deletions, or begins another round if records were deleted before their upload. Later records may have replaced
    /// those, and must be copied first.
    /// </summary>
    private void End(Round round)
    {
        if (round != _round) return;
        if (round.Barrier.HasMissedRecords && round.Number < RoundsMax)
        {
            // A topic that is trimmed all the time must not make the cluster upload all the time.
            TimeProvider time = context.Node.Time;
            bool mayHurry = _hurriedAt is not { } at || time.GetElapsedTime(at) >= context.Options.UploadInterval;
            if (mayHurry) _hurriedAt = time.GetTimestamp();
            _round = Begin(round.Releases, hurries: mayHurry || round.Barrier.Hurries, round.Number + 1);
            return;
        }

        foreach (Action release in round.Releases) release();
        _round = null;
    }

    private sealed record Round(BackupBarrier Barrier, List<Action> Releases, int Number);
}
