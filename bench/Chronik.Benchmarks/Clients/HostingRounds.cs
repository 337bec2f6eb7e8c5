using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Streams.Dsl;
using Chronik.Hosting;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Benchmarks;

/// <summary>Writes and reads the same records with Chronik.Hosting and with Confluent.Kafka, in turns. The first round warms up.</summary>
internal sealed class HostingRounds(ActorSystem system, string servers, int count)
{
    private const int Rounds = 5;
    private const int InFlight = 10_000;

    private static readonly byte[] Value = new byte[200];
    private static readonly string[] Keys = [.. Enumerable.Range(0, 1000).Select(n => $"customer-{n}")];

    public static async Task RunAsync(string servers, int count)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddAkka("measure", akka => akka.WithRemoteChronik(servers, o => o.Topics["written"] = o.Topics["read"] = 3));
        using IHost host = builder.Build();
        await host.StartAsync();
        await new HostingRounds(host.Services.GetRequiredService<ActorSystem>(), servers, count).RunAsync();
        await host.StopAsync();
    }

    private async Task RunAsync()
    {
        await ProduceAsync("read", InFlight);
        (string Name, Func<Task<TimeSpan>> Run)[] rows =
        [
            ("Confluent.Kafka writes", () => ProduceAsync("written", InFlight)),
            ("a sink writes", () => SinkAsync(InFlight)),
            ("Confluent.Kafka writes, 1,000 in flight", () => ProduceAsync("written", 1000)),
            ("a sink writes, 1,000 in flight", () => SinkAsync(1000)),
            ("Confluent.Kafka reads", () => Task.Run(Consume)),
            ("a source reads", SourceAsync),
            ("a subscription reads", SubscribeAsync),
        ];
        List<(string Name, double Rate)> rates = [];
        for (int round = 0; round <= Rounds; round++)
        {
            Console.Error.WriteLine($"round {round} of {Rounds}");
            foreach ((string name, Func<Task<TimeSpan>> run) in rows) rates.Add((name, count / (await run()).TotalSeconds));
        }

        foreach (IGrouping<string, double> row in rates.Skip(rows.Length).GroupBy(one => one.Name, one => one.Rate))
            Console.WriteLine($"{row.Key}: {row.Order().ElementAt(Rounds / 2):N0} records a second ({row.Min():N0} to {row.Max():N0})");
    }

    private async Task<TimeSpan> ProduceAsync(string topic, int inFlight)
    {
        ProducerConfig config = new() { BootstrapServers = servers, EnableIdempotence = true, LingerMs = 1 };
        using IProducer<string, byte[]> producer = new ProducerBuilder<string, byte[]>(config).Build();
        await producer.ProduceAsync(topic, new() { Value = Value }); // librdkafka waits before it asks for its producer id.
        using SemaphoreSlim room = new(inFlight);
        Error? failure = null;
        Action<DeliveryReport<string, byte[]>> confirm = report =>
        {
            if (report.Error.IsError) failure = report.Error;
            room.Release();
        };
        Stopwatch time = Stopwatch.StartNew();
        for (int n = 0; n < count; n++)
        {
            await room.WaitAsync();
            producer.Produce(topic, new() { Key = Keys[n % Keys.Length], Value = Value }, confirm);
        }

        producer.Flush();
        return failure is null ? time.Elapsed : throw new KafkaException(failure);
    }

    private async Task<TimeSpan> SinkAsync(int inFlight)
    {
        Stopwatch time = Stopwatch.StartNew();
        await Source.From(Enumerable.Range(0, count).Select(n => new Produce<byte[]>(Keys[n % Keys.Length], Value)))
            .RunWith(ChronikSink.Create<byte[]>("written", inFlight), system);
        return time.Elapsed;
    }

    // A reader's time begins with its first record, after it has joined its group.
    private TimeSpan Consume()
    {
        using IConsumer<string, byte[]> consumer = new ConsumerBuilder<string, byte[]>(new ConsumerConfig
        {
            BootstrapServers = servers,
            GroupId = $"{Guid.NewGuid()}",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            FetchQueueBackoffMs = 10, // The default pauses for a second whenever the queue is full.
        }).Build();
        consumer.Subscribe("read");
        consumer.Consume();
        Stopwatch time = Stopwatch.StartNew();
        for (int n = 1; n < count; n++) consumer.Consume();
        return time.Elapsed;
    }

    private async Task<TimeSpan> SourceAsync()
    {
        Stopwatch time = new();
        await ChronikSource.Create<byte[]>("read", $"{Guid.NewGuid()}").Take(count).RunForeach(one =>
        {
            time.Start();
            one.Ack();
        }, system);
        return time.Elapsed;
    }

    private Task<TimeSpan> SubscribeAsync()
    {
        TaskCompletionSource<TimeSpan> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create<Counter>(count, done));
        return done.Task;
    }

    private sealed class Counter : ReceiveActor
    {
        public Counter(int left, TaskCompletionSource<TimeSpan> done)
        {
            Stopwatch time = new();
            Context.ActorOf(ChronikSubscription.Props<byte[]>("read", $"{Guid.NewGuid()}"));
            Receive<Received<byte[]>>(record =>
            {
                time.Start();
                if (--left > 0) Sender.Tell(record.Ack);
                else if (done.TrySetResult(time.Elapsed)) Context.Stop(Self);
            });
        }
    }
}
