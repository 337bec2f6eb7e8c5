using Chronik.Model;
using Chronik.Server.Configuration;

namespace Chronik.Client;

internal static class RetriableErrors
{
    /// <summary>True for temporary errors.</summary>
    public static bool IsRetriable(this KafkaError error) => error
        is KafkaError.LeaderNotAvailable or KafkaError.NotLeaderOrFollower or KafkaError.CoordinatorLoadInProgress
        or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator or KafkaError.OffsetNotAvailable or KafkaError.FencedLeaderEpoch
        or KafkaError.UnknownLeaderEpoch or KafkaError.NotEnoughReplicas or KafkaError.NotEnoughReplicasAfterAppend
        or KafkaError.RequestTimedOut or KafkaError.KafkaStorageError or KafkaError.NetworkException or KafkaError.UnstableOffsetCommit
        or KafkaError.ReplicaNotAvailable or KafkaError.ShareSessionNotFound or KafkaError.InvalidShareSessionEpoch
        or KafkaError.ShareSessionLimitReached or KafkaError.FencedStateEpoch;

    /// <summary>True for the errors that last for ever if only one broker is asked, and that broker is cut off from the others.</summary>
    public static bool MayComeFromOldMetadata(this KafkaError error) => error
        is KafkaError.LeaderNotAvailable or KafkaError.NotLeaderOrFollower or KafkaError.CoordinatorNotAvailable
        or KafkaError.NotCoordinator;

    /// <summary>True if a retry may succeed.</summary>
    public static bool IsRetriable(this Exception failure) => failure switch
    {
        ClientException e => e.IsTemporary || e.Error.IsRetriable(),
        ChronikStartException { InnerException: { } cause } => cause.IsRetriable(),
        _ => failure is ConnectionLostException,
    };
}
