using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Tests;

/// <summary>Clients read records from the object store like all others.</summary>
public sealed class OldRecordsTests : IDisposable
{
    private const int Batches = 12;

    private static readonly long[] Times = [-2, -4, -5, -6, -3, .. Enumerable.Range(0, 16).Select(i => i * 100L)];

    private readonly MemoryStore _store = new();
    private ObjectStoreStatus? _status;
    private RemoteReader? _reader;

    public void Dispose()
    {
        _reader?.Dispose();
        _status?.Dispose();
    }

    [Fact]
    public async Task Records_in_the_object_store_are_read_and_found_like_others()
    {
        await using GatewayHost host = await StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        Partition partition = host.Node.Find(new TopicPartition("t", 0))!;
        List<string> read = [];
        for (int offset = 0; offset < Batches; offset++) read.Add(await ReadAsync(client, offset));
        List<long> found = await FindAsync(client);
        Assert.Equal((0, 0, 7, 8, 2), (found[0], found[1], found[2], found[3], found[4]));

        foreach (int local in (int[])[3, 4, 7, 8])
        {
            partition.View.Log.DeleteBefore(new KafkaOffset(local));
            for (int offset = 0; offset < Batches; offset++) Assert.Equal(read[offset], await ReadAsync(client, offset));
            found[1] = local;
            Assert.Equal(found, await FindAsync(client));
        }
    }

    [Fact]
    public async Task A_slow_or_missing_store_delays_no_other_client()
    {
        await using GatewayHost host = await StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        host.Node.Find(new TopicPartition("t", 0))!.View.Log.DeleteBefore(new KafkaOffset(8));
        using ManualResetEventSlim answers = new();
        _store.NextFault = () =>
        {
            answers.Wait();
            return StoreFault.None;
        };
        FetchResponse.PartitionData late = await FetchAsync(client, 0, 20);
        Assert.Equal((0, 0), (late.ErrorCode, late.Records!.Length));
        Assert.True((await FetchAsync(client, 8, 600_000)).Records!.Length > 0);
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("new")), 9);
        // With more than one batch, the broker would read the second object ahead, before the store fails.
        await client.SendAsync(KafkaClient.Fetch("t", 0, maxWaitMs: 600_000, partitionMaxBytes: 1), 12);
        answers.Set();
        Assert.True((await client.ReceiveAsync<FetchResponse>()).Responses[0].Partitions[0].Records!.Length > 0);

        _store.NextFault = () => StoreFault.Throttled;
        FetchResponse.PartitionData refused =
            await Eventually.GetAsync(() => FetchAsync(client, 5, 100), data => data is not { ErrorCode: 0, Records.Length: 0 });
        Assert.Equal(((short)KafkaError.KafkaStorageError, 0), (refused.ErrorCode, refused.Records!.Length));
        Assert.True((await FetchAsync(client, 8, 600_000)).Records!.Length > 0);
        Assert.Equal(KafkaError.OffsetOutOfRange, (KafkaError)(await FetchAsync(client, 99, 0)).ErrorCode);
    }

    /// <summary>
    /// One of every 4 batches belongs to an aborted transaction, and the marker is the last one. Two objects have 4 batches each.
    /// </summary>
    private async Task<GatewayHost> StartAsync()
    {
        GatewayHost host = await GatewayHost.StartAsync();
        host.Node.Settings = new() { HasObjectStore = true };
        _status = new ObjectStoreStatus(new NodeMeters());
        _reader = host.Node.RemoteReader =
            new RemoteReader(new ObjectStoreOptions(_store), _store, _status, TimeProvider.System, NoLogger.Instance);
        host.Node.CreateTopic("t");
        Partition partition = host.Node.Find(new TopicPartition("t", 0))!;
        using KafkaClient client = await host.ConnectAsync();
        TransactionIndex transactions = TransactionIndex.Empty;
        for (int i = 0; i < Batches; i++)
        {
            RecordBatchBuilder batch = new();
            await client.CallAsync(KafkaClient.Produce("t", batch.Add((i * 700) % 1_500, null, [(byte)i]).Build()), 9);
            if (i % 4 == 1) transactions = transactions.Begin(i, 0, new KafkaOffset(i));
            if (i % 4 == 3) transactions = transactions.End(i - 2, new KafkaOffset(i), isCommit: false);
        }

        RemoteLog remote = RemoteLog.Empty;
        for (int first = 0; first < 8; first += 4)
        {
            RemoteRange range = Copy(partition, transactions, first, first + 4);
            remote = remote.With(new RemoteLogChange { ExpectedEnd = range.First, End = range.Next, Added = [range] });
        }

        host.Node.Show("t", view => view with
        {
            Remote = remote,
            Transactions = transactions,
            Config = view.Config with { IsRemote = true },
        });
        return host;
    }

    private RemoteRange Copy(Partition partition, TransactionIndex transactions, int first, int next)
    {
        PartitionView view = partition.View;
        BufferSlice batches = view.Log.ReadBatches(new KafkaOffset(first), new KafkaOffset(next), 1 << 20);
        long latest = Enumerable.Range(first, next - first).Max(i => (i * 700) % 1_500);
        RemoteRange range = new(new KafkaOffset(first), new KafkaOffset(next), view.Epoch, KafkaOffset.Zero, batches.Length, latest);
        List<StoredAbort> aborts =
        [
            .. transactions.AbortedBetween(range.First, range.Next)
                .Select(abort => new StoredAbort(abort.ProducerId, abort.FirstOffset, abort.LastOffset)),
        ];
        byte[] content = [.. batches.Span, .. new byte[RangeObject.FooterBytes(aborts.Count)]];
        batches.Release();
        RangeObject.Seal(content, partition.Id, range, aborts);
        Assert.True(_store.TryCreate(StoreKeys.Range(partition.Id, range), content, default));
        return range;
    }

    /// <summary>The first batch of an answer, and the aborted transactions that readers with read_committed skip.</summary>
    private static async Task<string> ReadAsync(KafkaClient client, int offset)
    {
        FetchRequest request = KafkaClient.Fetch("t", offset, maxWaitMs: 600_000, partitionMaxBytes: 1);
        request.IsolationLevel = 1;
        FetchResponse.PartitionData data = (await client.CallAsync(request, 12)).Responses[0].Partitions[0];
        byte[] records = new byte[data.Records!.Length];
        data.Records.CopyTo(records);
        return $"{data.ErrorCode} {Convert.ToHexString(records)} "
            + string.Join(' ', data.AbortedTransactions!.Select(aborted => (aborted.ProducerId, aborted.FirstOffset)));
    }

    private static async Task<FetchResponse.PartitionData> FetchAsync(KafkaClient client, int offset, int maxWaitMs) =>
        (await client.CallAsync(KafkaClient.Fetch("t", offset, maxWaitMs), 12)).Responses[0].Partitions[0];

    private static async Task<List<long>> FindAsync(KafkaClient client)
    {
        List<long> offsets = [];
        foreach (long time in Times)
        {
            ListOffsetsRequest ask = new() { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = time }] }] };
            ListOffsetsResponse.ListOffsetsPartitionResponse answer = (await client.CallAsync(ask, 11)).Topics[0].Partitions[0];
            Assert.Equal(0, answer.ErrorCode);
            offsets.Add(answer.Offset);
        }

        return offsets;
    }
}
