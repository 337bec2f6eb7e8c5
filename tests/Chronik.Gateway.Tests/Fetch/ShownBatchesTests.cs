using System.Diagnostics;
using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore.Tests;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Tests;

/// <summary>A letter stands for a batch: r has a record, m is a marker, e is empty, and J is the jump of a recovery.</summary>
public sealed class ShownBatchesTests : IAsyncLifetime, IDisposable
{
    private const long Gap = TakeOver.OffsetsLeftOut;

    private readonly RangeStore _store = new();
    private readonly ObjectStoreStatus _status = new(new NodeMeters());
    private GatewayHost _host = null!;
    private KafkaClient _client = null!;

    private Partition Partition => _host.Node.Find(new TopicPartition("t", 0))!;

    public async Task InitializeAsync()
    {
        _host = await GatewayHost.StartAsync();
        _host.Node.RemoteReader = new RemoteReader(new ObjectStoreOptions(_store), _store, _status, TimeProvider.System, NoLogger.Instance);
        _host.Node.CreateTopic("t");
        _client = await _host.ConnectAsync();
    }

    public async Task DisposeAsync()
    {
        _client.Dispose();
        await _host.DisposeAsync();
        _host.Node.RemoteReader!.Dispose();
    }

    public void Dispose()
    {
        _status.Dispose();
        _store.Dispose();
    }

    [Theory]
    [InlineData("", "eereeererr", "re rerr", 10)]
    [InlineData("", "ree", "re e", 3)]
    [InlineData("", "J", "", 0)]
    [InlineData("", "rrJ", "rr", 2)]
    [InlineData("", "rmeJmm", "rm", 2)]
    [InlineData("", "rJmJJm", "r", 1)]
    [InlineData("", "rJJr", "rJ r", (2 * Gap) + 2)]
    [InlineData("", "rJmrJ", "rJmr", Gap + 3)]
    [InlineData("reeer", "", "re r", 5)]
    [InlineData("r e ee r e", "er", "r r r", 8, 11)]
    [InlineData("r e ee r e", "er", "r e e r e r", 8)]
    [InlineData("r ee", "", "r e", 3)]
    [InlineData("rr", "J", "rr", 2)]
    [InlineData("rrJ", "", "rr", 2)]
    [InlineData("r J J", "m", "r", 1)]
    [InlineData("r J", "r", "r r", Gap + 2, 11)]
    [InlineData("r Jr", "", "r r", Gap + 2)]
    public async Task A_consumer_reaches_the_end_with_shapes_that_Kafka_sends(
        string objects, string local, string responses, long end, short version = 12)
    {
        foreach (string letters in objects.Split(' ', StringSplitOptions.RemoveEmptyEntries)) Store(letters);
        Append(local);

        List<string> got = [];
        for (long position = 0; position < end;)
        {
            FetchResponse.PartitionData data = await FetchAsync(position, maxWaitMs: 600_000, version);
            Assert.Equal((0, end, end), (data.ErrorCode, data.HighWatermark, data.LastStableOffset));
            got.Add(LettersOf(data, out position));
        }

        Assert.Equal(responses, string.Join(' ', got));
        Assert.Equal(0, (await FetchAsync(end)).Records!.Length);
        Assert.Equal(end, await ListEndAsync());
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(50, true)]
    [InlineData(50, false)]
    [InlineData(Gap + 2, true)]
    public async Task A_consumer_in_the_jump_is_at_the_end_and_gets_the_first_new_record(long position, bool isLeader)
    {
        Append("rrJ");
        _host.Node.Show("t", view => view with { IsLeader = isLeader });
        FetchResponse.PartitionData quiet = await FetchAsync(position);
        Assert.Equal((0, position, 0), (quiet.ErrorCode, quiet.HighWatermark, quiet.Records!.Length));

        Append("r");

        Assert.Equal("r", LettersOf(await FetchAsync(position), out long next));
        Assert.Equal(Gap + 3, next);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(11)]
    [InlineData(12)]
    public async Task A_key_index_shows_the_jump_to_no_version_of_Fetch(short version)
    {
        Append("rJ");
        KeyIndex keys = new("t", hasVersions: true, new KeyMemory(1 << 20), hash: default, evicted: () => { });
        _host.Node.Show("t", view => view with { Keys = keys });

        FetchResponse.PartitionData data = await FetchAsync(0, version: version);

        Assert.Equal(("r", 1), (LettersOf(data, out _), data.HighWatermark));
    }

