using System.Text;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli.Tests;

/// <summary>Two brokers for all tests of a class; each test has its own topics and groups.</summary>
public sealed class ImportFixture : IAsyncLifetime
{
    internal BrokerFixture Source { get; } = new();

    internal BrokerFixture Target { get; } = new();

    private string From => $"--from {Source.Broker.BootstrapServers}";

    public Task InitializeAsync() => Task.WhenAll(Source.InitializeAsync(), Target.InitializeAsync());

    public Task DisposeAsync() => Task.WhenAll(Source.DisposeAsync(), Target.DisposeAsync());

    /// <summary>One record: "OFFSET KEY VALUE [TIME [HEADER]]". The value - is null.</summary>
    internal static byte[] Batch(string record)
    {
        string[] parts = record.Split(' ');
        byte[]? value = parts[2] == "-" ? null : Encoding.UTF8.GetBytes(parts[2]);
        KeyValuePair<string, byte[]?>[] headers = [.. parts.Skip(4).Select(name => KeyValuePair.Create(name, (byte[]?)null))];
        return new RecordBatchBuilder { BaseOffset = new(long.Parse(parts[0], null)) }
            .Add(long.Parse(parts.ElementAtOrDefault(3) ?? "1", null), Encoding.UTF8.GetBytes(parts[1]), value, headers).Build();
    }

    internal static async Task<T> UseAsync<T>(BrokerFixture broker, Func<KafkaCluster, Task<T>> use)
    {
        using SocketDialer dialer = new(broker.Broker.BootstrapServers, security: null);
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        return await use(cluster);
    }

    internal static Task<ImportResponse> AppendAsync(
        BrokerFixture broker, string topic, string source, IEnumerable<byte[]> batches, long end = 0, long start = 0) =>
        UseAsync(broker, cluster => cluster.RetryAsync(topic, async () =>
        {
            MemoryRecords bytes = new(batches.SelectMany(batch => batch).ToArray());
            ImportRequest request = new();
            request.Partitions.Add(new() { Topic = topic, Source = source, EndOffset = end, LogStartOffset = start, Batches = bytes });
            ImportResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, version: 0);
            return (answer, Refusal.OfLeader(answer.Partitions[0].ErrorCode));
        }));

    /// <summary>Commits an offset of partition 0, also one that the partition does not have.</summary>
    internal static Task CommitAsync(BrokerFixture broker, string group, string topic, long offset) =>
        ApplyAsync(broker, new GroupReset(group, IsShared: false, [new ResetRow(topic, Partition: 0, From: null, offset)]));

    internal static Task ApplyAsync(BrokerFixture broker, GroupReset reset) => UseAsync(broker, async cluster =>
    {
        await reset.ApplyAsync(cluster);
        return true;
    });

    /// <summary>Gives the source a topic with any offsets, by importing it there.</summary>
    internal async Task PlantSourceAsync(string topic, IEnumerable<byte[]> batches, string policy = "delete", long start = 0)
    {
        await Source.OutputAsync($"topic create {topic} -p 1 -c chronik.import.source=x -c retention.ms=-1 -c cleanup.policy={policy}");
        await AppendAsync(Source, topic, "x", batches, start: start);
        await Source.OutputAsync($"topic config {topic} --reset chronik.import.source");
    }

    /// <summary>Creates an unfinished copy with any records, as if the source had had them.</summary>
    internal async Task PlantCopyAsync(string topic, IEnumerable<byte[]> batches)
    {
        IReadOnlyList<ImportTopic> found =
            await UseAsync(Source, source => UseAsync(Target, target => new ImportClusters(source, target).DescribeAsync([topic])));
        await Target.OutputAsync($"topic create {topic} -p 1 -c retention.ms=-1 -c chronik.import.source={found[0].SourceId}");
        await AppendAsync(Target, topic, found[0].SourceId, batches);
    }

    internal Task<string> OutputAsync(string command) => Target.OutputAsync($"import {command} {From}");

    internal Task<Answer> RunAsync(string command) => Target.RunAsync($"import {command} {From}");

    internal Task RefusedAsync(string command, string cause) =>
        Target.RefusedAsync($"import {command} {From}", cause).WaitAsync(Eventually.Timeout);

    internal RunningImport Start(string arguments, string verb = "run")
    {
        SharedText errors = new();
        string command = $"import {verb} {arguments} {From}";
        return new(stop => Target.RunAsync(command, Stream.Null, said: errors, stop: stop)) { Errors = errors };
    }

    /// <summary>Runs the import until it has caught up.</summary>
    internal async Task CopyAsync(string topic)
    {
        await using RunningImport import = Start(topic);
        await CaughtUpAsync(topic);
    }

    internal Task CaughtUpAsync(string topic) => Eventually.TrueAsync(async () =>
        (await OutputAsync($"status {topic}")).StartsWith($"{topic}\timporting\t0\t", StringComparison.Ordinal));

    internal async Task AssertEqualAsync(string topic, int records)
    {
        Assert.Equal(await LinesAsync(Source), await LinesAsync(Target));
        Assert.Equal($"{topic}\t{records}\tequal\n", await OutputAsync($"verify {topic}"));

        async Task<string[]> LinesAsync(BrokerFixture broker) =>
            [.. (await broker.OutputAsync($"consume {topic} --json")).Split('\n').Order(StringComparer.Ordinal)];
    }
}

/// <summary><c>import run</c> in the background.</summary>
internal sealed class RunningImport : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<Answer> _answer;

    public RunningImport(Func<CancellationToken, Task<Answer>> run) => _answer = run(_stop.Token);

    public SharedText? Errors { private get; init; }

    public Task SaysAsync(string text) =>
        Eventually.GetAsync(() => Task.FromResult(Errors!.ToString()), said => said.Contains(text, StringComparison.Ordinal));

    public Task<Answer> EndAsync() => _answer.WaitAsync(Eventually.Timeout);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _answer;
        _stop.Dispose();
    }
}
