using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Client;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Hosting;

/// <summary>Runs a Kafka-compatible broker in the process of an Akka.NET application, or connects to an external cluster.</summary>
public static class ChronikHostingExtensions
{
    /// <summary>
    /// Starts a broker with the application. Stops it in the phase before-actor-system-terminate of the application's shutdown, after
    /// sharding and singletons. The broker has its own actor system. The health check "chronik" reports whether it serves clients, and
    /// whether writes fail. Call this method before you add actors that use the broker.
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
                ILogger log = (services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance).CreateLogger("Chronik").Escaping();
                StartTopics topics = new(options.Topics, options.TopicSettings);
                await HostedBroker.StartAsync(system, loaded, topics, options.WorkerName, log).ConfigureAwait(false);
            })
            .WithHealthCheck("chronik", (system, _, _) => Task.FromResult(HostedBroker.HealthOf(system)), tags: ["ready"]);
    }

    /// <summary>
    /// Lets producers and subscriptions use a cluster that runs elsewhere, and starts no broker. The health check "chronik" reports whether
    /// a broker answers, and whether writes fail. Call this method before you add actors that use the cluster.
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
        ExternalCluster cluster = new(bootstrapServers, options);
        return akka
            .WithActors(async (system, _) => await cluster.StartAsync(system).ConfigureAwait(false))
            .WithHealthCheck("chronik", (_, _, stop) => cluster.CheckHealthAsync(stop), tags: ["ready"]);
    }

    /// <summary>
    /// Adds an actor that writes to a topic. Your actors get it as <c>IRequiredActor&lt;ChronikProducer&lt;T&gt;&gt;</c>, or from the
    /// registry, and send <see cref="Produce{T}"/> to it. If a type has several producers, the registry has the first one, and
    /// <see cref="ChronikProducerOf"/> finds each.
    /// </summary>
    /// <typeparam name="T">The type of the values: string, byte[], or a type that is written as JSON.</typeparam>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="topic">The topic.</param>
    public static AkkaConfigurationBuilder WithChronikProducer<T>(this AkkaConfigurationBuilder akka, string topic)
        where T : class => akka.WithChronikProducer<T>(topic, new ChronikProducerOptions());

    /// <inheritdoc cref="WithChronikProducer{T}(AkkaConfigurationBuilder, string)"/>
    public static AkkaConfigurationBuilder WithChronikProducer<T>(
        this AkkaConfigurationBuilder akka, string topic, ChronikProducerOptions options)
        where T : class =>
        akka.WithActors((system, registry) =>
        {
            IActorCluster.Of(system); // Throws at the start if the application has configured no cluster.
            registry.TryRegister<ChronikProducer<T>>(RegisteredProducers.Of(system).Start<T>(topic, options));
        });

    /// <summary>The actor that WithChronikProducer has added for a type and a topic.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="system">The application's actor system. It must have started.</param>
    /// <param name="topic">The topic.</param>
    /// <exception cref="InvalidOperationException">There is no such producer.</exception>
    public static IActorRef ChronikProducerOf<T>(this ActorSystem system, string topic)
        where T : class => RegisteredProducers.Of(system).Get<T>(topic);

    /// <summary>Sets the serializer for all keys and values of one type, in producers, subscriptions and streams.</summary>
    /// <typeparam name="T">The type. Derived types without a serializer use this one, too.</typeparam>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="serializer">The serializer.</param>
    public static AkkaConfigurationBuilder WithChronikSerializer<T>(this AkkaConfigurationBuilder akka, IRecordSerializer<T> serializer)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        return akka.AddSetup(new FormatSetup<IRecordSerializer<T>>(serializer));
    }

    /// <inheritdoc cref="WithChronikSerializer{T}(AkkaConfigurationBuilder, IRecordSerializer{T})"/>
    public static AkkaConfigurationBuilder WithChronikSerializer<T>(
        this AkkaConfigurationBuilder akka, IAsyncRecordSerializer<T> serializer)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        return akka.AddSetup(new FormatSetup<IAsyncRecordSerializer<T>>(serializer));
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

    /// <summary>
    /// Adds a background service that reads a topic as a queue, in a share group. It needs no actor system. When the host stops, running
    /// jobs may finish within its ShutdownTimeout. The health check "chronik-queues" reports whether all queues are read. An error that no
    /// retry cures stops the host, whose Run then throws it.
    /// </summary>
    /// <typeparam name="T">The type of the values: string, byte[], JSON, or a type whose serializer is a singleton service.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="bootstrapServers">Some brokers of the cluster: HOST:PORT, separated by commas.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group. A new one starts at the oldest record, and keeps failed jobs in the topic dlq.TOPIC.</param>
    /// <param name="handler">
    /// Does a job, with the services of a new scope. The record is done when the handler returns. After an exception, it is delivered
    /// again, unless that is a <see cref="RejectRecordException"/>. The token is cancelled when the record's lock is lost, after
    /// MaxLockTime, and when the host's time to stop is over.
    /// </param>
    /// <param name="configure">Sets the concurrency, the login and other options.</param>
    /// <exception cref="ChronikStartException">An address or an option is not understood.</exception>
    public static IServiceCollection AddChronikQueue<T>(
        this IServiceCollection services, string bootstrapServers, string topic, string group,
        Func<Received<T>, IServiceProvider, CancellationToken, Task> handler, Action<ChronikQueueOptions>? configure = null)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(bootstrapServers);
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentNullException.ThrowIfNull(handler);
        ChronikQueueOptions options = new();
        configure?.Invoke(options);
        options.Connection.Check(bootstrapServers);
        ShareOptions share = options.For(topic, group, options.Connection.User);
        services.TryAddSingleton<QueueTypes>();
        return QueueService.Add(services, provider =>
        {
            provider.GetRequiredService<QueueTypes>().Add(options, new(bootstrapServers, topic, group), typeof(T));
            return HandlerQueue.Create(provider, bootstrapServers, share, options, handler);
        });
    }

    /// <summary>The address of the hosted broker or the external cluster for Kafka clients (bootstrap.servers), as HOST:PORT.</summary>
    /// <param name="system">The application's actor system. It must have started.</param>
    public static string ChronikBootstrapServers(this ActorSystem system) => IActorCluster.Of(system).BootstrapServers;
}
