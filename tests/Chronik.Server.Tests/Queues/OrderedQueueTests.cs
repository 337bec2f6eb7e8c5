using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Chronik.Client;
using Chronik.Gateway.Tests;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Metrics;
using static Chronik.Server.Tests.Queues.TestWorker;

namespace Chronik.Server.Tests.Queues;

/// <summary>A share group with share.ordering=key. The first letter of a value is its key, and '-' stands for none.</summary>
public sealed class OrderedQueueTests : IAsyncLifetime
{
    private readonly TestCluster _rig = new();
    private ChronikHost _host = null!;
    private string _server = "";

    public async Task InitializeAsync()
    {
        _host = await _rig.StartAloneAsync([("chronik.broker.offsets.topic.num.partitions", "1")]);
        _server = $"{_host.KafkaEndpoints[0]}";
        await RunAsync(_server, $"topic create {Jobs} -p 1");
        await ConfigureAsync("share.ordering=key");
    }

    public async Task DisposeAsync() => await _rig.DisposeAsync();

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    internal async Task A_record_waits_for_its_key_and_the_others_go_on(CompressionType codec)
    {
        await ProduceAsync(codec, "a1", "a2", "-1", "b1", "-2", "a3", "c1");
        await using TestWorker worker = await JoinAsync(_server, maxJobs: 10);
        Job[] first = await ExpectAsync(worker, "a1", "-1", "b1", "-2", "c1");
        worker.Queue.FinishJob(first[0], JobAnswer.Release);
        await AcceptAsync(worker, await ExpectAsync(worker, "a1"));
        Job[] second = await ExpectAsync(worker, "a2");
        Assert.Equal(1, second[0].DeliveryCount); // Waiting has cost it no attempt.
        worker.Queue.FinishJob(second[0], JobAnswer.Reject);
        await worker.FinishAsync([.. first[1..], .. await ExpectAsync(worker, "a3")]);
    }

    [Fact]
    public async Task A_key_goes_on_when_the_letter_of_its_dead_record_is_on_its_way()
    {
        await ConfigureAsync("errors.deadletterqueue.topic.name=dlq.jobs");
        await ProduceAsync(CompressionType.None, "a1", "a2");
        await using TestWorker worker = await JoinAsync(_server, maxJobs: 10);
        worker.Queue.FinishJob((await ExpectAsync(worker, "a1"))[0], JobAnswer.Reject);
        await Eventually.GetAsync(DescribeAsync, row => row.Text("jobs.awaitingLetter") == "1");
        await ExpectAsync(worker);

        await RunAsync(_server, "topic create dlq.jobs -p 1");
        await RunAsync(_server, "topic config dlq.jobs errors.deadletterqueue.group.enable=true");
        await worker.FinishAsync(await ExpectAsync(worker, "a2"));
    }

    [Fact]
    public async Task Order_begins_in_a_running_group_and_holds_after_a_reset()
    {
        await ConfigureAsync("share.ordering=none");
        await ProduceAsync(CompressionType.None, "a1", "a2");
        await using (TestWorker worker = await JoinAsync(_server, maxJobs: 10))
        {
            Job[] running = await ExpectAsync(worker, "a1", "a2");
            await ConfigureAsync("share.ordering=key");
            await AcceptAsync(worker, running[1]);
            await ProduceAsync(CompressionType.None, "a3", "b1");
            Job[] other = await ExpectAsync(worker, "b1");
            await AcceptAsync(worker, running[0]);
            await worker.FinishAsync([.. other, .. await ExpectAsync(worker, "a3")]);
        }

        await RunAsync(_server, $"group reset {Jobs} --to start --execute");
        await using TestWorker again = await JoinAsync(_server, maxJobs: 10);
        await ExpectAsync(again, "a1", "-last", "b1", "-last", "-last");
    }

    [Fact]
    public async Task A_deleted_record_blocks_its_key_while_a_member_holds_it()
    {
        await ProduceAsync(CompressionType.None, "a1", "a2", "a3");
        await using TestWorker worker = await JoinAsync(_server, maxJobs: 10);
        Job[] held = await ExpectAsync(worker, "a1");
        using KafkaClient client = await KafkaClient.ConnectAsync(_host.KafkaEndpoints[0]);
        DeleteRecordsRequest delete = new()
        {
            TimeoutMs = 10_000,
            Topics = [new() { Name = Jobs, Partitions = [new() { Offset = 2 }] }],
        };
        Assert.Equal(2, (await client.CallAsync(delete, 2)).Topics[0].Partitions[0].LowWatermark);
        Assert.Equal("1", (await DescribeAsync()).Text("jobs.running"));

        await AcceptAsync(worker, held);
        await worker.FinishAsync(await ExpectAsync(worker, "a3"));
        Assert.Equal("1", (await DescribeAsync()).Text("jobs.dropped")); // Only a2 was lost.
    }

