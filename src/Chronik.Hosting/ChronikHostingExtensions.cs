using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Hosting;

/// <summary>Runs a Kafka-compatible broker in the process of an Akka.NET application, or connects to a remote cluster.</summary>
public static class ChronikHostingExtensions
{
    /// <summary>
    /// Starts a broker with the application. Stops it in the phase PhaseServiceStop of the application's shutdown, after the actors have
    /// stopped using it. The broker has its own actor system. The health check "chronik" reports whether it serves clients. Call this
    /// method before you add actors that use the broker.
    /// </summary>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="configure">Changes the options of the broker.</param>
    /// <exception cref="ChronikStartException">Two options contradict each other, or one does not exist.</exception>
    public static AkkaConfigurationBuilder WithChronik(this AkkaConfigurationBuilder akka, Action<ChronikHostingOptions>? configure = null)
    {
        ChronikHostingOptions options = new();
        configure?.Invoke(options);
        ChronikOptions loaded = options.Load();
        return akka
            .WithActors(async (system, _, services) =>
            {
                ILoggerFactory logs = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;
                await HostedBroker.StartAsync(system, loaded, options.Topics, logs.CreateLogger("Chronik")).ConfigureAwait(false);
            })
            .WithHealthCheck("chronik", (system, _, _) => Task.FromResult(HostedBroker.HealthOf(system)), tags: ["ready"]);
    }

    /// <summary>
    /// Lets producers and subscriptions use a cluster that runs elsewhere, and starts no broker. The health check "chronik" reports whether
    /// a broker answers. Call this method before you add actors that use the cluster.
    /// </summary>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="bootstrapServers">Some brokers of the cluster: HOST:PORT, separated by commas.</param>
    /// <param name="configure">Sets the login, TLS and topics.</param>
    /// <exception cref="ChronikStartException">An address or an option is not understood.</exception>
    public static AkkaConfigurationBuilder WithRemoteChronik(
        this AkkaConfigurationBuilder akka, string bootstrapServers, Action<RemoteChronikOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(bootstrapServers);
        RemoteChronikOptions options = new();
        configure?.Invoke(options);
        options.Check(bootstrapServers);
        RemoteCluster cluster = new(bootstrapServers, options);
        return akka
            .WithActors(async (system, _) => await cluster.StartAsync(system).ConfigureAwait(false))
            .WithHealthCheck("chronik", (_, _, stop) => cluster.CheckHealthAsync(stop), tags: ["ready"]);
    }

    /// <summary>
    /// Adds an actor that writes to a topic. Your actors get it as <c>IRequiredActor&lt;ChronikProducer&lt;T&gt;&gt;</c>, or from the
    /// registry, and send <see cref="Produce{T}"/> to it.
    /// </summary>
    /// <typeparam name="T">The type of the values: string, byte[], or a type that is written as JSON.</typeparam>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="topic">The topic.</param>
    public static AkkaConfigurationBuilder WithChronikProducer<T>(this AkkaConfigurationBuilder akka, string topic)
        where T : class =>
        akka.WithActors((system, registry) =>
        {
            IActorCluster.Of(system);
            registry.Register<ChronikProducer<T>>(system.ActorOf(ChronikProducer<T>.Props(topic), $"chronik-producer-{topic}"));
        });

    /// <summary>Sets the serializer for all keys and values of one type, in producers, subscriptions and streams.</summary>
    /// <typeparam name="T">The type, exactly as the producers and subscriptions name it.</typeparam>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="serializer">The serializer.</param>
    public static AkkaConfigurationBuilder WithChronikSerializer<T>(this AkkaConfigurationBuilder akka, IRecordSerializer<T> serializer)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        return akka.AddSetup(new FormatSetup<IRecordSerializer<T>>(serializer));
    }

    /// <summary>Sets the options for all keys and values that are JSON. The default is JsonSerializerOptions.Web.</summary>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="options">The options. Later changes have no effect.</param>
    public static AkkaConfigurationBuilder WithChronikJson(this AkkaConfigurationBuilder akka, JsonSerializerOptions options)
    {
        JsonSerializerOptions copy = new(options);
        copy.MakeReadOnly(populateMissingResolver: true);
        return akka.AddSetup(new FormatSetup<JsonSerializerOptions>(copy));
    }

    /// <summary>The address of the hosted broker or the remote cluster for Kafka clients (bootstrap.servers), as HOST:PORT.</summary>
    /// <param name="system">The application's actor system. It must have started.</param>
    public static string ChronikBootstrapServers(this ActorSystem system) => IActorCluster.Of(system).BootstrapServers;
}
