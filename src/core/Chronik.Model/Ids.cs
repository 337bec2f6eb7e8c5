namespace Chronik.Model;

/// <summary>Kafka's broker id. It never changes for a data directory.</summary>
/// <param name="Value">0 or more; -1 for none.</param>
public readonly record struct NodeId(int Value)
{
    public static readonly NodeId None = new(-1);

    /// <summary>False for <see cref="None"/>.</summary>
    public bool IsSome => Value >= 0;

    public override string ToString() => Value.ToString();
}

/// <summary>A Raft term (Raft paper, section 5.1). Starts at 0 and only grows.</summary>
internal readonly record struct Term(long Value) : IComparable<Term>
{
    /// <summary>The term before the first election.</summary>
    public static readonly Term Zero = new(0);

    public Term Next => new(Value + 1);

    /// <summary>The leader epoch of a leader that was elected in this term. Throws if the term exceeds 32 bits.</summary>
    public LeaderEpoch ToLeaderEpoch() => new(checked((int)Value));

    public int CompareTo(Term other) => Value.CompareTo(other.Value);

    public static bool operator <(Term a, Term b) => a.Value < b.Value;

    public static bool operator >(Term a, Term b) => a.Value > b.Value;

    public static bool operator <=(Term a, Term b) => a.Value <= b.Value;

    public static bool operator >=(Term a, Term b) => a.Value >= b.Value;

    public override string ToString() => Value.ToString();
}

/// <summary>A position in a partition's Raft log, not a Kafka offset. The first entry has index 1.</summary>
internal readonly record struct LogIndex(long Value) : IComparable<LogIndex>
{
    /// <summary>The position before the first entry.</summary>
    public static readonly LogIndex Zero = new(0);

    public LogIndex Next => new(Value + 1);

    public LogIndex Previous => new(Value - 1);

    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    public static bool operator <(LogIndex a, LogIndex b) => a.Value < b.Value;

    public static bool operator >(LogIndex a, LogIndex b) => a.Value > b.Value;

    public static bool operator <=(LogIndex a, LogIndex b) => a.Value <= b.Value;

    public static bool operator >=(LogIndex a, LogIndex b) => a.Value >= b.Value;

    public static LogIndex operator +(LogIndex a, long count) => new(a.Value + count);

    public static long operator -(LogIndex a, LogIndex b) => a.Value - b.Value;

    public override string ToString() => Value.ToString();
}

/// <summary>The offset of a record in a partition, as clients see it, not a Raft index. The first record has offset 0.</summary>
/// <param name="Value">-1 for <see cref="Unknown"/>.</param>
internal readonly record struct KafkaOffset(long Value) : IComparable<KafkaOffset>
{
    public static readonly KafkaOffset Zero = new(0);

    public static readonly KafkaOffset Unknown = new(-1);

    public int CompareTo(KafkaOffset other) => Value.CompareTo(other.Value);

    public static bool operator <(KafkaOffset a, KafkaOffset b) => a.Value < b.Value;

    public static bool operator >(KafkaOffset a, KafkaOffset b) => a.Value > b.Value;

    public static bool operator <=(KafkaOffset a, KafkaOffset b) => a.Value <= b.Value;

    public static bool operator >=(KafkaOffset a, KafkaOffset b) => a.Value >= b.Value;

    public static KafkaOffset operator +(KafkaOffset a, long count) => new(a.Value + count);

    public static long operator -(KafkaOffset a, KafkaOffset b) => a.Value - b.Value;

    public override string ToString() => Value.ToString();
}

/// <summary>Kafka's leader epoch: the Raft term of the leader that appended a batch, as a 32-bit number.</summary>
/// <param name="Value">-1 for <see cref="Unknown"/>.</param>
internal readonly record struct LeaderEpoch(int Value)
{
    public static readonly LeaderEpoch Unknown = new(-1);

    /// <summary>Lower than the epoch of any leader.</summary>
    public static readonly LeaderEpoch BeforeFirst = new(0);

    public override string ToString() => Value.ToString();
}

/// <summary>A topic's id (KIP-516). A topic that is deleted and created again under the same name gets a new id.</summary>
internal readonly record struct TopicId(Guid Value)
{
    public static readonly TopicId None = new(Guid.Empty);

    /// <summary>The id that Kafka reserves for __cluster_metadata.</summary>
    public static readonly TopicId ClusterMetadata = new(new Guid("00000000-0000-0000-0000-000000000001"));

    private const int Bytes = 16;
    private const int RestartBytes = 4; // The last bytes of an id, which a restart changes.

    public override string ToString() => Value.ToString("N");

    /// <summary>
    /// The new id of a copy that begins again. The two ids differ only in their last bytes. By that, coordinators recognise the groups'
    /// offsets without a list of former ids.
    /// </summary>
    /// <param name="fresh">A random id.</param>
    internal TopicId Restarted(TopicId fresh)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        Span<byte> random = stackalloc byte[Bytes];
        Value.TryWriteBytes(bytes);
        fresh.Value.TryWriteBytes(random);
        random[..RestartBytes].CopyTo(bytes[^RestartBytes..]);
        return new(new Guid(bytes));
    }

    /// <summary>True for equal ids, and for two ids of a copy that was <see cref="Restarted"/>.</summary>
    internal bool SharesOffsetsWith(TopicId other) => this == other || Restarted(None) == other.Restarted(None);
}

/// <summary>Identifies a partition, and its Raft group, by values that never change.</summary>
internal readonly record struct PartitionId(TopicId Topic, int Partition)
{
    /// <summary>The partition of the cluster's metadata.</summary>
    public static readonly PartitionId Metadata = new(TopicId.ClusterMetadata, 0);

    public override string ToString() => $"{Topic}-{Partition}";
}

/// <summary>Identifies a partition by its topic's name, as clients do.</summary>
internal readonly record struct TopicPartition(string Topic, int Partition)
{
    public override string ToString() => $"{Topic}-{Partition}";
}
