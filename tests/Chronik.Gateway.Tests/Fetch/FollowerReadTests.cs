using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Forwarding;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Tests;

/// <summary>Reads from a replica that does not lead.</summary>
public sealed class FollowerReadTests
{
    private static readonly NodeId Leader = new(8);

    // For fetches that wait for the next step of the test.
    private static readonly GatewaySettings LongWaits =
        new() { Limits = new GatewayLimits { FollowerFetchWait = TimeSpan.FromMinutes(10) } };

    [Fact]
    public async Task A_follower_answers_after_the_read_is_confirmed()
    {
        await using GatewayHost host = await StartAsync(LongWaits);
        host.Node.Confirms = null;
        using KafkaClient client = await host.ConnectAsync();
        for (short version = 11; version <= 18; version++)
        {
            await client.SendAsync(Fetch(host, 0), version);
            await Eventually.TrueAsync(() => !host.Node.Unconfirmed.IsEmpty, "the read was asked for");
            Assert.True(host.Node.Unconfirmed.TryDequeue(out IReadSink? read));
            read.Confirmed(true);
            FetchResponse.PartitionData data = (await client.ReceiveAsync<FetchResponse>()).Responses[0].Partitions[0];
            Assert.Equal((0, 2L, true), (data.ErrorCode, data.HighWatermark, data.Records!.Length > 0));
        }

        Assert.Equal(8, host.Node.Confirmations);
    }

    [Fact]
    public async Task A_read_that_no_leader_confirms_is_sent_to_the_leader()
    {
        await using GatewayHost host = await StartAsync();
        host.Node.Confirms = false;
        using KafkaClient client = await host.ConnectAsync();
        FetchResponse.PartitionData data = (await client.CallAsync(Fetch(host, 0), 12)).Responses[0].Partitions[0];
        Assert.Equal(
            (KafkaError.NotLeaderOrFollower, Leader.Value, 0),
            ((KafkaError)data.ErrorCode, data.CurrentLeader.LeaderId, data.Records!.Length));
    }

    [Fact]
    public async Task A_fetch_from_a_silent_replica_ends_after_the_follower_timeout()
    {
        await using GatewayHost host = await StartAsync(new GatewaySettings
        {
            Limits = new GatewayLimits { FollowerFetchWait = TimeSpan.FromMilliseconds(50) },
        });
        host.Node.Confirms = null;
        using KafkaClient client = await host.ConnectAsync();
        FetchResponse.PartitionData data = (await client.CallAsync(Fetch(host, 0, maxWaitMs: 600_000), 12)).Responses[0].Partitions[0];
        Assert.Equal((KafkaError.OffsetNotAvailable, 0), ((KafkaError)data.ErrorCode, data.Records!.Length));

        // On a busy machine, this answer may be late, too. Then another fetch must succeed.
        host.Node.Confirms = true;
        await Eventually.TrueAsync(async () =>
        {
            data = (await client.CallAsync(Fetch(host, 2, maxWaitMs: 600_000), 12)).Responses[0].Partitions[0];
            return data.HighWatermark >= 0;
        }, "the read was confirmed in time");
        Assert.Equal((0, 2L, 0), (data.ErrorCode, data.HighWatermark, data.Records!.Length));
    }

