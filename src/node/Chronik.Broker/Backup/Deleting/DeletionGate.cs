using Chronik.Broker.Partitions;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Holds a deletion back from the store until the store has all records that were written before it, in any partition. Records are often
/// deleted because others replace them: a coordinator's new state, a schedule's delivery, a client's output. A restore that knew only the
/// deletion would bring back neither. Only the scheduler's thread calls this class.
/// </summary>
/// <remarks>
/// A deletion waits for the next restore point. That usually waits for the uploads that come by themselves, so retention causes no extra
/// objects. A deletion is queued as an action that releases it; each scan rebuilds the queue.
/// </remarks>
internal sealed class DeletionGate(BackupContext context)
{
    private const int IntervalsInQuarter = 8; // Deletions hurry unless this many upload intervals fit into key.erase.ms / 4.

    private List<Action> _waiting = [];
    private PublishedPoint? _point;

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
        if (state.Settled.Start >= view.LogStartOffset) return;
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

    public void EndScan() => context.Backups.Points.Deletions = _waiting;
}