    [Theory]
    [InlineData(12, (sbyte)FetchEnd.Real, -1, Gap + 1)]
    [InlineData(13, (sbyte)FetchEnd.Shown, -1, 1)]
    [InlineData(13, (sbyte)FetchEnd.Unsaid, -1, 1)]
    [InlineData(13, (sbyte)FetchEnd.Unsaid, 0, 1)]
    public async Task A_client_gets_the_end_that_it_asks_for_also_through_another_node(short version, sbyte wanted, int session, long end)
    {
        Append("rJ");
        KeyIndex keys = new("t", hasVersions: true, new KeyMemory(1 << 20), hash: default, evicted: () => { });
        _host.Node.Show("t", view => view with { Keys = keys });
        await using GatewayHost near = await GatewayHost.StartAsync(settings: new() { Forward = true });
        NodeId leader = near.Node.AddBroker(8, at: _host.Endpoint);
        near.Node.Reachable.Add(leader);
        near.Node.CreateTopicOn(leader, "t", id: Partition.Id.Topic);
        using KafkaClient forwarded = await near.ConnectAsync();
        FetchRequest fetch = KafkaClient.Fetch("t", 0);
        fetch.Topics[0].TopicId = Partition.Id.Topic.Value;
        fetch.WantedEnd = wanted;
        fetch.SessionEpoch = session;

        foreach (KafkaClient client in (KafkaClient[])[_client, forwarded])
            Assert.Equal(end, (await client.CallAsync(fetch, version)).Responses[0].Partitions[0].HighWatermark);
    }

    [Fact]
    public async Task An_empty_batch_does_not_end_the_wait_of_an_older_client()
    {
        Append("re");
        long began = Stopwatch.GetTimestamp();

        FetchResponse response = await _client.CallAsync(KafkaClient.Fetch("t", 1, maxWaitMs: 300), 11);

        Assert.Equal("e", LettersOf(response.Responses[0].Partitions[0], out _));
        Assert.True(Stopwatch.GetElapsedTime(began).TotalMilliseconds >= 300);
    }

    private static string LettersOf(FetchResponse.PartitionData data, out long next)
    {
        List<char> letters = [];
        BatchWalk walk = new(((MemoryRecords)data.Records!).Memory.Span, KafkaOffset.Unknown);
        while (walk.MoveNext())
        {
            letters.Add(walk.Current switch
            {
                { IsControl: true } => 'm',
                { RecordCount: > 0 } => 'r',
                { LastOffsetDelta: 0 } => 'e',
                _ => 'J',
            });
        }

        next = walk.Next.Value;
        return string.Concat(letters);
    }

    private async Task<FetchResponse.PartitionData> FetchAsync(long offset, int maxWaitMs = 0, short version = 12) =>
        (await _client.CallAsync(KafkaClient.Fetch("t", offset, maxWaitMs), version)).Responses[0].Partitions[0];

    private async Task<long> ListEndAsync()
    {
        ListOffsetsRequest latest = new() { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = -1 }] }] };
        return (await _client.CallAsync(latest, 7)).Topics[0].Partitions[0].Offset;
    }

    private void Store(string letters)
    {
        RemoteRange range = _store.Add(Partition.Id, Append(letters));
        RemoteLogChange change = new() { ExpectedEnd = range.First, End = range.Next, Added = [range] };
        _host.Node.Show("t", view => view with { Remote = view.Remote.With(change), Config = view.Config with { IsRemote = true } });
        Partition.View.Log.DeleteBefore(range.Next);
    }

    private byte[][] Append(string letters) => [.. letters.Select(AppendBatch)];

    private byte[] AppendBatch(char letter)
    {
        PartitionView view = Partition.View;
        KafkaOffset at = view.HighWatermark;
        LeaderEpoch epoch = new(view.Epoch.Value + (letter == 'J' ? TakeOver.EpochsLeftOut : 0));
        byte[] batch = letter switch
        {
            'r' => KafkaClient.Batch("value"),
            'm' => TransactionMarkers.Build(1, 0, false, 0, 0),
            _ => EmptyBatch.Holes(at, at + (letter == 'J' ? Gap : 1), epoch).Single(),
        };
        RecordBatchStamp.Place(batch, at, epoch);
        BufferSlice copy = _host.Buffers.Copy(batch);
        view.Log.Append([copy]);
        copy.Release();
        KafkaOffset end = view.Log.NextOffset;
        Partition.Publish(view with { HighWatermark = end, LogEndOffset = end, Epoch = epoch, Epochs = view.Epochs.With(epoch, at) });
        return batch;
    }
}
