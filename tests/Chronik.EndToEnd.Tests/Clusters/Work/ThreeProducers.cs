using System.Diagnostics;
using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Clusters.Work;

/// <summary>A record with one header. No part has a space.</summary>
internal sealed record HeaderRecord(string Topic, string Key, string Value, string Header, string Text);

/// <summary>Idempotent producers of Java, Confluent.Kafka and kcat. Each sends one record at a time.</summary>
internal sealed class ThreeProducers : IDisposable
{
    public const string Written = "ok";

    private readonly Process _java;
    private readonly IProducer<string, string> _confluent;

    public ThreeProducers(TestCluster cluster)
    {
        Brokers = cluster.Brokers;
        string script = Path.Combine(AppContext.BaseDirectory, "Scripts", "LineProducer.java");
        _java = Process.Start(new ProcessStartInfo("java", [.. Installed.JavaOptions, "-Dlog4j2.level=OFF", script, Brokers])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        _confluent = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = Brokers, EnableIdempotence = true })
            .SetLogHandler((_, _) => { }).Build();
    }

    public string Brokers { get; }

    /// <summary>Each returns <see cref="Written"/>, or its client's error.</summary>
    public Func<HeaderRecord, Task<string>>[] All => [JavaAsync, ConfluentAsync, KcatAsync];

    public void Dispose()
    {
        _java.Kill();
        _java.Dispose();
        _confluent.Dispose();
    }

    private async Task<string> JavaAsync(HeaderRecord record)
    {
        await _java.StandardInput.WriteLineAsync($"{record.Topic} {record.Key} {record.Value} {record.Header} {record.Text}");
        return await _java.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("Java's producer has ended");
    }

    private async Task<string> ConfluentAsync(HeaderRecord record)
    {
        try
        {
            Headers headers = [new Header(record.Header, Encoding.UTF8.GetBytes(record.Text))];
            await _confluent.ProduceAsync(record.Topic, new() { Key = record.Key, Value = record.Value, Headers = headers });
            return Written;
        }
        catch (KafkaException failure) when (!failure.Error.IsFatal)
        {
            return failure.Message;
        }
    }

    private async Task<string> KcatAsync(HeaderRecord record)
    {
        try
        {
            string[] parts = ["-t", record.Topic, "-k", record.Key, "-H", $"{record.Header}={record.Text}"];
            await Shell.RunAsync("kcat", ["-P", "-b", Brokers, "-X", "enable.idempotence=true", .. parts], record.Value + "\n");
            return Written;
        }
        catch (InvalidOperationException failure)
        {
            return failure.Message;
        }
    }
}
