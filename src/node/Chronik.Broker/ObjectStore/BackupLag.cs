namespace Chronik.Broker.ObjectStore;

/// <summary>What the object store lacks of some partitions. The metadata count as one of them.</summary>
internal readonly record struct BackupLag
{
    /// <summary>A partition whose leader has not compared it with the store yet.</summary>
    /// <remarks>It counts as 1 byte, because 0 would say that the store has everything.</remarks>
    public static readonly BackupLag Unknown = new() { Bytes = 1, HasUnknownAge = true, UnknownPartitions = 1 };

    /// <summary>0 only if the store has everything.</summary>
    public long Bytes { get; init; }

    /// <summary>For how long the oldest change has waited.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>True if some changes are older than their leader knows.</summary>
    public bool HasUnknownAge { get; init; }

    public int LostObjects { get; init; }

    public int KnownPartitions { get; init; }

    public int UnknownPartitions { get; init; }

    /// <summary>From the controller: the partitions of the whole cluster.</summary>
    public int AllPartitions { get; init; }

    public BackupLag Plus(BackupLag other) => new()
    {
        Bytes = Bytes + other.Bytes,
        Age = Age > other.Age ? Age : other.Age,
        HasUnknownAge = HasUnknownAge || other.HasUnknownAge,
        LostObjects = LostObjects + other.LostObjects,
        KnownPartitions = KnownPartitions + other.KnownPartitions,
        UnknownPartitions = UnknownPartitions + other.UnknownPartitions,
        AllPartitions = Math.Max(AllPartitions, other.AllPartitions),
    };
}
