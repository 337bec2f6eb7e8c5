using Chronik.Broker.Partitions;

namespace Chronik.Broker.Backup;

/// <summary>Asks for a restore point with all that is acknowledged now, and blocks until the store has it. On any node.</summary>
internal sealed class PointWait(PartitionBackups backups, IReplicaCalls replicas, ObjectStoreOptions options)
{
    private const int PollsInCheck = 10;

    private readonly NodePoints _points = backups.Points;
    private readonly TimeProvider _time = backups.Node.Time;

    public string Obstacle => _points.ControllerReport switch
    {
        { LeftOut: [var first, ..] } => $"the restore point leaves out {first}",
        { Obstacle: { } obstacle } => $"the restore point waits for {obstacle}",
        _ => "the controller has not stored the restore point yet",
    };

    /// <summary>Waits for a point that leaves nothing out. False if the caller gives up.</summary>
    public bool Await(Func<bool> keepsWaiting, CancellationToken cancellation)
    {
        long requestedAt = _points.RequestPoint();
        while (true)
        {
            PublishedPoint point = _points.Published;
            bool isNew = point.Covers(requestedAt);
            if (isNew && point.Note!.IsComplete) return true;
            if (!keepsWaiting()) return false;
            replicas.Pause(isNew ? options.CheckInterval : options.CheckInterval / PollsInCheck, cancellation);
            if (isNew) requestedAt = _points.RequestPoint();
        }
    }

    /// <summary>Gives up when the point has the same obstacle for a while, such as a long transaction.</summary>
    public bool AwaitWhileAdvancing(CancellationToken cancellation)
    {
        long began = _time.GetTimestamp();
        (string Obstacle, long Since) last = (Obstacle, began);
        return Await(KeepsWaiting, cancellation);

        bool KeepsWaiting()
        {
            if (Obstacle != last.Obstacle) last = (Obstacle, _time.GetTimestamp());
            return _time.GetElapsedTime(last.Since) < options.PointPatience && _time.GetElapsedTime(began) < options.UploadPatience;
        }
    }
}
