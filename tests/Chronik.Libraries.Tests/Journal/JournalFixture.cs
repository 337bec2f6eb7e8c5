using System.Text;
using Akka.Actor;
using Akka.Persistence.Journal;
using Chronik.Journal;
using Chronik.Testing;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.Hosting.Tests;

/// <summary>A broker, and an application with the journal "shop". An event that starts with # is its own tag.</summary>
public sealed class JournalFixture : IAsyncLifetime
{
    public const int MaxMessageBytes = 50_000;

    private RemoteApp _app = null!;

    public ChronikBroker Broker { get; private set; } = null!;

    public ActorSystem System => _app.System;

    public async Task InitializeAsync()
    {
        Broker = await ChronikBroker.StartAsync(options => options.Settings["chronik.broker.message.max.bytes"] = $"{MaxMessageBytes}");
        _app = await StartAsync(Broker.BootstrapServers, "shop");
    }

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        await Broker.DisposeAsync();
    }

    internal static Task<RemoteApp> StartAsync(string servers, string name, Action<ChronikJournalOptions>? configure = null) =>
        RemoteApp.StartAsync(akka => akka.WithRemoteChronik(servers).WithChronikJournal(name, options =>
        {
            options.Adapters = journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(string)]);
            configure?.Invoke(options);
        }));

    internal async Task<long> ProduceAsync(string topic, string key, string value, params string[] headers)
    {
        ProducerConfig config = new() { BootstrapServers = Broker.BootstrapServers };
        using IProducer<string, string> producer = new ProducerBuilder<string, string>(config).Build();
        Message<string, string> message = new() { Key = key, Value = value, Headers = [] };
        foreach (string[] header in headers.Select(one => one.Split('=')))
            message.Headers.Add(header[0], Encoding.UTF8.GetBytes(header[1]));
        return (await producer.ProduceAsync(topic, message)).Offset;
    }

    internal async Task ConfigureAsync(string topic, string name, string value)
    {
        using IAdminClient admin = new AdminClientBuilder([new("bootstrap.servers", Broker.BootstrapServers)]).Build();
        ConfigEntry change = new() { Name = name, Value = value, IncrementalOperation = AlterConfigOpType.Set };
        await admin.IncrementalAlterConfigsAsync(new() { [new() { Type = ResourceType.Topic, Name = topic }] = [change] });
    }

    internal async Task DeleteRecordsAsync(string topic, long before)
    {
        using IAdminClient admin = new AdminClientBuilder([new("bootstrap.servers", Broker.BootstrapServers)]).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset(topic, 0, before)]);
    }

    internal async Task DeleteTopicsAsync(params string[] topics)
    {
        using IAdminClient admin = new AdminClientBuilder([new("bootstrap.servers", Broker.BootstrapServers)]).Build();
        await admin.DeleteTopicsAsync(topics);
    }

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => evt is string and ['#', ..] ? new Tagged(evt, [(string)evt]) : evt;
    }
}
