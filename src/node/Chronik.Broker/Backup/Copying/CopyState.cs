using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Replication;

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

/// <summary>What a leader knows about its partition's copy in the store, beyond the ranges in the log. Immutable.</summary>
/// <remarks>
/// A deletion takes three steps: the log's start advances; the <see cref="DeletionGate"/> releases the new start, which is then "settled";
/// and the leader writes it to the store. So StoredStart &lt;= Settled.Start &lt;= the log's start.
/// A "check" is a comparison of the store with the log by the <see cref="Reconciler"/>.
/// </remarks>
internal sealed record CopyState
{
    public static readonly CopyState Unknown = new();

    public BackupPhase Phase { get; init; }

    /// <summary>The timestamp at which the last check began.</summary>
    public long CheckedAt { get; init; }

    /// <summary>The same for this leader's first check; null until that has ended.</summary>
    public long? FirstCheckedAt { get; init; }

    /// <summary>True once a check has found the start that the store has.</summary>
    public bool IsStartKnown => FirstCheckedAt is not null;

    /// <summary>True if the last check has found any range in the store.</summary>
    public bool HasFoundRanges { get; init; }

    /// <summary>When a check first found an object of a later epoch.</summary>
    public long? SawLaterEpochAt { get; init; }

    /// <summary>Ranges whose objects are gone, and whose records the local log or other objects have.</summary>
    public ImmutableList<RemoteRange> MissingRanges { get; init; } = [];

    /// <summary>Ranges whose objects are damaged or archived, or gone although only the store had them.</summary>
    public ImmutableList<RemoteRange> LostRanges { get; init; } = [];

    /// <summary>False until this leader starts a job that may write a range.</summary>
    public bool HasWritten { get; init; }

    /// <summary>An object that is written, but not in the log.</summary>
    public RemoteRange? UnconfirmedRange { get; init; }

    /// <summary>Null if the store must be listed before objects are deleted.</summary>
    public CopyListing? Listing { get; init; }

    /// <summary>The limit up to which the ranges were searched for a join; null if they must be searched again.</summary>
    public KafkaOffset? JoinsPlannedTo { get; init; }

    /// <summary>The ranges that are joined next; null if there are none.</summary>
    public IReadOnlyList<RemoteRange>? PlannedJoin { get; init; }

    /// <summary>True from a join until the last of those that follow it. Only then are all their parts cleaned up.</summary>
    public bool HasJoined { get; init; }

    /// <summary>Not null in the phases <see cref="BackupPhase.Rewriting"/> and <see cref="BackupPhase.Replacing"/>.</summary>
    public RunningRewrite? Rewrite { get; init; }

    /// <summary>The log as of the last deletion that the <see cref="DeletionGate"/> has released.</summary>
    public SettledLog Settled { get; init; } = new(KafkaOffset.Zero, null);

    /// <summary>The start of the log as the store has it.</summary>
    public KafkaOffset StoredStart { get; init; }

    /// <summary>Null unless the cleaning waits for a restore point.</summary>
    public PinnedObjects? Pinned { get; init; }

    public CleaningRecord Cleaning { get; init; } = CleaningRecord.None;

    public BackupStep LastStep { get; init; }

    /// <summary>The lost ranges from which those before a log start are removed already.</summary>
    private (ImmutableList<RemoteRange>?, KafkaOffset) LostFrom { get; init; }

    /// <summary>True if a restore would find the ranges of the log. Read the log's view before this state.</summary>
    public bool IsWhole => Phase is BackupPhase.Checked or BackupPhase.Rewriting && MissingRanges.IsEmpty;

    /// <summary>True if a restore would bring deleted records back.</summary>
    public bool HasPendingDeletion(PartitionView view) => view.HasCopy() && StoredStart < view.LogStartOffset;

    /// <summary>The store may no longer agree with the log, so it must be checked before anything else.</summary>
    public CopyState Invalidated() => this with { Phase = BackupPhase.Unchecked, Rewrite = null, Listing = null, PlannedJoin = null };

    /// <summary>The objects of a later copy would not be among the settled ranges, and so look unneeded.</summary>
    public CopyState WithoutCopy() =>
        Invalidated() with { Settled = new SettledLog(Settled.Start, null), LostRanges = [], UnconfirmedRange = null };

    /// <summary>Forgets the lost ranges that have expired. An archiving rule may make them many, so each start is used only once.</summary>
    public CopyState WithoutLostBefore(KafkaOffset start) => LostRanges.IsEmpty || LostFrom == (LostRanges, start)
        ? this
        : WithLost(LostRanges.RemoveAll(range => range.Next <= start), start);

    /// <summary>Allows the store to learn of the deletions up to this state of the log.</summary>
    public CopyState WithSettled(SettledLog log) => log.Start > Settled.Start ? this with { Settled = log } : this;

    /// <summary>The store has this log start, or a restore does not need it. The start is also settled.</summary>
    public CopyState WithStoredStart(KafkaOffset start) =>
        start > StoredStart ? WithSettled(new SettledLog(start, null)) with { StoredStart = start } : this;

    /// <summary>No effect if other objects were pinned since.</summary>
    public CopyState WithReleased(PinnedObjects pinned) =>
        Pinned == pinned ? this with { Pinned = pinned with { IsReleased = true } } : this;

    private CopyState WithLost(ImmutableList<RemoteRange> lost, KafkaOffset start) =>
        this with { LostRanges = lost, LostFrom = (lost, start) };
}
