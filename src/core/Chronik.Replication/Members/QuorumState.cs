using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A Raft group, as its leader sees it. The observers are its learners.</summary>
internal sealed record QuorumState(
    NodeId Leader,
    LeaderEpoch Epoch,
    KafkaOffset HighWatermark,
    IReadOnlyList<QuorumReplica> Voters,
    IReadOnlyList<QuorumReplica> Observers);

/// <summary>A member of a Raft group. Times are in milliseconds since 1970; -1 means never.</summary>
/// <param name="LogEndOffset">Where its log ends, as it last reported; -1 if unknown.</param>
internal sealed record QuorumReplica(NodeId Node, KafkaOffset LogEndOffset, long LastContactMs, long LastCaughtUpMs)
{
    internal const long NeverCaughtUp = -1;
}
