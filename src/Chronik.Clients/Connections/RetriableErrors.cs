using Chronik.Model;

namespace Chronik.Clients;

internal static class RetriableErrors
{
    /// <summary>True for temporary errors.</summary>
    public static bool IsRetriable(this KafkaError error) => error
        is KafkaError.LeaderNotAvailable or KafkaError.NotLeaderOrFollower or KafkaError.CoordinatorLoadInProgress
        or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator or KafkaError.OffsetNotAvailable or KafkaError.FencedLeaderEpoch
        or KafkaError.UnknownLeaderEpoch or KafkaError.NotEnoughReplicas or KafkaError.NotEnoughReplicasAfterAppend
        or KafkaError.RequestTimedOut or KafkaError.KafkaStorageError or KafkaError.NetworkException or KafkaError.UnstableOffsetCommit;
}
