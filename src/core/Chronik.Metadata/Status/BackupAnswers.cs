namespace Chronik.Metadata;

/// <summary>The topics that the object store has of a lost cluster, and that a new cluster restores.</summary>
internal sealed record RestoreAnswer(string ClusterId, IReadOnlyList<RestoredTopicAnswer> Topics)
{
    /// <summary>How the new cluster differs from the old one.</summary>
    public IReadOnlyList<string>? Notes { get; init; }

    /// <summary>The time of the restore point; null if the restore has none.</summary>
    public DateTimeOffset? RestoredTo { get; init; }

    /// <summary>True if every partition ends at the restore point.</summary>
    public bool IsExact { get; init; }

    /// <summary>About how much each broker downloads to its disk; 0 for a single topic.</summary>
    public long BytesPerBroker { get; init; }
}

/// <param name="Records">About how many records: the offsets from the start of each log to its end.</param>
/// <param name="Missing">How many records between them are lost, because objects are missing.</param>
/// <param name="LatestUpload">Null if nothing was ever copied.</param>
internal sealed record RestoredTopicAnswer(string Name, int Partitions, long Records, long Missing, DateTimeOffset? LatestUpload)
{
    /// <summary>About how many later records the store has, which the restore point leaves out.</summary>
    public long Cut { get; init; }
}

/// <summary>A living or a deleted topic whose records the store has.</summary>
/// <param name="Records">About how many, with the deleted ones that the store still keeps.</param>
/// <param name="DeletedAt">Null for a living topic.</param>
/// <param name="KeptUntil">When the first of the deleted records leave the store; null if none will.</param>
internal sealed record KeptTopicAnswer(
    string Name, string Id, long Records, DateTimeOffset? LatestUpload, DateTimeOffset? DeletedAt, DateTimeOffset? KeptUntil);

/// <summary>The progress or the result of a backup on demand.</summary>
internal sealed record BackupAnswer
{
    /// <summary>True for the result.</summary>
    public bool Ended { get; init; }

    /// <summary>The metadata count as one.</summary>
    public int Partitions { get; init; }

    public int PartitionsDone { get; init; }

    /// <summary>About how many records the store still lacks.</summary>
    public long RecordsLeft { get; init; }

    /// <summary>What the backup waits for; null in the result.</summary>
    public string? Waiting { get; init; }

    /// <summary>In the result: why the backup is not complete; null if it is.</summary>
    public string? Fault { get; init; }

    /// <summary>In the result: the topics whose new records are not copied.</summary>
    public IReadOnlyList<string> Uncopied { get; init; } = [];
}

/// <summary>The progress or the result of a check of the store.</summary>
internal sealed record VerifyAnswer
{
    /// <summary>True for the result.</summary>
    public bool Ended { get; init; }

    /// <summary>The partitions that are copying their last records before the check.</summary>
    public int Copying { get; init; }

    /// <summary>In the result: the time of the store's restore point; null without one.</summary>
    public DateTimeOffset? RestorableTo { get; init; }

    /// <summary>In the result: the partition that the next restore point waits for, and why; null if there is none.</summary>
    public string? HeldBackBy { get; init; }

    /// <summary>In the result: true if the only fault is that the store was busy or did not answer. The backup may be intact.</summary>
    public bool IsUnfinished { get; init; }

    /// <summary>In the progress: why the node cannot use the store now; null if it can.</summary>
    public string? Problem { get; init; }

    public int Topics { get; init; }

    public int TopicsDone { get; init; }

    /// <summary>The objects with records that are checked.</summary>
    public long Objects { get; init; }

    public long Bytes { get; init; }

    public int FaultCount { get; init; }

    /// <summary>The first 100.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    /// <summary>The topics whose new records are not copied. They are no fault.</summary>
    public IReadOnlyList<string> Uncopied { get; init; } = [];
}
