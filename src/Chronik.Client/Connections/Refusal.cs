using Chronik.Model;

namespace Chronik.Client;

/// <summary>Translates a broker's error codes into messages that say what to do.</summary>
internal static class Refusal
{
    /// <summary>Throws if there is an error.</summary>
    /// <param name="subject">The topic, partition or group.</param>
    /// <param name="message">The broker's message, if it sent one.</param>
    /// <exception cref="ClientException">There is an error.</exception>
    public static void ThrowIfError(string subject, short error, string? message = null)
    {
        if (error != 0) throw Of(subject, (KafkaError)error, message);
    }

    /// <summary>
    /// Reads the error of a partition's leader. A leader that has just started may not know its partition yet, so that error is temporary.
    /// Only the metadata shows whether a topic exists.
    /// </summary>
    public static KafkaError OfLeader(short error) =>
        (KafkaError)error is KafkaError.UnknownTopicOrPartition or KafkaError.UnknownTopicId or KafkaError.InconsistentTopicId
            ? KafkaError.NotLeaderOrFollower
            : (KafkaError)error;

    public static ClientException Of(string subject, KafkaError error, string? message = null) =>
        new(TerminalText.Escape($"{subject}: {Explain(error, message)}")) { Error = error, Subject = subject };

    /// <summary>The message without its subject.</summary>
    public static string Explain(KafkaError error, string? message) => error switch
    {
        KafkaError.UnknownTopicOrPartition => "there is no such topic. `chronik topic list` shows all topics.",
        KafkaError.TopicAlreadyExists => "this topic exists already.",
        KafkaError.GroupIdNotFound => "there is no such group. `chronik group list` shows all groups.",
        KafkaError.NonEmptyGroup or KafkaError.UnknownMemberId => "the group has members. Stop them first.",
        KafkaError.GroupSubscribedToTopic => "a member of the group subscribes to this topic. Stop it first.",
        KafkaError.InvalidTopicException => "a topic's name has letters, digits, '.', '_' and '-', at most 249.",
        KafkaError.LeaderNotAvailable or KafkaError.NotLeaderOrFollower =>
            "a partition has no leader. `chronik cluster status` shows which brokers are missing.",
        KafkaError.CoordinatorNotAvailable when message is null =>
            $"the coordinator is away, or has no memory for newcomers ({error}). The brokers' logs say which.",
        KafkaError.TopicAuthorizationFailed or KafkaError.GroupAuthorizationFailed or KafkaError.TransactionalIdAuthorizationFailed =>
            $"{message ?? "the broker refuses"} ({error}). `chronik acl check` tells an administrator which permission is missing.",
        KafkaError.RequestTimedOut => $"{message ?? "the broker has no result, and a change may still take effect"} ({error})",
        _ => $"{message ?? "the broker refuses"} ({error})",
    };
}
