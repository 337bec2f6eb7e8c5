using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// What a leader knows about its partition's copy, beyond the ranges in the log. It lasts for one epoch. The store's thread changes it.
/// </summary>
internal sealed class PartitionBackup(Partition partition, LeaderEpoch epoch)
{
    private const long Never = long.MaxValue;

    private long _behindSince = Never;
    private volatile bool _isWhole;
    private long _wantedTo;

    public Partition Partition => partition;

    public LeaderEpoch Epoch => epoch;

    /// <summary>The timestamp of the last <see cref="Reconciler"/>. Nothing is copied or deleted while it is null.</summary>
    public long? CheckedAt { get; set; }

    /// <summary>False until this leader tries to write a range.</summary>
    public bool HasWritten { get; set; }

    /// <summary>When a check first found an object of a later epoch.</summary>
    public long? SawLaterEpochAt { get; set; }

    /// <summary>Ranges whose objects are gone, and which the local log has.</summary>
    public Queue<RemoteRange> Missing { get; } = new();

    /// <summary>Ranges whose objects are damaged, or gone although only the store had them.</summary>
    public List<RemoteRange> Lost { get; } = [];

    /// <summary>Keys of any partition's objects in which a verification has found damage. Thread-safe.</summary>
    public IReadOnlyList<string> Suspects { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>An object that is written, but not in the log.</summary>
    public RemoteRange? Unconfirmed { get; set; }

    public BackupStep LastStep { get; set; }

    public RunningRewrite? Rewrite { get; set; }

    /// <summary>The state of the compaction for which the copy was small enough.</summary>
    public object? WeighedFor { get; set; }

    public PendingPositions Positions { get; } = new();

    /// <summary>Since when the records before an offset have waited; null if none waits.</summary>
    public (KafkaOffset Before, long Since)? Waiting { get; set; }

    /// <summary>Since when the copy has not been whole.</summary>
    public long? DoubtfulSince { get; set; }

    /// <summary>Since when the store has lacked anything; null if it has everything. Thread-safe.</summary>
    public long? BehindSince => Volatile.Read(ref _behindSince) is not Never and var since ? since : null;

    /// <summary>True if a restore would find the ranges of the log. Thread-safe.</summary>
    public bool IsWhole { get => _isWhole; set => _isWhole = value; }

    /// <summary>The records before it do not wait for the upload interval. Thread-safe.</summary>
    public KafkaOffset WantedTo { get => new(Volatile.Read(ref _wantedTo)); set => Volatile.Write(ref _wantedTo, value.Value); }

    /// <summary>
    /// Where the next range begins. The log of a standby that took over during a snapshot may begin after the last range. All three offsets
    /// are of one moment: an object that skipped newly deleted records, and named the former start of the log, would make a restore bring
    /// deleted records back.
    /// </summary>
    public static KafkaOffset EndOf(PartitionView view) =>
        new(Math.Max(view.Remote.End.Value, Math.Max(view.LogStartOffset.Value, view.LocalStartOffset.Value)));

    /// <summary>False if some of a range's records are only in the store.</summary>
    public static bool IsLocal(RemoteRange range, PartitionView view) =>
        range.First >= view.LocalStartOffset || view.LocalStartOffset <= view.LogStartOffset;

    /// <summary>The store may no longer agree with the log, so it must be checked before anything else.</summary>
    public void Invalidate() => (CheckedAt, IsWhole) = (null, false);

    /// <summary>Updates <see cref="BehindSince"/>.</summary>
    public void Publish() =>
        Volatile.Write(ref _behindSince, Math.Min(Waiting?.Since ?? Never, Math.Min(DoubtfulSince ?? Never, Positions.ChangedAt ?? Never)));
}
