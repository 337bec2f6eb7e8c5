using Akka.Actor;
using Akka.Event;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>
/// Tells an actor that its subscription has met an error that no retry cures, such as a missing permission. The subscription still tries
/// again, because an operator may remove the cause. It repeats this message every 20 seconds until then.
/// </summary>
/// <param name="Topic">The topic.</param>
/// <param name="Group">The group.</param>
/// <param name="Cause">Its message says what to do.</param>
public sealed record SubscriptionFailed(string Topic, string Group, Exception Cause);

/// <summary>The failures of a reader in an actor system also reach its log and its health check.</summary>
internal static class ActorReadProblems
{
    public static ReadProblems Create(
        ActorSystem system, ILoggingAdapter log, string topic, string group, Action<SubscriptionFailed> fail) =>
        new(topic, group, problem => log.Warning("{0}", problem), cause =>
        {
            string problem = $"{topic} cannot be read in the group {group}: {cause.Message}";
            log.Error("{0}", problem);
            IActorCluster.Of(system).Health.OnReadFailed(problem);
            fail(new SubscriptionFailed(topic, group, cause));
        });
}
