namespace Chronik.Model;

internal enum EntryKind : byte
{
    /// <summary>The first entry of a new leader (Raft paper, section 8).</summary>
    NoOp = 0,

    /// <summary>A membership change (Raft thesis, chapter 4).</summary>
    Membership = 1,

    /// <summary>One Kafka record batch with its final base offset and leader epoch.</summary>
    Batch = 2,

    /// <summary>The partition's new first offset (8 bytes, little-endian), after records before it were deleted.</summary>
    LogStart = 3,

    /// <summary>The ranges of the partition that are in an object store.</summary>
    Remote = 4,

    /// <summary>The delivery state of the partition's records in a share group.</summary>
    Share = 5,

    /// <summary>A batch on its way to another partition: scheduled records, or dead letters.</summary>
    Move = 6,
}

/// <summary>An entry of a Raft log.</summary>
/// <param name="Index">Indexes have no gaps.</param>
/// <param name="Term">The term of the leader that appended it.</param>
/// <param name="NextOffset">
/// The partition's log end offset after this entry. Only batches change it. So the last entry always gives the log end offset, also after a
/// truncation.
/// </param>
/// <param name="Payload">May be empty after the entry was applied. The WAL still has the bytes.</param>
internal readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, KafkaOffset NextOffset, BufferSlice Payload);

/// <summary>
/// The persistent state of a Raft member (Raft paper, figure 2). It must be on disk before the member sends a message that depends on it.
/// </summary>
/// <param name="Vote">The candidate that got this node's vote in that term, or none.</param>
internal readonly record struct HardState(Term Term, NodeId Vote);
