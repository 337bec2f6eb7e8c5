using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Event;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>To a replica, from the WAL thread: its oldest pending write is durable or has failed.</summary>
internal sealed record WriteEnded(Exception? Failure)
{
    public static readonly WriteEnded Succeeded = new(Failure: null);
}

/// <summary>To a replica, from storage or itself: write a checkpoint, so that the WAL can drop the entries below it.</summary>
internal sealed class StartCheckpoint
{
    public static readonly StartCheckpoint Instance = new();
}

/// <summary>To a replica, from storage: its checkpoint is durable or has failed.</summary>
internal sealed record CheckpointEnded(Exception? Failure);

/// <summary>To a replica: delete records beyond the topic's retention, and expired producers.</summary>
internal sealed class ApplyRetention
{
    public static readonly ApplyRetention Instance = new();
}

internal sealed record Configure(TopicConfig Config);

internal sealed record DeleteRecords(KafkaOffset Before);

/// <summary>To a replica: an input about a share group.</summary>
internal sealed record ShareRequest(ShareInput Input) : IRefusable
{
    public void Refuse() => Input.Refuse(KafkaError.NotLeaderOrFollower);
}

internal sealed class DescribeProducers
{
    public static readonly DescribeProducers Instance = new();
}

/// <summary>
/// To a replica: transfer leadership to a voter, or to the best candidate (none). The <see cref="TransferAnswer"/> says whether the
/// transfer has started, not whether it succeeds.
/// </summary>
internal sealed record TransferLeadership(NodeId To)
{
    /// <summary>The nodes that get leadership only when no other candidate is left. Applies when no voter is named.</summary>
    public ImmutableArray<NodeId> Avoid { get; init; } = [];

    /// <summary>True to refuse a successor on an unfit node.</summary>
    public bool NeedsFitNode { get; init; }
}

/// <summary>To a replica: describe its Raft group. Answered with a <see cref="QuorumState"/>.</summary>
internal sealed class DescribeQuorum
{
    public static readonly DescribeQuorum Instance = new();
}

/// <summary>
/// Published on the event stream by a replica: it has become leader and its high watermark is current, or it has stopped leading. In the
/// topics of coordinators, <c>CoordinatorsActor</c> then starts or stops the partition's coordinator.
/// </summary>
internal sealed record LeadershipChanged(Partition Partition, bool Leads, LeaderEpoch Epoch);

/// <summary>From a replica: the answer to <see cref="TransferLeadership"/>.</summary>
/// <param name="To">The next leader; none when there is no candidate.</param>
/// <param name="Error">NONE when the transfer has started.</param>
internal sealed record TransferAnswer(PartitionId Group, NodeId To, KafkaError Error);

/// <summary>
/// To a replica that is being restored: append these batches, which already have their offsets and epochs. The replica releases them and
/// answers with <see cref="BatchesRestored"/>.
/// </summary>
internal sealed record RestoreBatches(BufferSlice Batches) : IRefusable
{
    public void Refuse() => Batches.Release();
}

/// <summary>
/// From a replica: the new end of its log; null when it does not lead, is not being restored, or the batches leave a gap.
/// </summary>
internal sealed record BatchesRestored(KafkaOffset? End);

/// <summary>To a replica: begin a new segment and write a checkpoint, so that records in the active segment can be erased.</summary>
internal sealed class CloseSegment : IDeadLetterSuppression
{
    public static readonly CloseSegment Instance = new();
}

/// <summary>To a replica: may its log be compacted? Answered with <see cref="CompactionAllowed"/>.</summary>
internal sealed class MayCompact : IDeadLetterSuppression
{
    public static readonly MayCompact Instance = new();
}

/// <summary>
/// From a replica: the limits of the compaction; null when it is not allowed now. <see cref="Taken"/> acknowledges
/// <see cref="ReplaceSegments"/> and <see cref="CompactionEnded"/>.
/// </summary>
internal sealed record CompactionAllowed(CleaningTerms? Terms)
{
    public static readonly CompactionAllowed Taken = new((CleaningTerms?)null);
}

internal sealed record ReplaceSegments(RewrittenSegments Segments) : IDeadLetterSuppression;

internal sealed record CompactionEnded(CleaningResult Result) : IDeadLetterSuppression;

/// <summary>
/// To a replica, from the readers of its log: some bytes are damaged. The replica is filled again from the others when they are all in
/// sync.
/// </summary>
/// <param name="IsReminder">True for a repeated report. It does not count if the damage has been found gone meanwhile.</param>
internal sealed record ReportDamage(string Reason, bool IsReminder = false) : IDeadLetterSuppression;

/// <summary>
/// To a damaged replica, from /partitions: the others can fill it again. The replica stops, unless it leads by now or knows no leader.
/// </summary>
internal sealed record DiscardLog(string Reason);

/// <summary>To a damaged replica, from /partitions: the reads that had failed succeed again.</summary>
internal sealed record ForgetDamage : IDeadLetterSuppression;

internal sealed record TaskDue(ReplicaTask Task);

/// <summary>To a replica, from its child: an event of a snapshot transfer.</summary>
internal sealed record SnapshotEvent(ISnapshotEvent Event) : IRefusable
{
    public void Refuse() => Event.Release();
}

/// <summary>
/// To a replica: its partition was deleted or moved to other nodes. The replica answers all waiting requests with
/// UNKNOWN_TOPIC_OR_PARTITION or NOT_LEADER_OR_FOLLOWER, and stops.
/// </summary>
internal sealed record ReplicaRemoved(bool IsElsewhere);

/// <summary>
/// To a replica, from read-index: answer once you show everything that is committed now. Answered with <see cref="ReadIndexAnswer"/>,
/// unless a later request replaces this one.
/// </summary>
internal sealed record AskReadIndex(ulong Round) : IDeadLetterSuppression;

/// <summary>To a replica, from read-index: there was no read for a while, so this actor may end.</summary>
internal sealed class ReadsIdle : IDeadLetterSuppression
{
    public static readonly ReadsIdle Instance = new();
}

/// <summary>
/// To read-index, or to a replica that has no such child yet: call the reader when the view holds everything that is committed now.
/// </summary>
/// <param name="AskedAt">A <see cref="Stopwatch"/> timestamp.</param>
internal sealed record ConfirmRead(IReadSink Reader, long AskedAt) : IRefusable
{
    public void Refuse() => Reader.Confirmed(false);
}

/// <summary>To a replica: the answer of a delivery's target.</summary>
internal sealed record DeliverySent(Delivery Move, KafkaError Error, string? Message) : IDeadLetterSuppression;

/// <summary>Answered with <see cref="SendersDescribed"/>.</summary>
internal sealed record DescribeSenders(int MaxRecords);

/// <summary>Asks a schedule's leader for the waiting records with some ids.</summary>
internal sealed record FindIds(KeyId[] Ids, TaskCompletionSource<FoundIds> Answer) : IRefusable
{
    public void AnswerFrom(Replica replica)
    {
        try
        {
            Answer.SetResult(replica.FindIds(Ids));
        }
        finally
        {
            Refuse(); // If the replica has failed.
        }
    }

    public void Refuse() => Answer.TrySetResult(FoundIds.NoLeader);
}

/// <param name="Senders">Null unless the replica leads.</param>
internal sealed record SendersDescribed(IReadOnlyList<SenderStatus>? Senders);
