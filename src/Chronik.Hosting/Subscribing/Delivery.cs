using System.Diagnostics;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A record that the application has taken. A late acknowledgement cannot count for another delivery of the record.</summary>
/// <remarks>Not the glossary's delivery, in which a broker writes a scheduled record or a dead letter to its topic.</remarks>
internal sealed class Delivery(Deliveries owner, AssignedPartition partition, ReadRecord record)
{
    public AssignedPartition Partition => partition;

    public ReadRecord Record => record;

    public Activity? Span { get; set; }

    public bool IsAcknowledged { get; set; }

    /// <summary>How long the record has held up the commits of its partition.</summary>
    public int BlockingSeconds { get; set; }

    public void Acknowledge() => owner.Acknowledge(this);
}

/// <summary>How far a member has come in a partition. For example, FetchedOffset is the offset after the last fetched record.</summary>
/// <remarks>
/// DoneOffset ≤ TakenOffset ≤ FetchedOffset: a record is fetched, taken by the application, and then acknowledged. CommittedOffset follows
/// DoneOffset, except that a rebalance sets it to the group's offset. If the log no longer has FetchedOffset, the positions start again at
/// its oldest record.
/// </remarks>
/// <param name="committed">The group's offset.</param>
internal sealed class AssignedPartition(long committed)
{
    /// <summary>A sentinel for <see cref="CommittedOffset"/>: the group's offset may belong to a deleted topic with this name.</summary>
    public const long OfOldTopic = -1;

    public long FetchedOffset { get; set; } = committed;

    public long TakenOffset { get; set; } = committed;

    public long DoneOffset { get; set; } = committed;

    public long CommittedOffset { get; set; } = committed;

    public bool IsRevoked { get; set; }

    /// <summary>The taken records, from the oldest one that is not acknowledged.</summary>
    public Queue<Delivery> InFlight { get; } = new();

    /// <summary>
    /// True if the member must drop these positions after a rebalance: another member has read further, or the group's offset was deleted,
    /// as happens when the topic is deleted. A negative <c>groupOffset</c> means that the group has no offset.
    /// </summary>
    public bool IsReplacedBy(long groupOffset)
    {
        if (CommittedOffset == OfOldTopic) return false;
        if (groupOffset < 0) return CommittedOffset > 0;
        // CommittedOffset may exceed TakenOffset after the positions started again. That known offset is not another member's progress.
        return groupOffset > TakenOffset && groupOffset != CommittedOffset;
    }
}
