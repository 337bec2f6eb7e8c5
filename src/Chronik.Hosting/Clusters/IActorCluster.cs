using Akka.Actor;
using Chronik.Client;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>The cluster that the producers and subscriptions of an actor system use. Thread-safe.</summary>
internal interface IActorCluster : IProducerCluster
{
    /// <summary>The addresses for Kafka clients, as HOST:PORT.</summary>
    string BootstrapServers { get; }

    /// <summary>Tells this application's members of a group from those of other applications.</summary>
    string InstanceName { get; }

    /// <inheritdoc cref="ShareOptions.WorkerName"/>
    string? WorkerName { get; }

    /// <summary>These stop at the beginning of the shutdown.</summary>
    Subscriptions Subscriptions { get; }

    /// <summary>These write their last records at the end of the shutdown.</summary>
    ShutdownList Producers { get; }

    /// <exception cref="InvalidOperationException">This actor system has no cluster.</exception>
    static IActorCluster Of(ActorSystem system) => Find(system) ?? throw new InvalidOperationException(
        $"The actor system {system.Name} has no broker: call WithChronik before you add actors that use it, or WithRemoteChronik.");

    /// <exception cref="ChronikStartException">This actor system has a cluster.</exception>
    static void RequireNone(ActorSystem system)
    {
        if (Find(system) is not null)
            throw new ChronikStartException("An actor system uses one cluster: call either WithChronik or WithRemoteChronik, and once.");
    }

    private static IActorCluster? Find(ActorSystem system) =>
        system.TryGetExtension(out ExternalCluster? external) ? external : HostedBroker.Find(system);
}
