namespace Chronik.Model;

/// <summary>
/// Levels of the formats for messages, metadata and files. A cluster has one level (the feature <see cref="Name"/>, KIP-584), and all its
/// nodes can read what others write at this level. Two nodes talk at the highest level that both know.
/// </summary>
/// <remarks>
/// A new record, message or file format belongs to the newest level. Nodes write it only from that level on, and the old format below it.
/// They read the formats of all levels from <see cref="Oldest"/> on. docs/internals/formats.md lists them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FeatureLevel
{
    /// <summary>The name of the feature for clients and operators.</summary>
    public const string Name = "chronik.level";

    /// <summary>The oldest level that this version supports: topics, replication, groups, bootstrap.</summary>
    public const int Oldest = 1;

    /// <summary>
    /// Level 2 makes a cluster operable. The metadata records in-sync replicas, moves, draining, removed brokers and the level itself.
    /// Replicas answer for their leaders, and interrupted snapshots resume.
    /// </summary>
    public const int Operable = 2;

    /// <summary>
    /// Level 3 adds compacted logs, transactions and data centres. Checkpoints list rewritten segments, and open and aborted transactions.
    /// Logs hold transaction markers.
    /// </summary>
    public const int Compacting = 3;

    /// <summary>
    /// Level 4, a cluster with access control: the metadata hold ACLs, users, quotas and delegation tokens. They also hold configs of
    /// groups and client metrics. Groups may use the consumer protocol (KIP-848). The WAL may refer to batches in segments.
    /// </summary>
    public const int Secured = 4;

    /// <summary>Level 5: brokers look into records. They know schemas, key indexes, schedules and dead letters.</summary>
    public const int RecordAware = 5;

    /// <summary>
    /// Level 6: the object store deletes late. It has the cluster's settings, users and ACLs, and signs that the cluster is alive. Topics
    /// can be restored from the store of another cluster.
    /// </summary>
    public const int Recoverable = 6;

    /// <summary>
    /// Level 7: all objects in the store have checksums. The cluster copies on request, and knows when its backup is complete. An erasure
    /// uploads only the objects that it changed. The log has the locks of share groups, their dropped records, and why records failed.
    /// Topics can be imported from another cluster.
    /// </summary>
    public const int Verifiable = 7;

    /// <summary>
    /// Level 8: an operator can demote a broker, so that others lead its partitions. Leaders join small objects in the store, and a restore
    /// point may leave a partition out. A share group can keep the order of each key. An import can begin a copy again, and notes its
    /// progress in the topic's settings.
    /// </summary>
    public const int Demotable = 8;

    /// <summary>Level 9: the formats of version 0.7, in which a node's own limits cost no record.</summary>
    public const int Bounded = 9;

    public const int Newest = Bounded;

    // Aliases for features that the name of their level does not suggest.
    internal const int ResumableSnapshots = Operable;
    internal const int Transactions = Compacting;
    internal const int RemoteStorage = Compacting;
    internal const int DataCenters = Compacting;
    internal const int NewGroupProtocols = Secured; // Consumer (KIP-848), share and streams groups.
    internal const int WalReferences = Secured;
    internal const int DeletionMarks = Recoverable;
    internal const int ExtendedSchedules = Recoverable;
    internal const int ExtendedShares = Verifiable;
    internal const int Imports = Verifiable;
    internal const int DamageNotes = Demotable;
    internal const int JoinedRanges = Demotable;
    internal const int TieredGaps = Demotable; // Records on both sides of a gap may be only in the store.
    internal const int PartialPoints = Demotable;
    internal const int ExactRestores = Demotable;
    internal const int OrderedShares = Demotable;
    internal const int ImportRestarts = Demotable;
    internal const int ImportNotes = Demotable;

    /// <summary>The lowest level whose programs know an entry of this kind, and the state that such entries leave.</summary>
    public static int Of(EntryKind kind) => kind switch
    {
        EntryKind.Move => RecordAware,
        EntryKind.Share => NewGroupProtocols,
        EntryKind.Remote => RemoteStorage,
        _ => Oldest,
    };

    /// <summary>The end of an error text that begins with "… needs". It tells how to raise the cluster's level.</summary>
    public static string HowToReach(int level, int current) =>
        $"{Name} {level}, this cluster is at {current}. Once every broker is of a version that speaks it, raise it: "
        + $"chronik cluster level {level}.";
}
