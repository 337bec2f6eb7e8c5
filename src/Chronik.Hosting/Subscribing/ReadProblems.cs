using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Hosting;

/// <summary>
/// Tells an actor that its subscription has met an error that no retry cures, such as a missing permission. The subscription still tries
/// again, because an operator may remove the cause. It repeats this message every 20 seconds until then.
/// </summary>
/// <param name="Topic">The topic.</param>
/// <param name="Group">The group.</param>
/// <param name="Cause">Its message says what to do.</param>
public sealed record SubscriptionFailed(string Topic, string Group, Exception Cause);

/// <summary>Logs the failures of a reader that tries again, and passes on those that no retry cures. Thread-safe.</summary>
internal sealed class ReadProblems(string topic, string group, Action<string> warn, Action<Exception> fail)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private Deadline _nextWarning;
    private Deadline _nextFailure;

    /// <summary>For a reader in an actor system. Its failures also reach the log and the health check.</summary>
    public static ReadProblems ForActorSystem(
        ActorSystem system, ILoggingAdapter log, string topic, string group, Action<SubscriptionFailed> fail) =>
        new(topic, group, problem => log.Warning("{0}", problem), cause =>
        {
            string problem = $"{topic} cannot be read in the group {group}: {cause.Message}";
            log.Error("{0}", problem);
            IActorCluster.Of(system).Health.OnReadFailed(problem);
            fail(new SubscriptionFailed(topic, group, cause));
        });

    public void Warn(string problem) => warn(problem);

    public void Report(Exception failure)
    {
        // An application may start before its topic exists. Kafka may answer with an unknown error while it deletes a topic.
        bool isTemporary = failure.IsRetriable()
            || failure is ClientException { Error: KafkaError.UnknownTopicOrPartition or KafkaError.UnknownServerError };
        lock (_lock)
        {
            ref Deadline next = ref isTemporary ? ref _nextWarning : ref _nextFailure;
            if (!next.HasPassed) return;
            next = Deadline.In(Interval);
        }

        if (isTemporary) warn($"{topic} cannot be read in the group {group} at the moment, trying again: {failure.Message}");
        else fail(failure);
    }
}