    [Fact]
    public async Task A_long_poll_on_a_follower_is_woken_by_its_high_watermark_without_another_confirmation()
    {
        await using GatewayHost host = await StartAsync(LongWaits);
        using KafkaClient client = await host.ConnectAsync();
        await client.SendAsync(Fetch(host, 2, maxWaitMs: 600_000), 12);
        await Eventually.TrueAsync(() => Volatile.Read(ref host.Node.Confirmations) == 1, "the read was asked for");
        await BadInputTests.AssertServesAsync(host);
        using KafkaClient producer = await host.ConnectAsync();
        // The fake replica accepts it, as if it came from a leader.
        await producer.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("c")), 9);
        FetchResponse.PartitionData data = (await client.ReceiveAsync<FetchResponse>()).Responses[0].Partitions[0];
        Assert.Equal((0, 3L, true), (data.ErrorCode, data.HighWatermark, data.Records!.Length > 0));
        Assert.Equal(1, host.Node.Confirmations);
    }

    [Theory]
    [InlineData(-1, false, false)]
    [InlineData(0, false, true)]
    [InlineData(-1, true, true)]
    public async Task An_unconfirmed_partition_does_not_delay_others_for_long(int sessionEpoch, bool isForwarded, bool isListed)
    {
        await using GatewayHost host = await StartAsync(LongWaits);
        using KafkaClient client = await host.ConnectAsync();
        await client.CallAsync(KafkaClient.Produce("led", KafkaClient.Batch("x")), 9);
        if (isForwarded) client.ClientId = Forwarder.ClientIdOf(Leader);
        host.Node.Confirms = null;
        FetchRequest both = Fetch(host, 0, maxWaitMs: 600_000);
        both.Topics.Add(new() { Topic = "led", Partitions = [new() { PartitionMaxBytes = 1 << 20 }] });
        both.SessionEpoch = sessionEpoch;
        FetchResponse response = await client.CallAsync(both, 12);
        (string, int, long, bool)[] unconfirmed = isListed ? [("t", (int)KafkaError.OffsetNotAvailable, -1L, false)] : [];
        Assert.Equal(
            [.. unconfirmed, ("led", 0, 1L, true)],
            response.Responses.Select(topic => (topic.Topic, topic.Partitions[0]))
                .Select(one => (one.Topic, (int)one.Item2.ErrorCode, one.Item2.HighWatermark, one.Item2.Records!.Length > 0)));
    }

    [Fact]
    public async Task The_next_fetch_waits_for_a_partition_that_was_left_out()
    {
        await using GatewayHost host = await StartAsync(new GatewaySettings
        {
            Limits = new GatewayLimits { FollowerFetchGrace = TimeSpan.FromMilliseconds(1), FollowerFetchWait = TimeSpan.FromMinutes(10) },
        });
        using KafkaClient client = await host.ConnectAsync();
        await client.CallAsync(KafkaClient.Produce("led", KafkaClient.Batch("x")), 9);
        host.Node.Confirms = null;
        FetchRequest both = Fetch(host, 0, maxWaitMs: 0);
        both.Topics.Add(new() { Topic = "led", Partitions = [new() { PartitionMaxBytes = 1 << 20 }] });
        Assert.Equal([true], HaveRecords(await client.CallAsync(both, 12)));
        await Eventually.TrueAsync(() => !host.Node.Unconfirmed.IsEmpty, "the first read has arrived");
        host.Node.Unconfirmed.Clear();
        await client.SendAsync(both, 12);
        await Eventually.TrueAsync(() => !host.Node.Unconfirmed.IsEmpty, "the read was asked for");
        await BadInputTests.AssertServesAsync(host);
        Assert.True(host.Node.Unconfirmed.TryDequeue(out IReadSink? read));
        read.Confirmed(true);
        Assert.Equal([true, true], HaveRecords(await client.ReceiveAsync<FetchResponse>()));

        static IEnumerable<bool> HaveRecords(FetchResponse response) =>
            response.Responses.Select(topic => topic.Partitions[0].Records!.Length > 0);
    }

    [Fact]
    public async Task Policy_unsafe_returns_all_records_and_none_returns_the_leader()
    {
        await using (GatewayHost host = await StartAsync(new GatewaySettings { FollowerReads = FollowerReadPolicy.Unsafe }))
        {
            using KafkaClient client = await host.ConnectAsync();
            Assert.Equal((KafkaError.None, 2L, -1), await AskAsync(host, client, 12));
            Assert.Equal(0, host.Node.Confirmations);
        }

        await using (GatewayHost host = await StartAsync(new GatewaySettings { FollowerReads = FollowerReadPolicy.None }))
        {
            using KafkaClient client = await host.ConnectAsync();
            Assert.Equal((KafkaError.NotLeaderOrFollower, -1L, 8), await AskAsync(host, client, 12));
            Assert.Equal(0, host.Node.Confirmations);
        }
    }

    [Fact]
    public async Task Only_new_enough_consumers_read_from_followers()
    {
        await using GatewayHost host = await StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal((KafkaError.NotLeaderOrFollower, -1L, -1), await AskAsync(host, client, 10));
        Assert.Equal((KafkaError.NotLeaderOrFollower, -1L, 8), await AskAsync(host, client, 12, request => request.ReplicaId = 3));
        Assert.Equal((KafkaError.FencedLeaderEpoch, -1L, 8), await AskAsync(host, client, 12, epoch: 5));
        Assert.Equal((KafkaError.UnknownLeaderEpoch, -1L, -1), await AskAsync(host, client, 12, epoch: 7));
        Assert.Equal((KafkaError.None, 2L, -1), await AskAsync(host, client, 12, epoch: 6));
        Assert.Equal((KafkaError.OffsetNotAvailable, 2L, -1), await AskAsync(host, client, 12, offset: 3));
        host.Node.Show("t", view => view with { LogEndOffset = new KafkaOffset(3) });
        Assert.Equal((KafkaError.None, 2L, -1), await AskAsync(host, client, 12, offset: 3));
        Assert.Equal((KafkaError.OffsetOutOfRange, 2L, -1), await AskAsync(host, client, 12, offset: -1));
    }

    [Fact]
    public async Task A_leader_sends_a_consumer_to_the_furthest_replica_in_its_rack()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(settings: new GatewaySettings { Rack = "a", DataCenter = "here" });
        foreach ((int id, string rack) in new[] { (8, "b"), (9, "b"), (10, "c") })
            host.Node.Reachable.Add(host.Node.AddBroker(id, rack, dataCenter: "there"));
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a", "b")), 9);
        Partition partition = host.Node.Find(new TopicPartition("t", 0))!;
        host.Node.Show("t", view => view with { Isr = [host.Node.Id, new NodeId(8), new NodeId(9)] });
        partition.Statistics.Lead([new NodeId(8), new NodeId(9), new NodeId(10)], new KafkaOffset(2));
        partition.Statistics.SetEnd(new NodeId(8), new KafkaOffset(1));
        partition.Statistics.SetEnd(new NodeId(9), new KafkaOffset(2));
        partition.Statistics.SetEnd(new NodeId(10), new KafkaOffset(2));
        Assert.Equal(9, await PreferredAsync("b"));
        Assert.Equal(-1, await PreferredAsync("a")); // The leader is in the client's rack.
        Assert.Equal(-1, await PreferredAsync("here")); // The client is in the leader's data centre.
        Assert.Equal(9, await PreferredAsync("there"));
        Assert.Equal(-1, await PreferredAsync("")); // The client's rack is unknown.
        Assert.Equal(-1, await PreferredAsync("c")); // The replica there is not in sync.
        host.Node.ServesNoReads.Add(new NodeId(9)); // The node is stopping.
        Assert.Equal(8, await PreferredAsync("b", offset: 1));
        Assert.Equal(-1, await PreferredAsync("b", offset: 2)); // That replica does not have the record yet.
        host.Node.Reachable.Remove(new NodeId(8));
        Assert.Equal(-1, await PreferredAsync("b")); // The node is lost, although the metadata still calls it live.

        async Task<int> PreferredAsync(string rack, long offset = 0)
        {
            FetchRequest request = KafkaClient.Fetch("t", offset, maxWaitMs: 50);
            request.RackId = rack;
            FetchResponse.PartitionData data = (await client.CallAsync(request, 12)).Responses[0].Partitions[0];
            Assert.Equal((0, 2L), (data.ErrorCode, data.HighWatermark));
            Assert.Equal(data.PreferredReadReplica < 0 && offset < 2, data.Records!.Length > 0);
            return data.PreferredReadReplica;
        }
    }

    [Fact]
    public async Task A_session_shows_that_a_confirmation_was_refused()
    {
        await using GatewayHost host = await StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        FetchRequest opens = Fetch(host, 2);
        opens.SessionEpoch = 0;
        FetchResponse opened = await client.CallAsync(opens, 12);
        Assert.Equal(2L, opened.Responses[0].Partitions[0].HighWatermark);
        host.Node.Confirms = false;
        FetchRequest goesOn = new() { MaxWaitMs = 0, MinBytes = 1, SessionId = opened.SessionId, SessionEpoch = 1 };
        FetchResponse.PartitionData refused = (await client.CallAsync(goesOn, 12)).Responses[0].Partitions[0];
        Assert.Equal(KafkaError.NotLeaderOrFollower, (KafkaError)refused.ErrorCode);
        host.Node.Confirms = true;
        goesOn.SessionEpoch = 2;
        Assert.Empty((await client.CallAsync(goesOn, 12)).Responses);
    }

    [Theory]
    [InlineData(FollowerReadPolicy.Safe)]
    [InlineData(FollowerReadPolicy.Unsafe)]
    public async Task An_unfit_follower_sends_its_readers_to_the_leader(FollowerReadPolicy policy)
    {
        await using GatewayHost host = await StartAsync(new GatewaySettings { FollowerReads = policy });
        using KafkaClient client = await host.ConnectAsync();
        foreach (UnfitReason reason in Enum.GetValues<UnfitReason>().Where(reason => reason != UnfitReason.None))
        {
            host.Node.Fitness = new FitnessReport(reason, "ill");
            bool servesOldRecords = policy == FollowerReadPolicy.Unsafe && reason == UnfitReason.CutOff;
            Assert.Equal(servesOldRecords ? KafkaError.None : KafkaError.NotLeaderOrFollower, (await AskAsync(host, client, 12)).Error);
            Assert.Equal((KafkaError.NotLeaderOrFollower, -1L, 8), await AskAsync(host, client, 12, offset: 2));
        }

        Assert.Equal(0, host.Node.Confirmations);
    }

    [Theory]
    [InlineData(FollowerReadPolicy.Safe, KafkaError.NotLeaderOrFollower)]
    [InlineData(FollowerReadPolicy.Unsafe, KafkaError.None)]
    internal async Task An_unfit_follower_without_a_leader_still_serves_unsafe_reads(FollowerReadPolicy policy, KafkaError expected)
    {
        await using GatewayHost host = await StartAsync(new GatewaySettings { FollowerReads = policy });
        using KafkaClient client = await host.ConnectAsync();
        host.Node.Fitness = new FitnessReport(UnfitReason.FullDisk, "ill");
        host.Node.Show("t", view => view with { Leader = NodeId.None });
        Assert.Equal(expected, (await AskAsync(host, client, 12)).Error);
    }

    // A partition with two records. This node has a replica, and another node leads.
    private static async Task<GatewayHost> StartAsync(GatewaySettings? settings = null)
    {
        GatewayHost host = await GatewayHost.StartAsync(settings: settings);
        host.Node.CreateTopic("t");
        host.Node.CreateTopic("led");
        host.Node.AddBroker(Leader.Value);
        using KafkaClient client = await host.ConnectAsync();
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a", "b")), 9);
        host.Node.Show("t", view => view with { IsLeader = false, Leader = Leader, Epoch = new LeaderEpoch(6) });
        return host;
    }

    private static FetchRequest Fetch(GatewayHost host, long offset, int maxWaitMs = 0)
    {
        FetchRequest request = KafkaClient.Fetch("t", offset, maxWaitMs);
        request.Topics[0].TopicId = host.Node.Metadata.Topics["t"].Id.Value;
        return request;
    }

    private static async Task<(KafkaError Error, long HighWatermark, int Leader)> AskAsync(
        GatewayHost host, KafkaClient client, short version, Action<FetchRequest>? change = null, int epoch = -1, long offset = 0)
    {
        FetchRequest request = Fetch(host, offset);
        request.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch;
        change?.Invoke(request);
        FetchResponse.PartitionData data = (await client.CallAsync(request, version)).Responses[0].Partitions[0];
        return ((KafkaError)data.ErrorCode, data.HighWatermark, data.CurrentLeader.LeaderId);
    }
}
