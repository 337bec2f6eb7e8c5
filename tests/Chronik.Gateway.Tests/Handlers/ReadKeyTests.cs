using System.Text;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Tests;

/// <summary>A follower answers a read by key only once it has all that was committed before the request.</summary>
public sealed class ReadKeyTests
{
    private static readonly byte[] Key = [1];

    private readonly ReadKeyRequest _read = new() { Topic = "t", Key = Key, MaxRecords = 1 };
    private readonly KeyIndex _index = new("t", hasVersions: false, new KeyMemory(1 << 20), hash: default, evicted: () => { });

    [Fact]
    public async Task A_read_has_the_records_that_arrive_before_its_confirmation()
    {
        await using GatewayHost host = await StartFollowerAsync();
        host.Node.Confirms = null;
        using KafkaClient client = await host.ConnectAsync();
        Task<ReadKeyResponse> answer = client.CallAsync(_read, 0);
        await Eventually.TrueAsync(() => answer.IsCompleted || !host.Node.Unconfirmed.IsEmpty, "the request was handled");
        await ReplicateAsync(host, "new");
        if (host.Node.Unconfirmed.TryDequeue(out IReadSink? read)) read.Confirmed(true);
        Assert.Equal(["new"], ValuesOf(await answer));
    }

    [Fact]
    public async Task A_read_that_no_leader_confirms_is_refused()
    {
        await using GatewayHost host = await StartFollowerAsync();
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(["old"], ValuesOf(await client.CallAsync(_read, 0)));
        host.Node.Confirms = false;
        ReadKeyResponse refused = await client.CallAsync(_read, 0);
        Assert.Equal((KafkaError.LeaderNotAvailable, 0), ((KafkaError)refused.ErrorCode, refused.Batches.Length));
    }

    private static List<string> ValuesOf(ReadKeyResponse response)
    {
        Assert.Equal(KafkaError.None, (KafkaError)response.ErrorCode);
        List<string> values = [];
        foreach (RecordView one in new RecordBatchView(response.Batches.Span).Records()) values.Add(Encoding.UTF8.GetString(one.Value));
        return values;
    }

    private async Task<GatewayHost> StartFollowerAsync()
    {
        GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t", 1, KeyValuePair.Create(TopicConfigs.KeyIndex, (string?)"on"));
        host.Node.Show("t", view => view with { IsLeader = false, Leader = new NodeId(8), Keys = _index });
        await ReplicateAsync(host, "old");
        return host;
    }

    /// <summary>The fake replica takes the record as if it came from a leader. It has no indexer.</summary>
    private async Task ReplicateAsync(GatewayHost host, string value)
    {
        byte[] batch = new RecordBatchBuilder().Add(1_000, Key, Encoding.UTF8.GetBytes(value)).Build();
        using KafkaClient producer = await host.ConnectAsync();
        await producer.CallAsync(KafkaClient.Produce("t", batch), 9);
        RecordBatchStamp.Place(batch, _index.End, LeaderEpoch.Unknown);
        _index.Add(new RecordBatchView(batch));
    }
}
