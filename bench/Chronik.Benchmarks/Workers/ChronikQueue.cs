using Chronik.Hosting;
using Confluent.Kafka;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Benchmarks;

/// <summary>A topic and a share group of the same name. Confluent.Kafka sends, and AddChronikQueue receives.</summary>
internal sealed class ChronikQueue(string servers, string name) : IWorkQueue
{
    private readonly List<IHost> _workers = [];

    // Like RabbitMQ's client, it sends at once. Each job goes to a random partition, so a worker cannot guess the next leader.
    private readonly IProducer<Null, byte[]> _producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig
    {
        BootstrapServers = servers,
        Acks = Acks.All,
        LingerMs = 0,
        StickyPartitioningLingerMs = 0,
        SocketNagleDisable = true,
    }).Build();

    public Task SendAsync(byte[] job) => _producer.ProduceAsync(name, new Message<Null, byte[]> { Value = job });

    public Task AddWorkerAsync(ushort limit, Func<ReadOnlyMemory<byte>, Task> handler)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddChronikQueue<byte[]>(servers, name, name, (job, _, _) => handler(job.Value), o => o.MaxConcurrency = limit);
        _workers.Add(builder.Build());
        return _workers[^1].StartAsync();
    }
}
