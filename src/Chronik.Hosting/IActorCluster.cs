using Akka.Actor;
using Chronik.Clients;

namespace Chronik.Hosting;

/// <summary>The cluster that the producers and subscriptions of an actor system use. Thread-safe.</summary>
internal interface IActorCluster
{
    /// <summary>Its first address takes the requests for all partitions.</summary>
    IDialer Dialer { get; }

    /// <summary>Tells this application's members of a group from those of other applications. Stays the same after a restart.</summary>
    string InstanceName { get; }

    /// <summary>True once a lost connection cannot be opened again.</summary>
    bool IsStopping { get; }

    Subscriptions Subscriptions { get; }

    /// <exception cref="InvalidOperationException">This actor system has no cluster.</exception>
    static IActorCluster Of(ActorSystem system) => HostedBroker.Of(system);

    /// <summary>Returns null if the topic does not exist. Does not wait.</summary>
    TopicInfo? FindTopic(string name);

    /// <summary>The address of a group's coordinator, for <see cref="Dialer"/>.</summary>
    /// <exception cref="ClientException">The group has no coordinator at the moment.</exception>
    Task<string> FindCoordinatorAsync(string group);
}
