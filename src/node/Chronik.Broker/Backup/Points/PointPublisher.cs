using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Publishes restore points during one term of a controller. It asks all nodes once in each check interval whether they need one, so an
/// idle cluster causes no request to the store. Only the scheduler's thread calls it.
/// </summary>
/// <param name="metadata">The controller's log.</param>
internal sealed class PointPublisher(
    BackupContext context, StoreHeartbeat heartbeat, StoreDeletions deletions, Partition metadata, LeaderEpoch epoch)
{
    // Each attempt holds the commits of transactions back and causes uploads. So each failure adds a step to the backoff. A step is as long
    // as the last attempt, but between 1 and 6 check intervals.
    private const int BackoffStepsMax = 10;
    private const int CheckIntervalsInStepMax = 6;

    // An attempt may hold commits twice as long as the last one did, within these bounds. So slow disks and distant nodes get their points,
    // too.
    private static readonly TimeSpan ShortestHold = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time = context.Node.Time;
    private readonly PointHoldups _holdups = new(context.Node.Time, context.Options.MaxPointDelay);
    private volatile PointObstacle? _obstacle; // The job of an attempt reports its progress here.
    private PointReport? _published; // Null until the store is read.
    private RestorePoint? _newest;
    private (PointReport Published, long At)? _polled;
    private long? _dueSince;
    private int _failures;
    private (long Since, TimeSpan Length) _backoff;
    private TimeSpan _holdLimit = ShortestHold;
    private long _attempts;

    /// <summary>The topics in the last description of the cluster.</summary>
    public IReadOnlyList<StoredTopic> DescribedTopics { get; set; } = [];

    /// <summary>
    /// A job that reports the newest point to all nodes, and asks whether any needs the next one; null if no poll is due.
    /// </summary>
    public Job? NextPoll()
    {
        if (_published is not { } published) return null;
        bool isRecent = _polled is { } last && last.Published == published
            && _time.GetElapsedTime(last.At) < context.Options.CheckInterval / 2;
        bool isNeededHere = _dueSince is null && context.Backups.Points.NeedsPoint;
        if (isRecent && !isNeededHere) return null;
        _polled = (published, _time.GetTimestamp());
        TimeSpan overdue = _dueSince is { } since ? _time.GetElapsedTime(since) : TimeSpan.Zero;
        PointReport news =
            published with { Obstacle = _obstacle, Overdue = overdue, Age = (_time.GetUtcNow() - published.Time) ?? overdue };
        return new Job(Poll);

        JobResult Poll(CancellationToken cancellation)
        {
            PointRequest request = new(PointStep.Poll, news.Id) { News = news };
            bool isNeeded = context.Replicas.AskForPoint(request, nodes: null, cancellation).Any(answer => answer.NeedsPoint);
            return isNeeded ? JobResult.Done(MakePointDue) : JobResult.Waits;
        }

        void MakePointDue()
        {
            if (_published == published) _dueSince ??= _time.GetTimestamp();
        }
    }

    public Job? NextPoint()
    {
        if (!context.Ownership.IsOwner) return null;
        if (_published is null) return new Job(ReadNewest);
        // A partition that has recovered need not have changes that make a point due.
        bool retriesLeftOut = _newest?.LeftOut is not null && _time.GetElapsedTime(_backoff.Since) >= context.Options.UploadInterval;
        if (retriesLeftOut) _dueSince ??= _time.GetTimestamp();
        return _dueSince is not null && _time.GetElapsedTime(_backoff.Since) >= _backoff.Length ? Attempt() : null;
    }

    private JobResult ReadNewest(CancellationToken cancellation)
    {
        (string Key, byte[] Bytes)? found = RestorePoint.FindLatest(context.Store, context.Ownership.Number, cancellation);
        return JobResult.Done(TakeNewest);

        void TakeNewest()
        {
            try
            {
                _newest = found is var (key, bytes) ? StoredJson.ReadPoint(key, bytes) : null;
            }
            catch (ObjectStoreException)
            {
                // A damaged point must not keep the controller from writing a good one.
            }

            _published = ReportOf(_newest);
            if (_newest is null) _dueSince = _time.GetTimestamp();
        }
    }

    private Job Attempt()
    {
        _attempts++;
        PointId id = new(epoch.Value, _attempts);
        (IReadOnlyList<StoredTopic> described, RestorePoint? previous, TimeSpan holdLimit) = (DescribedTopics, _newest, _holdLimit);
        AttemptObstacles obstacles = _holdups.BeginAttempt(previous?.LeftOut?.Keys.AsEnumerable() ?? []);
        long began = _time.GetTimestamp();
        return new Job(Run);

        JobResult Run(CancellationToken cancellation)
        {
            PointAttempt attempt = new(context, metadata, id, obstacles, cancellation) { HoldLimit = holdLimit };
            bool isReady = attempt.TryNote()
                && new PointUpload(context, [.. attempt.Needed], obstacles, cancellation).TryRun(KeepsWaiting, IsStoreWorking);
            if (!isReady || !context.Ownership.Confirm(cancellation)) return Ended(point: null);
            RestorePoint noted = attempt.ToPoint(previous, described);
            noted.Write(context.Store, context.Ownership.Number, cancellation);
            deletions.TryDelete(typeof(RestorePoint), () => noted.DeleteOlder(context.Store, context.Ownership.Number, cancellation));
            return Ended(noted);

            JobResult Ended(RestorePoint? point) => JobResult.Done(() =>
            {
                _obstacle = obstacles.Failure;
                _holdups.EndAttempt(obstacles);
                NoteResult(point, attempt.HoldDuration, _time.GetElapsedTime(began));
            });
        }
    }

    private static PointReport ReportOf(RestorePoint? point) => new(point?.Id ?? default, point?.Time)
    {
        LeftOut = point?.LeftOut?.Select(entry => new PointObstacle(entry.Key, entry.Value)).ToList(),
    };

    private bool IsStoreWorking() => heartbeat.IsRecent(context.Options.CheckInterval);

    private bool KeepsWaiting(PointObstacle? awaited)
    {
        _obstacle = awaited;
        return metadata.PublishedView is { IsLeader: true } view && view.Epoch == epoch && context.Ownership.IsOwner;
    }

    /// <param name="point">Null if the attempt has failed.</param>
    private void NoteResult(RestorePoint? point, TimeSpan heldFor, TimeSpan duration)
    {
        _failures = point is null ? _failures + 1 : 0;
        TimeSpan check = context.Options.CheckInterval;
        TimeSpan step = TimeSpan.FromTicks(Math.Clamp(duration.Ticks, check.Ticks, CheckIntervalsInStepMax * check.Ticks));
        _backoff = (_time.GetTimestamp(), Math.Min(_failures, BackoffStepsMax) * step);
        if (heldFor > TimeSpan.Zero)
            _holdLimit = TimeSpan.FromTicks(Math.Clamp(2 * heldFor.Ticks, ShortestHold.Ticks, LongestHold.Ticks));
        if (point is null) return;
        _newest = point;
        _published = ReportOf(point) with { Pause = heldFor };
        _dueSince = null;
    }
}