    [Fact]
    public async Task A_batch_that_is_too_large_to_expand_keeps_its_order()
    {
        RecordBatchBuilder batch = new() { Compression = CompressionType.Zstd };
        foreach (string value in (string[])["a1", "a2", "b1"])
            batch.Add(0, Encoding.UTF8.GetBytes(value[..1]), Encoding.UTF8.GetBytes(value.PadRight(6 << 20)));
        await ProduceAsync(batch);
        await using TestWorker worker = await JoinAsync(_server, maxJobs: 10);
        await AcceptAsync(worker, await ExpectAsync(worker, "a1", "b1"));
        await worker.FinishAsync(await ExpectAsync(worker, "a2"));
    }

    [Fact]
    public async Task The_description_names_the_record_that_fails_and_not_the_busiest_key()
    {
        await ProduceAsync(CompressionType.None, "a1", "a2", "a3", "a4", "b1", "b2", "b3");
        await using TestWorker worker = await JoinAsync(_server, maxJobs: 10);
        Job[] first = await ExpectAsync(worker, "a1", "b1");
        Assert.Equal("0 1 3 a", BlockingIn(await DescribeAsync()));

        worker.Queue.FinishJob(first[1], JobAnswer.Release);
        await ExpectAsync(worker, "b1");
        Assert.Equal("4 2 2 b", BlockingIn(await DescribeAsync()));
        Assert.Contains(
            "Record 4 of jobs-0, with the key b, has had 2 attempts, and holds up 2 later records.",
            await Page.FailureTests.RunAsync(_host, $"group describe {Jobs}", isPerson: true));

        static string BlockingIn(JsonElement row) => row.At("blocking").Texts("offset", "attempts", "waiting", "key");
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_million_keys_take_the_memory_of_one_window()
    {
        const int Keys = 1_000_000;
        for (int from = 0; from < Keys; from += 50_000)
        {
            RecordBatchBuilder batch = new();
            for (int key = from; key < from + 50_000; key++) batch.Add(0, BitConverter.GetBytes(key), "j"u8.ToArray());
            await ProduceAsync(batch);
        }

        long most = 0;
        await using (TestWorker worker = await JoinAsync(_server, maxJobs: 1_000))
        {
            for (int done = 0; done < Keys; done++)
            {
                worker.Queue.FinishJob(await worker.NextAsync(), JobAnswer.Accept);
                if (done % 20_000 == 0) most = Math.Max(most, await UsedBytesAsync());
            }

            await worker.FinishAsync();
        }

        Assert.InRange(most, 10 << 10, 1 << 20);
        await Eventually.GetAsync(() => RunAsync(_server, $"group describe {Jobs} --json"), group => group.Contains("\"Empty\""));
        await RunAsync(_server, $"group delete {Jobs}");
        await Eventually.GetAsync(UsedBytesAsync, bytes => bytes == 0);

        async Task<long> UsedBytesAsync() => long.Parse(
            Regex.Match((await Scrape.OfAsync(_host)).Text, @"chronik_memory_used_bytes\S+""shares""\S* (\d+)").Groups[1].Value, null);
    }

    private Task<string> ConfigureAsync(string setting) => RunAsync(_server, $"group config {Jobs} {setting}");

    private async Task<JsonElement> DescribeAsync() =>
        JsonElement.Parse(await RunAsync(_server, $"group describe {Jobs} --json")).At("0.partitions.0");

    private Task ProduceAsync(CompressionType codec, params string[] values)
    {
        RecordBatchBuilder batch = new() { Compression = codec };
        foreach (byte[] value in values.Select(Encoding.UTF8.GetBytes))
            batch.Add(0, value[0] == '-' ? (ReadOnlyMemory<byte>?)null : value.AsMemory(0, 1), value);
        return ProduceAsync(batch);
    }

    private async Task ProduceAsync(RecordBatchBuilder batch)
    {
        using KafkaClient producer = await KafkaClient.ConnectAsync(_host.KafkaEndpoints[0]);
        ProduceResponse response = await producer.CallAsync(KafkaClient.Produce(Jobs, batch.Build()), 9);
        Assert.Equal(0, response.Responses[0].PartitionResponses[0].ErrorCode);
    }

    private static Task AcceptAsync(TestWorker worker, params Job[] jobs)
    {
        foreach (Job job in jobs) worker.Queue.FinishJob(job, JobAnswer.Accept);
        return Eventually.TrueAsync(() => !worker.Queue.Locks.HasAnswers);
    }

    /// <summary>Takes these jobs. A later record without a key proves that no other one was due.</summary>
    private async Task<Job[]> ExpectAsync(TestWorker worker, params string[] values)
    {
        List<Job> jobs = [];
        while (jobs.Count < values.Length) jobs.Add(await worker.NextAsync());
        Assert.Equal(values, jobs.Select(ValueOf));
        await ProduceAsync(CompressionType.None, "-last");
        Job last = await worker.NextAsync();
        Assert.Equal("-last", ValueOf(last));
        await AcceptAsync(worker, last);
        return [.. jobs];

        static string ValueOf(Job job) => Encoding.UTF8.GetString(job.Record.Value!).TrimEnd();
    }
}
