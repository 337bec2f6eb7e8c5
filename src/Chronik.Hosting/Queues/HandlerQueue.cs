using Chronik.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting;

/// <summary>The queue of AddChronikQueue. Its handler gets <see cref="Received{T}"/>.</summary>
internal static class HandlerQueue
{
    public static QueueService Create<T>(
        IServiceProvider services, string servers, ShareOptions share, ChronikQueueOptions options,
        Func<Received<T>, IServiceProvider, CancellationToken, Task> handler)
        where T : class
    {
        ILogger log = services.GetRequiredService<ILoggerFactory>().CreateLogger(QueueWorker.LogCategory).Escaping();
        ExternalDialer dialer = new(servers, options.Connection) { Warn = log.Warn };
        MessageReader messages = new(
            share.Topic, share.Group, new MessageFactory<T>(), new(services, options.Json),
            ActorTraces.Of(servers, share.Topic, share.Group), log.Inform);
        share = share with { WorkerName = options.Connection.EffectiveWorkerName, DerivedType = messages.DerivedType };
        StartTopics topics = new(options.Connection.Topics, options.Connection.TopicSettings);
        return new QueueService(services, new QueueWorker(dialer, share, ReadAsync, log))
        {
            BeforeStart = stop => topics.CreateAsync(dialer, log.Warn, stop),
        };

        async ValueTask<JobCall> ReadAsync(Job job)
        {
            ReadMessage read = await messages.ReadAsync(job.Record, job.DeliveryCount);
            return new JobCall(read.Span, read.Failure, stop => HandleAsync((Received<T>)read.Message, stop));
        }

        async Task HandleAsync(Received<T> record, CancellationToken stop)
        {
            await using AsyncServiceScope scope = services.CreateAsyncScope();
            await handler(record, scope.ServiceProvider, stop);
        }
    }
}
