using Chronik.Cli.Tests;
using Chronik.Protocol.RecordBatches;
using Chronik.Testing;

namespace Chronik.Client.Tests;

[Collection(ClientBroker.Name)]
public sealed class ClientKeyTests(BrokerFixture broker)
{
    private const string Versions = "key.index=versions";

    private string Servers => broker.Broker.BootstrapServers;

    [Fact]
    public async Task A_read_waits_and_a_write_succeeds_while_a_broker_does_not_know_a_topic_that_the_client_has_just_created()
    {
        await using ChronikBroker own = await ChronikBroker.StartAsync();
        await using ChronikClient client = ClientApp.Connect(own.BootstrapServers, "fresh", 1, Versions);
        await client.SendAsync("any-other", "the first call creates the topics");
        await broker.OutputAsync($"topic delete fresh --yes -b {own.BootstrapServers}"); // The broker now looks like one that lags.
        int before = Lookups();

        Task read = client.GetAsync<int>("fresh", "k");
        await Eventually.TrueAsync(() => Lookups() > before + 2 || read.IsCompleted);
        await client.PutAsync("fresh", "k", 7, 0);

        await read;
        Assert.Equal(7, (await client.GetAsync<int>("fresh", "k"))!.Value);

        int Lookups() => own.Requests.Count(one => one.Api == "Metadata");
    }

