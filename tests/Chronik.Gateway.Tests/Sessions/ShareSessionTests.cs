using Chronik.Broker.Partitions;
using Chronik.Gateway.Shares;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>The sessions of share groups' members, and the form of their acknowledgements.</summary>
public sealed class ShareSessionTests
{
    private const short Version = 1;

    [Fact]
    public async Task A_session_counts_its_requests_and_belongs_to_its_connection()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        using KafkaClient other = await host.ConnectAsync();
        Assert.Equal(KafkaError.ShareSessionNotFound, await FetchAsync(client, 1));
        Assert.Equal(KafkaError.None, await FetchAsync(client, 0));
        Assert.Equal(KafkaError.ShareSessionNotFound, await FetchAsync(other, 1));
        Assert.Equal(KafkaError.InvalidShareSessionEpoch, await FetchAsync(client, 2));
        Assert.Equal(KafkaError.None, await FetchAsync(client, 1));
        Assert.Equal(KafkaError.ShareSessionNotFound, await FetchAsync(client, 2, "another member"));
        Assert.Equal(KafkaError.InvalidShareSessionEpoch, await AcknowledgeAsync(client, 0));
        Assert.Equal(KafkaError.None, await AcknowledgeAsync(client, 2));
        Assert.Equal(KafkaError.None, await AcknowledgeAsync(client, -1));
        Assert.Equal(KafkaError.ShareSessionNotFound, await FetchAsync(client, 3));
    }

    [Fact]
    public async Task A_node_has_limited_memory_for_the_partitions_of_sessions()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { SessionMemory = 200 });
        using KafkaClient second = await host.ConnectAsync();
        ShareFetchRequest open = Fetch(0, "member");
        open.Topics = [new() { TopicId = host.Node.CreateTopic("t").Id.Value, Partitions = [new() { PartitionIndex = 9 }] }];
        using (KafkaClient first = await host.ConnectAsync())
        {
            Assert.Equal(0, (await first.CallAsync(open, Version)).ErrorCode);
            Assert.Contains("200 bytes", (await second.CallAsync(open, Version)).ErrorMessage, StringComparison.Ordinal);
        }

        await Eventually.TrueAsync(async () => (await second.CallAsync(open, Version)).ErrorCode == 0, "the first session has ended");
    }

    [Fact]
    public async Task A_node_has_a_limited_number_of_sessions()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { ShareSessions = 1 });
        using KafkaClient second = await host.ConnectAsync();
        using (KafkaClient first = await host.ConnectAsync())
        {
            Assert.Equal(KafkaError.None, await FetchAsync(first, 0));
            ShareFetchResponse refused = await second.CallAsync(Fetch(0, "member"), Version);
            Assert.Equal(KafkaError.ShareSessionLimitReached, (KafkaError)refused.ErrorCode);
            Assert.StartsWith("1 members", refused.ErrorMessage);
        }

        await Eventually.TrueAsync(async () => await FetchAsync(second, 0) == KafkaError.None, "the first session has ended");
    }

    [Fact]
    public async Task The_refusal_at_the_limit_waits_like_a_fetch()
    {
        FakeTimeProvider time = new();
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { ShareSessions = 0 }, time: time);
        using KafkaClient client = await host.ConnectAsync();
        ShareFetchRequest request = Fetch(0, "member");
        request.MaxWaitMs = 5_000;
        long began = time.GetTimestamp();
        Task<ShareFetchResponse> refused = client.CallAsync(request, Version);
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return refused.IsCompleted;
        });
        Assert.Equal(KafkaError.ShareSessionLimitReached, (KafkaError)(await refused).ErrorCode);
        Assert.True(time.GetElapsedTime(began) >= TimeSpan.FromMilliseconds(request.MaxWaitMs));
    }

    [Fact]
    public async Task A_session_with_too_many_partitions_ends()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { FetchSessionPartitions = 2 });
        using KafkaClient client = await host.ConnectAsync();
        ShareFetchRequest request = Fetch(0, "member");
        request.Topics =
        [
            new() { TopicId = Guid.NewGuid(), Partitions = [new(), new() { PartitionIndex = 1 }, new() { PartitionIndex = 2 }] },
        ];
        ShareFetchResponse refused = await client.CallAsync(request, Version);
        Assert.Equal(KafkaError.InvalidRequest, (KafkaError)refused.ErrorCode);
        Assert.Contains("2 partitions, not 3", refused.ErrorMessage);
        Assert.Equal(KafkaError.ShareSessionNotFound, await FetchAsync(client, 1));
    }

    [Fact]
    public async Task A_fetch_asks_only_leaders_that_may_have_records_and_only_until_it_is_full()
    {
        const int Partitions = 40;
        await using GatewayHost host = await GatewayHost.StartAsync(time: new FakeTimeProvider()); // A late fetch would answer with less.
        TopicImage topic = host.Node.CreateTopic("t", Partitions);
        foreach (Partition partition in Enumerable.Range(0, Partitions).Select(i => host.Node.Find(topic.Id, i)!))
            partition.Publish(partition.View with { Shares = ShareStates.Empty.With(new ShareChange(ShareChangeKind.Start, "g")) });
        int asked = 0;
        host.Node.Shares = input =>
        {
            (input as AcquireShares)?.Answer([new ShareRange(KafkaOffset.Zero, new KafkaOffset(1), 1, IsFinished: false)]);
            if (input is not AwaitShares wait) return;
            Interlocked.Increment(ref asked);
            wait.Reader.Offer(KafkaError.None, KafkaOffset.Zero);
        };
        using KafkaClient member = await host.ConnectAsync();
        using KafkaClient producer = await host.ConnectAsync();
        ShareFetchRequest request = Fetch(0, "member");
        request.Topics = [new() { TopicId = topic.Id.Value }];
        for (int i = 0; i < Partitions; i++) request.Topics[0].Partitions.Add(new() { PartitionIndex = i });
        request.MaxRecords = 1;
        await ProduceAsync(Partitions - 1);
        ShareFetchResponse response = await member.CallAsync(request, Version);
        Assert.Equal((Partitions - 1, 1), (response.Responses.Single().Partitions.Single().PartitionIndex, asked));

        for (int i = 0; i < Partitions; i++) await ProduceAsync(i);
        request.MaxRecords = 3;
        Assert.Equal((3, 4), ((await member.CallAsync(request, Version)).Responses.Single().Partitions.Count, asked));

        Task ProduceAsync(int partition)
        {
            ProduceRequest produce = KafkaClient.Produce("t", KafkaClient.Batch("one"));
            produce.TopicData[0].PartitionData[0].Index = partition;
            return producer.CallAsync(produce, 9);
        }
    }

    [Fact]
    public async Task Each_partition_has_its_own_error()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t", RequestSamples.TopicId);
        using KafkaClient client = await host.ConnectAsync();
        ShareFetchRequest request = Fetch(0, "member");
        request.Topics =
        [
            new() { TopicId = RequestSamples.TopicId, Partitions = [new() { PartitionIndex = 0 }, new() { PartitionIndex = 9 }] },
            new() { TopicId = Guid.NewGuid(), Partitions = [new()] },
        ];
        ShareFetchResponse response = await client.CallAsync(request, Version);
        Assert.Equal(
            [KafkaError.UnknownTopicOrPartition, KafkaError.NotLeaderOrFollower, KafkaError.UnknownTopicId],
            response.Responses.SelectMany(topic => topic.Partitions).Select(one => (KafkaError)one.ErrorCode).Order());
    }

    [Fact]
    public void One_type_stands_for_all_records_or_each_has_its_own()
    {
        AcknowledgementReader reader = new(isRenewal: false, mayRenew: true);
        reader.Add(3, 5, [1]);
        reader.Add(6, 9, [2, 2, 3, 1]);
        Assert.Equal(KafkaError.None, reader.Error);
        Assert.Equal(
            [
                (3, 6, AcknowledgeType.Accept), (6, 8, AcknowledgeType.Release), (8, 9, AcknowledgeType.Reject),
                (9, 10, AcknowledgeType.Accept),
            ],
            reader.All.Select(one => ((int)one.First.Value, (int)one.Next.Value, one.Type)));
    }

    [Theory]
    [InlineData(5, 4, new sbyte[] { 1 })]
    [InlineData(-1, 4, new sbyte[] { 1 })]
    [InlineData(0, long.MaxValue, new sbyte[] { 1 })]
    [InlineData(0, 4, new sbyte[] { })]
    [InlineData(0, 4, new sbyte[] { 1, 1 })]
    [InlineData(0, 0, new sbyte[] { 4 })]
    [InlineData(0, 0, new sbyte[] { -1 })]
    public void Wrong_acknowledgements_are_refused(long first, long last, sbyte[] types)
    {
        AcknowledgementReader reader = new(isRenewal: false, mayRenew: true);
        reader.Add(first, last, types);
        reader.Add(20, 20, [1]);
        Assert.Equal(KafkaError.InvalidRequest, reader.Error);
    }

    [Theory]
    [InlineData(4, KafkaError.InvalidRecordState, "share.renew.acknowledge.enable = false")]
    [InlineData(9, KafkaError.InvalidRequest, "not known")]
    internal async Task A_refused_acknowledgement_harms_neither_other_partitions_nor_the_session(
        sbyte type, KafkaError error, string reason)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        Guid topic = host.Node.CreateTopic("t", partitions: 2).Id.Value;
        ConfigReplacement config = new(new(ConfigResourceKind.Group, "g"), [new("share.renew.acknowledge.enable", "false")]);
        Assert.Equal(KafkaError.None, (await host.Node.SubmitAsync(new AlterConfigs([config]), Eventually.Timeout))[0].Error);
        host.Node.Shares = input => (input as AcknowledgeShares)?.Answer(KafkaError.None);
        using KafkaClient client = await host.ConnectAsync();
        await FetchAsync(client, 0);
        ShareFetchRequest fetch = Fetch(1, "member");
        ShareAcknowledgeRequest acknowledge = new() { GroupId = "g", MemberId = "member", ShareSessionEpoch = 2, IsRenewAck = true };
        (fetch.IsRenewAck, fetch.Topics, acknowledge.Topics) = (true, [new() { TopicId = topic }], [new() { TopicId = topic }]);
        foreach ((int i, sbyte one) in new sbyte[] { type, 1 }.Index())
        {
            fetch.Topics[0].Partitions.Add(new() { PartitionIndex = i, AcknowledgementBatches = [new() { AcknowledgeTypes = [one] }] });
            acknowledge.Topics[0].Partitions.Add(
                new() { PartitionIndex = i, AcknowledgementBatches = [new() { AcknowledgeTypes = [one] }] });
        }

        List<ShareFetchResponse.PartitionData> fetched = (await client.CallAsync(fetch, 2)).Responses.Single().Partitions;
        Assert.Equal([error, KafkaError.None], fetched.Select(one => (KafkaError)one.AcknowledgeErrorCode));
        Assert.Contains(reason, fetched[0].AcknowledgeErrorMessage);
        ShareAcknowledgeResponse.ShareAcknowledgeTopicResponse acknowledged = (await client.CallAsync(acknowledge, 2)).Responses.Single();
        Assert.Equal([error, KafkaError.None], acknowledged.Partitions.Select(one => (KafkaError)one.ErrorCode));
        Assert.Contains(reason, acknowledged.Partitions[0].ErrorMessage);
    }

    private static async Task<KafkaError> FetchAsync(KafkaClient client, int epoch, string member = "member") =>
        (KafkaError)(await client.CallAsync(Fetch(epoch, member), Version)).ErrorCode;

    private static async Task<KafkaError> AcknowledgeAsync(KafkaClient client, int epoch) => (KafkaError)(await client.CallAsync(
        new ShareAcknowledgeRequest { GroupId = "g", MemberId = "member", ShareSessionEpoch = epoch }, Version)).ErrorCode;

    private static ShareFetchRequest Fetch(int epoch, string member) =>
        new() { GroupId = "g", MemberId = member, ShareSessionEpoch = epoch, MaxRecords = 10, MaxWaitMs = 10, MinBytes = 1 };
}
