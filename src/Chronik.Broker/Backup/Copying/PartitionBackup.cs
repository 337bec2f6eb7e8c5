using System.Collections.Immutable;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>What a leader knows of its partition's objects.</summary>
/// <remarks>
/// <code>
///   Unchecked --reconcile--> Checked --begin a rewrite--> Rewriting --propose its ranges--> Replacing
///       ^--------------------------------------------------------'-------------------------------'
/// </code>
/// </remarks>
internal enum BackupPhase
{
    /// <summary>The leader has not compared the store with its log. It uploads and deletes nothing.</summary>
    Unchecked,

    /// <summary>The leader knows which of the log's ranges the store has.</summary>
    Checked,

    /// <summary>As <see cref="Checked"/>, and the leader writes new objects for records that the store has.</summary>
    Rewriting,

    /// <summary>The log may name the new objects, but a restore finds them only after the next check has written their list.</summary>
    Replacing,
}

/// <summary>
/// What a leader knows about its partition's backup, beyond the ranges in the log. It lasts for one epoch. While a job of its lane runs,
/// that job changes the phase and the objects; otherwise the scheduler does. Any thread may read the status.
/// </summary>
/// <remarks>
/// A deletion takes three steps: the log's start advances; the <see cref="DeletionGate"/> releases the new start, which is then "settled";
/// and the leader writes it to the store. So StoredStart &lt;= Settled.Start &lt;= the log's start.
/// A "check" is a comparison of the store with the log by the <see cref="Reconciler"/>.
/// </remarks>
internal sealed class PartitionBackup(Partition partition, LeaderEpoch epoch, long createdAt)
{
    private readonly BacklogAge _age = new(createdAt);
    private readonly Lock _lock = new();
    private volatile BackupPhase _phase;
    private volatile ImmutableList<RemoteRange> _missing = [];
    private volatile ImmutableList<RemoteRange> _lost = [];
    private volatile SettledLog _settled = new(KafkaOffset.Zero, null);
    private volatile Backlog _backlog = new(0, createdAt, KafkaOffset.Unknown);
    private (KafkaOffset From, KafkaOffset To) _measuredOffsets;
    private long _backlogBytes;
    private long _storedStart;
    private long _wantedTo;

    public Partition Partition => partition;

    public LeaderEpoch Epoch => epoch;

    public JobLane? Lane { get; set; }

    public BackupPhase Phase => _phase;

    /// <summary>True if a restore would find the ranges of the log. Read the log's view first.</summary>
    public bool IsWhole => _phase is BackupPhase.Checked or BackupPhase.Rewriting && _missing.IsEmpty;

