using System.Buffers.Text;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>An error of the storage. Its message is one line that names the file or setting and its value.</summary>
internal sealed class StorageException : IOException
{
    public StorageException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>True if durable data was changed or lost, or the disk cannot read it. Other replicas may still have the data.</summary>
    public bool IsDamage { get; init; }

    /// <summary>
    /// True if space or file handles are short. Nothing is lost, and the caller may try again later. Always false for a failed sync.
    /// </summary>
    public bool IsShortage { get; init; }

    public bool IsLocked { get; init; }

    /// <summary>True if only one error of the disk points to damage. Readers avoid the data, but a retry may find it intact.</summary>
    internal bool IsUnconfirmed { get; init; }

    /// <summary>Only this damage is a reason to give data up.</summary>
    internal bool IsConfirmedDamage => IsDamage && !IsUnconfirmed;
}

/// <summary>
/// The identity of a data directory, stored in chronik.properties. It is written for a new directory, when the cluster is created, and when
/// the cluster's level is raised.
/// </summary>
/// <param name="ClusterId">The cluster's id for clients; empty until the cluster is created.</param>
/// <param name="DirectoryId">
/// A random id. A new directory after a disk was wiped has another one, which tells the cluster about the loss.
/// </param>
/// <param name="MetadataVoters">The first voters of __cluster_metadata; empty until the cluster is created.</param>
internal sealed record NodeIdentity(string ClusterId, NodeId NodeId, Guid DirectoryId, IReadOnlyList<MetadataVoter> MetadataVoters)
{
    /// <summary>
    /// The cluster's level as this node last knew it. The node writes its files in this level, and older programs cannot open the
    /// directory.
    /// </summary>
    public int Level { get; init; } = FeatureLevel.Oldest;

    /// <summary>True while the directory's level is too old for this program. No replica may run then.</summary>
    internal bool NeedsMigration => Level < FeatureLevel.Oldest;

    /// <summary>
    /// New clusters that this node has agreed to create and that may exist by now; empty once the directory belongs to a cluster.
    /// </summary>
    public IReadOnlyList<FoundingPromise> Promises { get; init; } = [];

    /// <summary>True if the node has, or is getting, a replica of every partition, so that it can take its cluster over.</summary>
    public bool IsStandby { get; init; }

    /// <summary>The cluster that this one has taken over; null if there is none.</summary>
    public string? Predecessor { get; init; }

    /// <summary>True while some partitions do not know yet that this node has taken its cluster over.</summary>
    public bool IsTakingOver { get; init; }

    /// <summary>True from a take-over on, unless this node has seen that the old cluster still writes to its object store.</summary>
    public bool MayTakeStore { get; init; }

    public bool IsFormed => ClusterId.Length > 0;

    /// <summary>A random id in the format of Kafka's cluster ids.</summary>
    public static string NewClusterId() => Base64Url.EncodeToString(Guid.NewGuid().ToByteArray());
}

/// <summary>One of the first voters of __cluster_metadata, with its data directory.</summary>
internal readonly record struct MetadataVoter(NodeId Id, Guid Directory);

/// <summary>A node's promise to help create a cluster. It then joins no cluster that was proposed earlier.</summary>
/// <param name="Round">Orders the proposals. If two have the same round, the lower cluster id comes first.</param>
/// <param name="Proposer">The data directory of the node that proposed the cluster.</param>
/// <param name="Voters">The nodes that create the cluster.</param>
internal sealed record FoundingPromise(long Round, string ClusterId, Guid Proposer, IReadOnlyList<MetadataVoter> Voters)
{
    public bool IsBefore(FoundingPromise other) =>
        Round != other.Round ? Round < other.Round : string.CompareOrdinal(ClusterId, other.ClusterId) < 0;

    /// <summary>
    /// True if this cluster can never elect a leader once all of <paramref name="others"/> belong to another one, because its remaining
    /// voters are no majority.
    /// </summary>
    public bool EndsWith(IReadOnlyList<MetadataVoter> others) =>
        Voters.Count(voter => !others.Contains(voter)) < (Voters.Count / 2) + 1;
}

/// <summary>How many bytes of the WAL the recovery has read, and how many there are.</summary>
internal readonly record struct RecoveryProgress(long BytesRead, long BytesTotal);

