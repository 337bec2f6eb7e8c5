using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chronik.Client;

/// <summary>Adds queues and broadcasts to a registered client.</summary>
public sealed class ChronikClientBuilder
{
    private readonly ClientRegistration _registration;

    internal ChronikClientBuilder(IServiceCollection services, ClientRegistration registration)
    {
        Services = services;
        _registration = registration;
    }

    /// <summary>The application's services.</summary>
    public IServiceCollection Services { get; }

    /// <summary>
    /// Adds a background service that handles a topic's records as jobs. A new group starts at the oldest record, pauses between attempts,
    /// and keeps failed jobs in the topic dlq.TOPIC. An error that no retry cures stops the host, whose Run then throws it.
    /// </summary>
    /// <typeparam name="T">
    /// The type of the values; one for each topic and group. For a derived type, records of its siblings are done without the handler.
    /// </typeparam>
    /// <typeparam name="THandler">Each job gets this service from a new scope. It is scoped, unless you register it yourself.</typeparam>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group. Its workers share the jobs; another group gets all of them, too.</param>
    /// <param name="configure">Changes the options, after those in the client's section under Queues:GROUP.</param>
    public ChronikClientBuilder AddQueue<T, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        string topic, string group, Action<QueueOptions>? configure = null)
        where THandler : class, IJobHandler<T>
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        _registration.Groups.Add(group);
        Services.TryAddScoped<THandler>();
        QueueService.Add(Services, services =>
        {
            QueueOptions options = _registration.ReadQueueOptions(services, group, configure);
            QueueWorker worker = _registration.ClientOf(services).Queues.CreateWorker<T>(
                topic, group, options, (job, stop) => UseAsync<THandler>(services, handler => handler.HandleAsync(job, stop)));

            // A handler that lacks a dependency must fail the start. Otherwise every job would become a dead letter.
            return new QueueService(services, worker) { BeforeStart = _ => UseAsync<THandler>(services, _ => Task.CompletedTask) };
        });
        return this;
    }

    /// <summary>
    /// Adds a background service that gives all committed records of a topic to this instance: one at a time, in each partition's order.
    /// It has no group, so each start reads the topic again. It is Unhealthy until it has caught up, and <see cref="IBroadcasts"/> can
    /// wait for that. A failed record is retried. An error that no retry cures stops the host, whose Run then throws it.
    /// </summary>
    /// <typeparam name="T">The type of the values. For a derived type, records of its siblings are skipped.</typeparam>
    /// <typeparam name="THandler">It is a singleton, so it can be the cache, unless you register it yourself.</typeparam>
    /// <param name="topic">The topic.</param>
    /// <param name="configure">Changes the options, after those in the client's section under Broadcasts:TOPIC.</param>
    public ChronikClientBuilder AddBroadcast<T, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        string topic, Action<BroadcastOptions>? configure = null)
        where THandler : class, IJobHandler<T>
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        _registration.AddBroadcast(Services, topic);
        Services.TryAddSingleton<THandler>();
        QueueService.Add(Services, Create, QueueHealth.OfBroadcasts);
        return this;

        QueueService Create(IServiceProvider services)
        {
            BroadcastOptions options = _registration.ReadBroadcastOptions(services, topic, configure);
            BroadcastReader reader = _registration.ClientOf(services).Broadcasts.Add<T>(
                topic, options, (job, stop) => UseAsync<THandler>(services, handler => handler.HandleAsync(job, stop)));
            return new QueueService(services, reader) { BeforeStart = _ => UseAsync<THandler>(services, _ => Task.CompletedTask) };
        }
    }

    /// <summary>
    /// Fails the host's start unless a type can be both written and read, and warns of members that may be lost. AddQueue does this for its
    /// own type.
    /// </summary>
    /// <typeparam name="T">A type that the application sends, or reads by key.</typeparam>
    public ChronikClientBuilder ValidateType<T>()
    {
        _registration.TypeChecks.Add(values => values.Validate<T>());
        return this;
    }

    private static async Task UseAsync<THandler>(IServiceProvider services, Func<THandler, Task> use)
        where THandler : class
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        await use(scope.ServiceProvider.GetRequiredService<THandler>());
    }
}
