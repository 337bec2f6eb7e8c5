using Chronik.Model;
using Chronik.Raft;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation;

/// <summary>A Raft group: the metadata, or a partition.</summary>
internal sealed class Group(int index, PartitionId id, string topic, RaftGroupChecker check, Membership first, TopicConfig firstConfig)
{
    public int Index => index;

    public PartitionId Id => id;

    public string Topic => topic;

    public RaftGroupChecker Check => check;

    /// <summary>The first members.</summary>
    public Membership First => first;

    public TopicConfig FirstConfig => firstConfig;

    public bool IsMetadata => Id == PartitionId.Metadata;

    public bool MayBeCompacted { get; init; }

    /// <summary>The number of keys that the records of ordinary clients share, for compaction; 0 if each has its own.</summary>
    public int SharedKeys { get; init; }

    /// <summary>The record of the metadata that has deleted the topic, or null.</summary>
    public KafkaOffset? DeletedAt { get; set; }

    public bool IsDeleted => DeletedAt is not null;

    /// <summary>The highest watermark that a leader has shown. A leader with a full disk shows and acknowledges commits late.</summary>
    public long ShownEnd { get; set; }

    /// <summary>The same for the start of the log.</summary>
    public long ShownStart { get; set; }

    /// <summary>An operator has asked to delete the records before this offset.</summary>
    public long GivenUpTo { get; set; }

    /// <summary>True once a replica has let tombstones expire beyond the end of the copy in the object store.</summary>
    public bool HasDroppedUncopiedTombstones { get; set; }

    /// <summary>A leader has proposed to delete the records before this offset, for any reason.</summary>
    public long ProposedStart { get; set; }
}
