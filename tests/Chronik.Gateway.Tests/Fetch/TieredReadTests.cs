using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Queues;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Tests;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Tests;

/// <summary>Clients read objects that are larger than their share of the memory.</summary>
public sealed class TieredReadTests : IDisposable
{
    private const int ValueBytes = 300_000;
    private const int Epoch = 3;

    private readonly RangeStore _store = new();
    private readonly ObjectStoreStatus _status = new(new NodeMeters());
    private RemoteReader? _reader;

    public void Dispose()
    {
        _reader?.Dispose();
        _status.Dispose();
        _store.Dispose();
    }

    [Theory]
    [InlineData(1, 128)]
    [InlineData(6, 16)] // As 48 partitions with the default.
    [InlineData(24, 16)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_consumer_downloads_little_more_than_it_reads_within_the_memory(int partitions, int cacheMiB)
    {
        const int Count = 20;
        await using GatewayHost host = await StartAsync(partitions, cacheMiB, Count, objects: 1);
        long excess = 0;
        _store.Reading = _ => Interlocked.Add(ref excess, Math.Max(0, _reader!.CachedBytes - (cacheMiB << 20)));
        long read = await ConsumeAsync(host, Enumerable.Range(0, partitions), Count);
        Assert.InRange(_store.Downloaded, read, read * 1.2);
        Assert.Equal(0, excess);
    }

    [Fact]
    public async Task A_consumer_makes_progress_without_any_cache()
    {
        await using GatewayHost host = await StartAsync(partitions: 3, cacheMiB: 0, count: 10, objects: 1);
        await ConsumeAsync(host, [0, 1, 2], 10);
        Assert.Equal(0, _reader!.CachedBytes);
    }

    [Fact]
    public async Task The_next_object_is_read_before_a_consumer_asks_for_it()
    {
        await using GatewayHost host = await StartAsync(partitions: 1, cacheMiB: 128, count: 10, objects: 3);
        await ConsumeAsync(host, [0], 8);
        await Eventually.TrueAsync(() => _store.Downloaded == 2 * _store.Objects.Values.First().Length);
        await ConsumeAsync(host, [0], 30);
        Assert.Equal(3, _store.Requests);
    }

    [Fact]
    public async Task Several_small_objects_are_read_ahead_at_once()
    {
        await using GatewayHost host = await StartAsync(partitions: 1, cacheMiB: 128, count: 1, objects: 8);
        await ConsumeAsync(host, [0], 1);
        await Eventually.TrueAsync(() => _store.Requests == 1 + 4); // They have 1 MiB together.
    }

    [Fact]
    public async Task Objects_that_do_not_answer_hold_up_no_other()
    {
        await using GatewayHost host = await StartAsync(partitions: 9, cacheMiB: 128, count: 10, objects: 1);
        string answering = StoreKeys.Partition(Find(host, 8).Id);
        TaskCompletionSource end = new();
        _store.Reading = key => (key.StartsWith(answering, StringComparison.Ordinal) ? Task.CompletedTask : end.Task).Wait();
        try
        {
            await ConsumeAsync(host, Enumerable.Range(0, 9), 10, until: 8);
        }
        finally
        {
            end.SetResult();
        }
    }

    [Fact]
    public async Task Parts_that_a_consumer_has_left_behind_do_not_stop_the_next()
    {
        await using GatewayHost host = await StartAsync(partitions: 9, cacheMiB: 8, count: 10, objects: 1);
        for (int i = 0; i < 8; i++) await _reader!.ReadPartAsync(Find(host, i), Find(host, i).View.Remote.Ranges[0], KafkaOffset.Zero);
        Assert.Null(_reader!.TryReadPart(Find(host, 8), Find(host, 8).View.Remote.Ranges[0], KafkaOffset.Zero));
        await ConsumeAsync(host, [8], 10);
    }

    [Fact]
    public async Task Timestamps_and_share_groups_find_records_in_every_part()
    {
        await using GatewayHost host = await StartAsync(partitions: 1, cacheMiB: 4, count: 20, objects: 1);
        using KafkaClient client = await host.ConnectAsync();
        foreach ((long time, long offset) in ((long, long)[])[(0, 0), (1_250, 13), (-3, 15), (400, 4), (1_501, -1)])
        {
            ListOffsetsRequest ask = new() { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = time }] }] };
            ListOffsetsResponse.ListOffsetsPartitionResponse answer = (await client.CallAsync(ask, 11)).Topics[0].Partitions[0];
            Assert.Equal((0, offset), (answer.ErrorCode, answer.Offset));
        }

        BatchCache cache = new(Find(host, 0), host.Services.ShareDispatchers.Memory);
        for (KafkaOffset from = KafkaOffset.Zero; from.Value < 20; from += 1)
        {
            FoundBatches found = await cache.ReadAsync(_reader, Shortage.None(), from, 1 << 20, maxRecords: 1, readsCommitted: true);
            Assert.Equal([new FoundBatch(from, from + 1, HasRecords: true)], found.Found);
        }
    }

    [Fact]
    public async Task A_share_group_reads_from_the_store_and_keeps_no_batch_of_an_object_that_has_gone()
    {
        await using GatewayHost host = await StartAsync(partitions: 1, cacheMiB: 16, count: 2, objects: 1);
        BatchCache cache = new(Find(host, 0), host.Services.ShareDispatchers.Memory);
        ShareRange second = new(new KafkaOffset(1), new KafkaOffset(2), Deliveries: 1, IsFinished: false);
        Assert.Equal(second.First, new RecordBatchView((await ReadAsync(_reader)).Cut([second]).Span).BaseOffset);
        Assert.Single((await ReadAsync(store: null)).Found);
        host.Node.Show("t", view => view with { Remote = RemoteLog.Empty });
        Assert.Empty((await ReadAsync(_reader)).Found);

        ValueTask<FoundBatches> ReadAsync(RemoteReader? store) =>
            cache.ReadAsync(store, Shortage.None(), second.First, 1 << 20, 1, readsCommitted: true);
    }

    private static Partition Find(GatewayHost host, int index) => host.Node.Find(new TopicPartition("t", index))!;

    /// <summary>Fetches as Kafka's consumer does: a partition that had records goes last. Returns the bytes of the records.</summary>
    /// <param name="until">If not null, only this partition must reach the end.</param>
    private static async Task<long> ConsumeAsync(GatewayHost host, IEnumerable<int> partitions, int end, int? until = null)
    {
        using KafkaClient client = await host.ConnectAsync();
        List<FetchRequest.FetchPartition> wanted =
            [.. partitions.Select(index => new FetchRequest.FetchPartition { Partition = index, PartitionMaxBytes = 1 << 20 })];
        long bytes = 0;
        while (wanted.Exists(one => until is null || one.Partition == until))
        {
            FetchRequest request = new() { MaxWaitMs = 600_000, MinBytes = 1, Topics = [new() { Topic = "t", Partitions = wanted }] };
            foreach (FetchResponse.PartitionData data in (await client.CallAsync(request, 12)).Responses[0].Partitions)
            {
                Assert.Equal(0, data.ErrorCode);
                if (data.Records is not { Length: > 0 } records) continue;
                FetchRequest.FetchPartition position = wanted.Single(one => one.Partition == data.PartitionIndex);
                position.FetchOffset = NextOffset(records, position.FetchOffset);
                bytes += records.Length;
                wanted.Remove(position);
                if (position.FetchOffset < end) wanted.Add(position);
            }
        }

        return bytes;
    }

    private static long NextOffset(Protocol.Records records, long first)
    {
        byte[] batches = new byte[records.Length];
        records.CopyTo(batches);
        BatchWalk walk = new(batches, new KafkaOffset(first));
        while (walk.MoveNext()) Assert.Equal(1, walk.Current.RecordCount);
        Assert.Null(walk.Damage);
        return walk.Next.Value;
    }

    /// <summary>Only the store has the records. Their timestamps rise by 100 up to offset 15, and then begin again.</summary>
    /// <param name="count">The records in each object.</param>
    private async Task<GatewayHost> StartAsync(int partitions, int cacheMiB, int count, int objects)
    {
        GatewayHost host = await GatewayHost.StartAsync();
        host.Node.Settings = new() { HasObjectStore = true };
        ObjectStoreOptions options = new(_store) { CacheBytes = cacheMiB << 20 };
        _reader = new RemoteReader(options, _store, _status, TimeProvider.System, NoLogger.Instance);
        host.Node.RemoteReader = _reader;
        host.Node.CreateTopic("t", partitions);
        using KafkaClient client = await host.ConnectAsync();
        byte[][] batches = [.. Enumerable.Range(0, count * objects).Select(i => RangeStore.Batch(i, ValueBytes, Epoch, i % 16 * 100))];
        for (int index = 0; index < partitions; index++)
        {
            RecordBatchBuilder local = new();
            for (int i = 0; i < batches.Length; i++) local.Add(0, null, null);
            ProduceRequest produce = KafkaClient.Produce("t", local.Build());
            produce.TopicData[0].PartitionData[0].Index = index;
            await client.CallAsync(produce, 9);
            Partition partition = Find(host, index);
            RemoteLog remote = RemoteLog.Empty;
            foreach (RemoteRange range in batches.Chunk(count).Select(some => _store.Add(partition.Id, some)))
                remote = remote.With(new RemoteLogChange { ExpectedEnd = range.First, End = range.Next, Added = [range] });
            partition.Publish(partition.View with { Remote = remote, Config = partition.View.Config with { IsRemote = true } });
            partition.View.Log.DeleteBefore(new KafkaOffset(batches.Length));
        }

        return host;
    }
}