    [Fact]
    public async Task A_key_is_written_read_and_deleted_with_its_version()
    {
        await using ChronikClient client = ClientApp.Connect($"{Servers};Partitioner=consistent_random", "shelf", 5, Versions);
        Assert.Null(await client.GetAsync<int>("shelf", "tea"));
        Assert.Equal(1, await client.PutAsync("shelf", "tea", 7, expectedVersion: 0));
        await client.SendAsync("shelf", 0, new() { Key = "tea", ExpectedVersion = 1, Headers = { ["why"] = "sold out" } });
        Versioned<int> last = (await client.GetAsync<int>("shelf", "tea"))!;
        Assert.Equal((0, 2, "sold out"), (last.Value, last.Version, last.Headers["why"]));
        Assert.Equal([2], await client.GetHistoryAsync<int>("shelf", "tea", fromVersion: 2).Select(one => one.Version).ToListAsync());
        Assert.Contains("Mail", (await Assert.ThrowsAsync<ChronikException>(() => client.GetAsync<Mail>("shelf", "tea"))).Message);

        await Assert.ThrowsAsync<VersionConflictException>(() => client.DeleteAsync("shelf", "tea", expectedVersion: 1));
        await client.DeleteAsync("shelf", "tea", expectedVersion: 2);
        Assert.Null(await client.GetAsync<int>("shelf", "tea"));
        Assert.Equal([true, true, false], await client.GetHistoryAsync<int>("shelf", "tea", 0).Select(one => one.HasValue).ToListAsync());
        Assert.Equal(1, await client.PutAsync("shelf", "tea", 3, expectedVersion: 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Three_conflicts_among_fifty_writes_fail_three(bool losesAnswer)
    {
        string topic = $"fifty-{losesAnswer}";
        await using ChronikClient client = ClientApp.Connect(Servers, topic, 1, Versions);
        int[] taken = [0, 17, 49];
        foreach (int key in taken) await client.PutAsync(topic, $"{key}", "first", 0);
        if (losesAnswer) broker.Broker.DropNextAnswer("Produce");
        Task<long>[] writes = [.. Enumerable.Range(0, 50).Select(key => client.PutAsync(topic, $"{key}", "second", 0))];
        foreach (int key in taken)
        {
            VersionConflictException lost = await Assert.ThrowsAsync<VersionConflictException>(() => writes[key]);
            Assert.Equal(($"{key}", 0, 1, false), (lost.Key, lost.ExpectedVersion, lost.ActualVersion, lost.MayBeWritten));
        }

        await Task.WhenAll(writes.Where((_, key) => !taken.Contains(key)));
        Assert.Equal(50, (await broker.OutputAsync($"consume {topic}")).Count(letter => letter == '\n'));
    }

    [Fact]
    public async Task Of_many_writers_one_wins_and_the_others_can_read_its_value()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "seats", 1, Versions);
        Exception?[] results = await Task.WhenAll(Enumerable.Range(0, 20).Select(async guest =>
        {
            Exception? failure = await Record.ExceptionAsync(() => client.PutAsync("seats", "1a", guest, 0));
            Assert.Equal(0, (await client.GetAsync<int>("seats", "1a"))?.Value);
            return failure;
        }));
        Assert.Equal(19, results.OfType<VersionConflictException>().Count());
    }

    [Fact]
    public async Task A_conflict_on_a_retry_leaves_no_doubt_and_needs_no_new_producer_id()
    {
        await broker.Broker.CreateTopicAsync("retried", 1, ("key.index", "versions"));
        using KafkaCluster cluster = new(new ExternalDialer(Servers, new ChronikClientOptions()), Eventually.Timeout, default);
        IdempotentProducer producer = new(cluster, new("retried", 1), new() { RequestTimeoutMs = 60_000, ResendsGoodRecords = true });
        await WriteAsync(version: 1);
        broker.Broker.DropNextAnswer("Produce");
        Assert.True(await WriteAsync(version: 1) is { Conflict.Actual: 1, MayResend: true, WasSentBefore: false });
        Assert.Equal(1, (await WriteAsync(version: 2)).Offset);
        HashSet<long> ids = [];
        (await new Fetcher(cluster, "retried").FetchAsync(0, 0)).Read((in batch, in _) => ids.Add(batch.ProducerId));
        Assert.Single(ids);

        Task<BatchResult> WriteAsync(long version)
        {
            producer.TryAdd(0, new("k"u8.ToArray(), "v"u8.ToArray(), [TextHeaders.Of(VersionHeader.Name, version)], null));
            return Eventually.GetAsync(
                async () => (await producer.SendAsync()).SingleOrDefault()!, result => result is { Outcome: not BatchOutcome.Retrying });
        }
    }

    [Fact]
    public async Task An_erased_key_tells_the_version_that_its_next_write_needs()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "people", 1, Versions, "key.erase.ms=1d", "retention.ms=-1");
        await client.PutAsync("people", "p-1", "secret", 0);
        await client.SendAsync<string>("people", null, new() { Key = "p-1", Headers = { [DeletionMark.Name] = "1" } });
        Versioned<string> erased = (await client.GetAsync<string>("people", "p-1"))!;
        Assert.Throws<InvalidOperationException>(() => erased.Value);
        Assert.Equal(2, await client.PutAsync("people", "p-1", "new", erased.Version));
        Assert.Equal(["new"], await client.GetHistoryAsync<string>("people", "p-1").Select(one => one.Value).ToListAsync());
    }

    [Fact]
    public async Task A_history_has_all_pages_of_all_partitions()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "pages", 3, "key.index=on");
        await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => client.SendAsync("pages", new byte[400_000], new() { Key = "k" })));
        for (int partition = 0; partition < 3; partition++) await broker.Broker.ProduceAsync("pages", "k", "x", partition);
        List<int> sizes = await client.GetHistoryAsync<byte[]>("pages", "k").Select(one => one.Value.Length).ToListAsync();
        Assert.Equal([.. Enumerable.Repeat(400_000, 12), 1, 1, 1], sizes);
    }

    [Theory]
    [InlineData("record 3 of the batch is refused: version 5 is not the next version of its key, which is at version 12", true, 12L)]
    [InlineData("record 0 of the batch is refused: version 5 is not the next version of its key", true, null)]
    [InlineData("record 0 of the batch is refused: its key is new, and chronik.limits.key-index-memory is 5", false, null)]
    public void The_conflicts_of_released_brokers_are_recognised(string message, bool isConflict, long? actual) =>
        Assert.Equal(isConflict ? new VersionConflict(actual) : null, VersionConflict.FindIn(message));
}
