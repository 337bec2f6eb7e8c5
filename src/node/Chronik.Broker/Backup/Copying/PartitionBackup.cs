using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// A partition's backup during one leader epoch. Only the scheduler's thread changes it: jobs get a <see cref="StepInput"/>, and return a
/// <see cref="StepResult"/>. Any thread may read the published values, and add to <see cref="Requests"/>.
/// </summary>
internal sealed class PartitionBackup(Partition partition, LeaderEpoch epoch, long createdAt)
{
    private readonly BacklogAge _age = new(createdAt);
    private (KafkaOffset From, KafkaOffset To) _measuredOffsets;
    private long _backlogBytes;
    private CleaningState? _sizeCheckedFor; // The state of the compaction for which the copy was small enough.
    private JobLane? _lane;

    public Partition Partition => partition;

    public LeaderEpoch Epoch => epoch;

    public BackupRequests Requests { get; } = new();

    public PendingPositions Positions { get; } = new();

    public CopyState State { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = CopyState.Unknown;

    /// <summary>The uncopied records, as of the scheduler's last look.</summary>
    public Backlog Backlog { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } =
        new(0, createdAt, KafkaOffset.Unknown);

    /// <summary>The last timestamp at which the scheduler saw the backup whole, or else the time of this object's creation.</summary>
    public long WholeAt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = createdAt;

    public JobLane LaneFor(PartitionSteps steps) => _lane ??= new JobLane(() => steps.NextJob(this)) { Partition = partition };

    public void Apply(Func<CopyState, CopyState> change) => State = change(State);

    public void NoteWhole(long now) => WholeAt = now;

    /// <summary>
    /// Updates <see cref="Backlog"/>. Records are "inherited" if they were there at this leader's first call, or while copying was off.
    /// </summary>
    public void MeasureBacklog(PartitionView view, long now)
    {
        KafkaOffset from = view.Config.IsCopied ? view.UncopiedFrom() : view.HighWatermark;
        bool isInherited = Backlog.InheritedTo == KafkaOffset.Unknown || !view.Config.IsCopied;
        KafkaOffset inheritedTo = isInherited ? view.HighWatermark : Backlog.InheritedTo;
        long since = _age.SampleOldestArrival(from, view.HighWatermark, now);
        if (_measuredOffsets != (from, view.HighWatermark)) _backlogBytes = from < view.HighWatermark ? BytesFrom(from, view) : 0;
        _measuredOffsets = (from, view.HighWatermark);
        Backlog = new Backlog(_backlogBytes, since, inheritedTo);
    }

    /// <summary>Only a compaction lets the copy outgrow the log, so a "no" is remembered until the next one.</summary>
    public bool IsTooLarge(PartitionView view)
    {
        CleaningState cleaning = view.Log.Cleaning;
        if (ReferenceEquals(_sizeCheckedFor, cleaning)) return false;
        if (CopyRewrite.IsTooLarge(view)) return true;
        _sizeCheckedFor = cleaning;
        return false;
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
