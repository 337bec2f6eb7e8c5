namespace Chronik.Broker.Backup;

/// <summary>Confirms that this cluster still owns the store: before work begins, and once in each check interval while it lasts.</summary>
/// <remarks>
/// It also starts the periodic "check": it tests that the owner's object is still in the store, and advances
/// <see cref="BackupContext.CheckedSince"/>, so that all leaders compare their copies with the store again. After a take-over,
/// <see cref="StoreSuccession"/> tries to make this cluster the owner.
/// </remarks>
internal sealed class OwnershipWatch
{
    private static readonly TimeSpan ForeignStorePause = TimeSpan.FromMinutes(1);

    private readonly BackupContext _context;
    private readonly TimeProvider _time;
    private readonly StoreSuccession _succession;
    private long? _answeredAt; // When the store last answered; null if the answer no longer counts.
    private bool _isOwner;
    private bool _isStoreNeeded;
    private bool _isRestoring;

    public OwnershipWatch(BackupContext context)
    {
        _context = context;
        _time = context.Node.Time;
        _succession = new StoreSuccession(context.Node, context.Partitions, context.Store, context.Options);
        Lane = new JobLane(Next);
    }

    public JobLane Lane { get; }

    /// <summary>True if jobs may use the store.</summary>
    public bool IsConfirmed => _isOwner && _context.Ownership.IsOwner;

    /// <summary>Why this cluster copies nothing; null unless the store belongs to another one.</summary>
    public string? Problem { get; private set; }

    private TimeSpan AnswerAge => _answeredAt is { } at ? _time.GetElapsedTime(at) : TimeSpan.MaxValue;

    /// <summary>A confirmation lasts while the next one is under way, so a slow store does not pause the work.</summary>
    public void ExpireIfOld()
    {
        if (Lane.State != LaneState.Running && AnswerAge > 3 * _context.Options.CheckInterval) _isOwner = false;
    }

    /// <summary>Call it in each scan, before the lane is asked.</summary>
    public void Observe(bool isStoreNeeded, bool isRestoring)
    {
        bool hasJustLost = _isOwner && !_context.Ownership.IsOwner; // A job has noticed it. The next confirmation reports it.
        if (hasJustLost) Invalidate();
        _isStoreNeeded = isStoreNeeded || hasJustLost;
        _isRestoring = isRestoring;
    }

    /// <summary>Makes all further jobs wait for a new confirmation.</summary>
    public void Invalidate()
    {
        _isOwner = false;
        if (Problem is null) _answeredAt = null;
    }

    private Job? Next()
    {
        long checkedSince = _context.CheckedSince;
        bool isCheckDue = checkedSince < _context.Backups.CheckWantedAt
            || _time.GetElapsedTime(checkedSince) >= _context.Options.ComparisonInterval;
        // Another cluster's store is asked seldom, unless a restore or a take-over is about to make this cluster the owner.
        bool isForeign = Problem is not null && !_isRestoring && !_succession.IsPossible;
        bool isDue = _isStoreNeeded && AnswerAge >= (isForeign ? ForeignStorePause : _context.Options.CheckInterval);
        if (!isCheckDue && !isDue) return null;
        long began = _time.GetTimestamp();
        return new Job(cancellation =>
        {
            Confirm(isCheckDue, cancellation);
            return JobResult.Done(() => TakeResult(isCheckDue ? began : null));
        });
    }

    private void Confirm(bool isCheck, CancellationToken cancellation)
    {
        StoreOwnership ownership = _context.Ownership;
        if (isCheck) ownership.RepairOwnerObject(cancellation);
        if (!ownership.Confirm(cancellation) && _succession.TryTake(cancellation)) ownership.Confirm(cancellation);
    }

    private void TakeResult(long? checkedAt)
    {
        _answeredAt = _time.GetTimestamp();
        _isOwner = _context.Ownership.IsOwner;
        _context.Status.SetIsOwner(_isOwner);
        string watching = $"watching whether the old cluster still uses {_context.Store.Name}";
        if (_isOwner) Problem = null;
        else Problem = _succession.IsPossible ? watching : _context.Ownership.Refusal;
        if (checkedAt is not { } at) return;
        _context.CheckedSince = at;
        _context.Backups.Prune();
    }
}