    /// <summary>The last timestamp at which the scheduler saw the backup whole, or else the time of this object's creation.</summary>
    public long WholeAt { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = createdAt;

    /// <summary>The timestamp at which the last check began.</summary>
    public long CheckedAt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Ranges whose objects are gone, and which the local log has.</summary>
    public ImmutableList<RemoteRange> MissingRanges => _missing;

    /// <summary>Ranges whose objects are damaged, or gone although only the store had them.</summary>
    public ImmutableList<RemoteRange> LostRanges => _lost;

    /// <summary>Not null in the phases <see cref="BackupPhase.Rewriting"/> and <see cref="BackupPhase.Replacing"/>.</summary>
    public RunningRewrite? Rewrite { get; private set; }

    /// <summary>The log as of the last deletion that the <see cref="DeletionGate"/> has released.</summary>
    public SettledLog Settled => _settled;

    /// <summary>The start of the log as the store has it.</summary>
    public KafkaOffset StoredStart => new(Volatile.Read(ref _storedStart));

    /// <summary>True once a check has found the start that the store has.</summary>
    public bool IsStartKnown { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>The uncopied records, as of the scheduler's last look.</summary>
    public Backlog Backlog => _backlog;

    /// <summary>The records before this offset do not wait for the upload interval.</summary>
    public KafkaOffset WantedTo => new(Volatile.Read(ref _wantedTo));

    /// <summary>Positions and deletions from before this request do not wait for the upload interval.</summary>
    public FlushRequest LastFlushRequest { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = FlushRequest.None;

    public PendingPositions Positions { get; } = new();

    /// <summary>Null unless the cleaning waits for a restore point.</summary>
    public PinnedObjects? Pinned { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>False until this leader tries to write a range.</summary>
    public bool HasWritten { get; set; }

    /// <summary>True if the last check has found any range in the store.</summary>
    public bool HasFoundRanges { get; set; }

    /// <summary>When a check first found an object of a later epoch.</summary>
    public long? SawLaterEpochAt { get; set; }

    /// <summary>Keys of any partition's objects in which a verification has found damage.</summary>
    public IReadOnlyList<string> DamagedKeys { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>An object that is written, but not in the log.</summary>
    public RemoteRange? UnconfirmedRange { get; set; }

    public BackupStep LastStep { get; set; }

    /// <summary>The state of the compaction for which the copy was small enough.</summary>
    public object? SizeCheckedFor { get; set; }

    /// <summary>
    /// Where the next range begins. The log of a standby that took over during a snapshot may begin after the last range. Records that were
    /// deleted before their upload leave a gap.
    /// </summary>
    public static KafkaOffset CopyEndOf(PartitionView view) =>
        new(Math.Max(view.Remote.End.Value, Math.Max(view.LogStartOffset.Value, view.LocalStartOffset.Value)));

    /// <summary>The first record that the store lacks. A copy that was turned off and on again begins with the local log.</summary>
    public static KafkaOffset UncopiedFrom(PartitionView view) =>
        view.Remote.IsForgotten(view.LogStartOffset) ? view.LocalStartOffset : CopyEndOf(view);

    /// <summary>False if some of a range's records are only in the store.</summary>
    public static bool IsLocal(RemoteRange range, PartitionView view) =>
        range.First >= view.LocalStartOffset || view.LocalStartOffset <= view.LogStartOffset;

    /// <summary>True if the store has objects of this partition for a restore, or will get them.</summary>
    public static bool HasCopy(PartitionView view) => view.Remote.Ranges.IsEmpty
        ? view.Config.IsRemote && !view.Remote.IsForgotten(view.LogStartOffset)
        : !view.Config.IsCopyDeleted;

    /// <summary>True if a restore would bring deleted records back.</summary>
    public bool HasPendingDeletion(PartitionView view) => HasCopy(view) && StoredStart < view.LogStartOffset;

    /// <summary>
    /// Updates <see cref="Backlog"/>. Records are "inherited" if they were there at this leader's first call, or while copying was off.
    /// </summary>
    public void MeasureBacklog(PartitionView view, long now)
    {
        KafkaOffset from = view.Config.IsCopied ? UncopiedFrom(view) : view.HighWatermark;
        bool isInherited = _backlog.InheritedTo == KafkaOffset.Unknown || !view.Config.IsCopied;
        KafkaOffset inheritedTo = isInherited ? view.HighWatermark : _backlog.InheritedTo;
        long since = _age.SampleOldestArrival(from, view.HighWatermark, now);
        if (_measuredOffsets != (from, view.HighWatermark)) _backlogBytes = from < view.HighWatermark ? BytesFrom(from, view) : 0;
        _measuredOffsets = (from, view.HighWatermark);
        _backlog = new Backlog(_backlogBytes, since, inheritedTo);
    }

    /// <summary>Makes the records before an offset due for upload at once. False if they were due already.</summary>
    public bool TryHurryUploadTo(KafkaOffset end)
    {
        lock (_lock)
        {
            if (end.Value <= _wantedTo) return false;
            Volatile.Write(ref _wantedTo, end.Value);
            return true;
        }
    }

    /// <summary>The store may no longer agree with the log, so it must be checked before anything else.</summary>
    public void Invalidate()
    {
        _phase = BackupPhase.Unchecked;
        Rewrite = null;
    }

    public void CompleteCheck(long began, ImmutableList<RemoteRange> missing, ImmutableList<RemoteRange> lost)
    {
        _missing = missing;
        _lost = lost;
        CheckedAt = began;
        IsStartKnown = true;
        _phase = BackupPhase.Checked;
    }

    /// <summary>The store has the first missing object again, or the log no longer needs it.</summary>
    public void CompleteRepair() => _missing = _missing.RemoveAt(0);

    /// <summary>The first missing object cannot be made again.</summary>
    public void GiveUpRepair()
    {
        _lost = _lost.Add(_missing[0]);
        CompleteRepair();
    }

    public void ForgetLost(Predicate<RemoteRange> isUnneeded)
    {
        if (!_lost.IsEmpty) _lost = _lost.RemoveAll(isUnneeded);
    }

    public void BeginRewrite(RunningRewrite rewrite)
    {
        Rewrite = rewrite;
        _phase = BackupPhase.Rewriting;
    }

    public void BeginReplacing() => _phase = BackupPhase.Replacing;

    /// <summary>Allows the store to learn of the deletions up to this state of the log.</summary>
    public void ReleaseDeletions(SettledLog log)
    {
        lock (_lock)
        {
            if (log.Start > _settled.Start) _settled = log;
        }
    }

    /// <summary>
    /// Call it when the partition has no copy. The objects of a later copy would not be among the settled ranges, and so look unneeded.
    /// </summary>
    public void ForgetSettledRanges()
    {
        lock (_lock)
        {
            if (_settled.Remote is not null) _settled = new SettledLog(_settled.Start, null);
        }
    }

    /// <summary>Records that the store has this log start, or that a restore does not need it. The start is also settled.</summary>
    public void AdvanceStoredStart(KafkaOffset start)
    {
        ReleaseDeletions(new SettledLog(start, null));
        if (start > StoredStart) Volatile.Write(ref _storedStart, start.Value);
    }

    private static long BytesFrom(KafkaOffset from, PartitionView view)
    {
        try
        {
            return view.Log.RangesFrom(from).Sum(range => range.Bytes);
        }
        catch (StorageException)
        {
            return 1; // Stands for an unknown size. The upload reports the damage; the scheduler must go on with other partitions.
        }
    }
}

/// <summary>The records of a partition that wait for their upload.</summary>
/// <param name="Since">The timestamp at which the oldest of them arrived, unless it is inherited.</param>
/// <param name="InheritedTo">The age of the records before this offset is not known. Unknown until the first measurement.</param>
internal sealed record Backlog(long Bytes, long Since, KafkaOffset InheritedTo);

/// <summary>A request to store a partition's positions and deletions at once.</summary>
/// <param name="At">The timestamp of the request.</param>
/// <param name="LogStart">The start of the log at that time.</param>
internal sealed record FlushRequest(long At, KafkaOffset LogStart)
{
    public static readonly FlushRequest None = new(long.MinValue, KafkaOffset.Zero);
}
