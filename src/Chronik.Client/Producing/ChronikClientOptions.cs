using System.Reflection;
using System.Text.Json;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>The options of a <see cref="ChronikClient"/>. Do not change them after the client was created.</summary>
public sealed class ChronikClientOptions() : ChronikConnectionOptions(Assembly.GetEntryAssembly()?.GetName().Name ?? "chronik-client")
{
    // A leader may work on a write for a second before it answers.
    private static readonly TimeSpan AnswerTimeoutMin = TimeSpan.FromSeconds(2);

    /// <summary>Some brokers of the cluster: HOST:PORT, separated by commas.</summary>
    public string BootstrapServers { get; set; } = "";

    /// <summary>How long a call retries after temporary failures, from 1 second to 1 hour. The default is 30 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>none, gzip, snappy, lz4 or zstd; null for each topic's compression.type.</summary>
    public string? Compression { get; set; }

    /// <summary>
    /// How a key chooses its partition: murmur2_random, as in Kafka's Java clients; or consistent_random, as in Confluent.Kafka.
    /// </summary>
    public string Partitioner { get; set; } = WriteOptions.JavaPartitioner;

    /// <summary>The options for values that are JSON, with the web's defaults. For Native AOT, set their TypeInfoResolver.</summary>
    public JsonSerializerOptions Json { get; } = new(JsonSerializerDefaults.Web);

    /// <summary>A third of the timeout, which leaves time to try other brokers after a silent one.</summary>
    internal TimeSpan AnswerTimeout => new(Math.Clamp(Timeout.Ticks / 3, AnswerTimeoutMin.Ticks, IDialer.AnswerTimeout.Ticks));

    internal WriteOptions ForWriters => new(Compression, Partitioner, Timeout, AnswerTimeout);

    /// <exception cref="ChronikStartException">An option is not understood, or needs another one.</exception>
    internal void Check()
    {
        if (BootstrapServers.AsSpan().ContainsAny('@', '=')) // The message quotes nothing, because such a text may have a password.
            throw new ChronikStartException($"{nameof(BootstrapServers)} takes only HOST:PORT, separated by commas, and no login.");
        Check(BootstrapServers);
        if (Timeout < TimeSpan.FromSeconds(1) || Timeout > TimeSpan.FromHours(1))
            throw new ChronikStartException($"{nameof(Timeout)} = {Timeout}: use 1 second to 1 hour.");
        if ((WriteOptions.WhyNoCodec(Compression) ?? WriteOptions.WhyNoPartitioner(Partitioner)) is { } problem)
            throw new ChronikStartException(problem);
    }
}