/// <summary>
/// A partition's state up to an index of its Raft log. The WAL can delete the entries up to there. The file is replaced atomically.
/// </summary>
/// <param name="Index">The last entry that the checkpoint covers.</param>
/// <param name="NextOffset">The log end offset after that entry.</param>
/// <param name="State">More state of the replica. The storage does not read it.</param>
internal sealed record Checkpoint(
    LogIndex Index, Term Term, KafkaOffset NextOffset, KafkaOffset LogStartOffset, HardState HardState, ReadOnlyMemory<byte> State)
{
    /// <summary>
    /// The end of the log. It is after <see cref="NextOffset"/> if the log already has committed batches whose entries this replica has yet
    /// to receive.
    /// </summary>
    public KafkaOffset LogEndOffset { get; init; } = NextOffset;
}

/// <summary>A partition as the checkpoint and the WAL describe it after a start.</summary>
/// <param name="HardState">Term 0 and no vote if none was ever written.</param>
/// <param name="Entries">All entries after the checkpoint, without payloads. <see cref="Wal.Read"/> returns the payloads.</param>
internal sealed record RecoveredGroup(HardState HardState, Checkpoint? Checkpoint, IReadOnlyList<LogEntry> Entries);

/// <summary>A record that was found by its timestamp, with the leader epoch of its batch.</summary>
internal readonly record struct TimestampedOffset(KafkaOffset Offset, long TimestampMs, LeaderEpoch Epoch);

/// <summary>
/// A write to the WAL: hard state, truncation and entries of one partition, in this order. Recovery applies all of it or nothing. The
/// caller must not change the object before it completes, and may then reuse it.
/// </summary>
internal sealed class WalWrite
{
    public PartitionId Group { get; set; }

    public HardState? HardState { get; set; }

    /// <summary>
    /// The first entry to remove, or null. The WAL removes this entry and all later ones before it adds <see cref="Entries"/>.
    /// </summary>
    public LogIndex? TruncateFrom { get; set; }

    /// <summary>They must follow the partition's last entry. The WAL holds a reference to their payloads until they are written.</summary>
    public IReadOnlyList<LogEntry> Entries { get; set; } = [];

    /// <summary>True to complete after a sync (fsync), false to complete after the write (relaxed).</summary>
    public bool Sync { get; set; } = true;

    /// <summary>The result of <see cref="PartitionLog.Place"/> for <see cref="Entries"/>, if any. Needs <see cref="Sync"/>.</summary>
    public Placement? Placement { get; set; }

    public IWalCompletion? Completion { get; set; }

    /// <summary>True if the batches are durable in their segment, so that the WAL only refers to them.</summary>
    internal bool IsDirect { get; set; }

    internal long ReferencedBytes => IsDirect ? Placement!.Bytes : 0;

    internal long QueuedBytes { get; set; }

    /// <summary>A timestamp of the storage's clock.</summary>
    internal long QueuedAt { get; set; }

    /// <summary>
    /// For entries that are copied to the end of the WAL: the number of the partition's last write when the entries were read (<see
    /// cref="WalGroup.Submission"/>). The WAL refuses the copy if that number has changed. Null for other writes.
    /// </summary>
    internal long? CarriedAt { get; init; }

    /// <summary>
    /// Whether the write counts towards <see cref="StorageOptions.WalQueueBytes"/>. Copies within the WAL must not slow producers down.
    /// </summary>
    internal bool CountsAsQueued => CarriedAt is null;

    internal bool DeletesGroup { get; init; }

    internal void Complete(Exception? failure)
    {
        for (int i = 0; i < Entries.Count; i++) Entries[i].Payload.Release();
        Placement?.Segment.Release();
        Completion?.Completed(this, failure);
    }
}

internal interface IWalCompletion
{
    /// <summary>Called once per <see cref="Wal.Append"/>, in order for each partition, on the WAL's thread. Must not block.</summary>
    /// <param name="failure">
    /// Null if the write succeeded, and is durable if it asked for a sync. After a failure the data may or may not be on disk.
    /// </param>
    void Completed(WalWrite write, Exception? failure);
}
