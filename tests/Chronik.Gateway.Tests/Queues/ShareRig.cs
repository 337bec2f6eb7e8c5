using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>A gateway whose clock stands still, and a leader that delivers the only partition of topic t to share group g.</summary>
internal sealed class ShareRig : IAsyncDisposable
{
    private readonly List<KafkaClient> _clients = [];

    private ShareRig(GatewayHost host, FakeTimeProvider time, SoleLeader leader)
    {
        Host = host;
        Time = time;
        Leader = leader;
    }

    public GatewayHost Host { get; }

    public FakeTimeProvider Time { get; }

    public SoleLeader Leader { get; }

    public Partition Partition => Host.Node.Find(new TopicPartition("t", 0))!;

    /// <summary>How many messages the leader has got.</summary>
    public int Inputs => Leader.Inputs.Count;

    public long KeptBytes => Host.Services.ShareDispatchers.Memory.Used;

    public static async Task<ShareRig> StartAsync(long memory = 64 << 20, Func<AnsweredRequest, bool>? answered = null)
    {
        FakeTimeProvider time = new();
        GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { ShareBatchMemory = memory }, time: time, answered: answered);
        Partition fake = host.Node.Find(host.Node.CreateTopic("t").Id, 0)!;
        fake.Publish(fake.View with { Config = fake.View.Config with { MaxMessageBytes = 64 << 20 } });
        SoleLeader leader = await SoleLeader.StartAsync(host, fake, time);
        CoordinatorOrder begin = new(
            "g", ShareOrderKind.Begin, new LeaderEpoch(1), KafkaOffset.Zero, error => Assert.Equal(KafkaError.None, error));
        leader.Step(replica => replica.HandleShareInput(begin));
        return new ShareRig(host, time, leader);
    }

    public static ShareFetchResponse.PartitionData DataOf(ShareFetchResponse response) => response.Responses.Single().Partitions.Single();

    public static byte[] BytesOf(ShareFetchResponse response) => ((MemoryRecords)DataOf(response).Records!).Memory.ToArray();

    public async Task<KafkaClient> ConnectAsync()
    {
        _clients.Add(await Host.ConnectAsync());
        return _clients[^1];
    }

    public async Task ProduceAsync(byte[] batch)
    {
        using KafkaClient producer = await Host.ConnectAsync();
        ProduceResponse response = await producer.CallAsync(KafkaClient.Produce("t", batch), 9);
        Assert.Equal(0, response.Responses[0].PartitionResponses[0].ErrorCode);
        Leader.Step(_ => { }); // The answer may leave before the leader's step has ended.
    }

    /// <summary>Fetches an exact number of records.</summary>
    /// <param name="released">Offsets to give back first. The member must have fetched before.</param>
    public Task<ShareFetchResponse> FetchAsync(KafkaClient member, int records = 1, int waitMs = 0, params int[] released)
    {
        ShareFetchRequest.FetchPartition partition = new();
        foreach (int offset in released)
            partition.AcknowledgementBatches.Add(new() { FirstOffset = offset, LastOffset = offset, AcknowledgeTypes = [2] });
        ShareFetchRequest request = new()
        {
            GroupId = "g",
            MemberId = "member",
            ShareSessionEpoch = released.Length == 0 ? 0 : 1,
            MaxRecords = records,
            MaxWaitMs = waitMs,
            MinBytes = 1,
            ShareAcquireMode = 1,
            Topics = [new() { TopicId = Partition.Id.Topic.Value, Partitions = [partition] }],
        };
        return member.CallAsync(request, 2);
    }

    public Task UntilWaitingAsync(int fetches) => Eventually.TrueAsync(() =>
    {
        Queues.ShareDispatcher dispatcher = Host.Services.ShareDispatchers.Enter("g");
        Host.Services.ShareDispatchers.Leave(dispatcher);
        return dispatcher.WaitingFetches == fetches;
    });

    public async ValueTask DisposeAsync()
    {
        foreach (KafkaClient client in _clients) client.Dispose();
        await Host.DisposeAsync();
        Leader.Dispose();
    }
}
