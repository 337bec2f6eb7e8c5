using Chronik.Gateway.Memory;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>What requests do when the memory for answers is short: they wait or get less, and clients that read stay connected.</summary>
public sealed class AnswerShortageTests
{
    private static readonly byte[] LargeBatch = KafkaClient.Batch(new string('x', 900_000));
    private static readonly GatewayLimits Small = new() { MaxAnswerMemory = 8 << 20 };

    [Fact]
    public async Task A_fetch_waits_its_turn_while_small_requests_go_on()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small, time: new FakeTimeProvider());
        using KafkaClient client = await WriteAsync(host, partitions: 1, batches: 1);
        using (new Shortage(host, freeBytes: 1_000_000))
        {
            await client.SendAsync(KafkaClient.Fetch("t", 0), 12);
            await Eventually.TrueAsync(() => host.Services.AnswerMemory.HasWaiters);
            await BadInputTests.AssertServesAsync(host);
        }

        Assert.Equal([LargeBatch.Length], LengthsOf(await client.ReceiveAsync<FetchResponse>()));
        await Eventually.TrueAsync(() => host.Services.AnswerBytesInUse == 0);
    }

    [Fact]
    public async Task A_fetch_answers_with_the_partitions_that_it_has_memory_for()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small, time: new FakeTimeProvider());
        using KafkaClient client = await WriteAsync(host, partitions: 2, batches: 1);
        using Shortage shortage = new(host, freeBytes: 2_000_000);
        FetchRequest fetch = KafkaClient.Fetch("t", 0, maxWaitMs: 600_000, minBytes: 10 << 20);
        fetch.Topics[0].Partitions.Add(new() { Partition = 1, PartitionMaxBytes = 1 << 20 });
        Assert.Equal([LargeBatch.Length, 0], LengthsOf(await client.CallAsync(fetch, 12)));
    }

    [Fact]
    public async Task A_batch_that_is_larger_than_the_whole_memory_gets_through()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { MaxAnswerMemory = 100_000 });
        using KafkaClient client = await WriteAsync(host, partitions: 1, batches: 1);
        Assert.Equal([LargeBatch.Length], LengthsOf(await client.CallAsync(KafkaClient.Fetch("t", 0), 12)));
    }

    [Fact]
    public async Task Long_polls_answer_early_when_others_wait_for_their_memory()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { MaxAnswerMemory = 4 << 20 });
        host.Node.CreateTopic("t");
        using KafkaClient first = await host.ConnectAsync();
        using KafkaClient second = await host.ConnectAsync();
        FetchRequest poll = KafkaClient.Fetch("t", 0, maxWaitMs: 600_000);
        poll.Topics[0].Partitions.AddRange(Enumerable.Repeat(poll.Topics[0].Partitions[0], 8_000));
        await first.SendAsync(poll, 12);
        await Eventually.TrueAsync(() => host.Services.AnswerBytesInUse > 2_000_000);
        poll.MaxWaitMs = 0;
        Assert.Equal([0], LengthsOf(await second.CallAsync(poll, 12)));
        Assert.Equal([0], LengthsOf(await first.ReceiveAsync<FetchResponse>()));
    }

    [Fact]
    public async Task Only_a_client_that_does_not_read_loses_its_connection()
    {
        FakeTimeProvider time = new();
        await using GatewayHost host = await GatewayHost.StartAsync(Small, time: time);
        using KafkaClient idle = await WriteAsync(host, partitions: 1, batches: 40);
        using KafkaClient reading = await host.ConnectAsync();
        FetchRequest all = KafkaClient.Fetch("t", 0, partitionMaxBytes: 50 << 20);
        await idle.SendAsync(all, 12);
        await Eventually.TrueAsync(() => host.Services.AnswerBytesInUse > 30_000_000);
        await reading.SendAsync(all, 12);
        await Eventually.TrueAsync(() => host.Services.AnswerMemory.HasWaiters);
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return host.Log.Has("it has read nothing for");
        });
        Assert.Single(LengthsOf(await reading.ReceiveAsync<FetchResponse>()));
        await Eventually.TrueAsync(() => host.Services.Metrics.Connections == 1);
    }

    [Fact]
    public async Task A_request_that_waits_for_memory_leaves_nothing_behind_when_its_client_is_gone()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small);
        using (new Shortage(host, freeBytes: 0))
        {
            using KafkaClient client = await host.ConnectAsync();
            await client.SendAsync(new MetadataRequest(), 12);
            await Eventually.TrueAsync(() => host.Services.AnswerMemory.HasWaiters);
            client.Dispose();
            await Eventually.TrueAsync(() => !host.Services.AnswerMemory.HasWaiters);
        }

        await host.UntilMemoryIsFree();
    }

    [Fact]
    public async Task The_batches_of_a_client_that_has_left_are_appended_behind_a_request_that_waits()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        using (new Shortage(host, freeBytes: 0))
        {
            await client.SendAsync(new MetadataRequest(), 12);
            await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("last"), acks: 0), 9, expectsAnswer: false);
            client.Socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
            await Eventually.TrueAsync(() => host.Services.AnswerMemory.HasWaiters);
        }

        await Eventually.TrueAsync(() => host.Node.Appends == 1);
    }

    [Fact]
    public async Task A_long_name_is_neither_repeated_for_each_partition_nor_kept_in_a_session()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { SessionMemory = 10_000 });
        using KafkaClient client = await host.ConnectAsync();
        string name = new('x', 30_000);
        ElectLeadersRequest elect = new() { TopicPartitions = [new() { Topic = name, Partitions = [0, 1] }] };
        Assert.Equal((short)KafkaError.InvalidTopicException, (await client.CallAsync(elect, 2)).ErrorCode);
        AlterPartitionReassignmentsRequest move = new() { Topics = [new() { Name = name, Partitions = [new()] }] };
        Assert.Equal((short)KafkaError.InvalidTopicException, (await client.CallAsync(move, 0)).ErrorCode);
        FetchRequest open = KafkaClient.Fetch(name, 0);
        open.SessionEpoch = 0;
        Assert.Equal(0, (await client.CallAsync(open, 12)).SessionId);
    }

    [Fact]
    public async Task A_long_answer_waits_for_memory_and_is_whole()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        int configs = (await client.CallAsync(DescribeTopic(times: 1), 4)).Results[0].Configs.Count;
        using (new Shortage(host, freeBytes: 700_000))
        {
            await client.SendAsync(DescribeTopic(times: 200), 4);
            await Eventually.TrueAsync(() => host.Services.AnswerMemory.HasWaiters);
        }

        DescribeConfigsResponse answer = await client.ReceiveAsync<DescribeConfigsResponse>();
        Assert.Equal(Enumerable.Repeat(configs, 200), answer.Results.Select(result => result.Configs.Count));
    }

    [Fact]
    public async Task An_answer_above_the_limit_is_refused_with_that_limit()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(Small);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        DescribeConfigsResponse configs = await client.CallAsync(DescribeTopic(times: 5_000), 4);
        Assert.All(configs.Results, result => Assert.Equal((short)KafkaError.InvalidRequest, result.ErrorCode));
        Assert.Contains($"{4 << 20} bytes", configs.Results[0].ErrorMessage, StringComparison.Ordinal);

        CreateTopicsRequest create = new();
        for (int i = 0; i < 500; i++) create.Topics.Add(new() { Name = $"t{i}" });
        Assert.Equal(configs.Results[0].ErrorMessage, (await client.CallAsync(create, 7)).Topics[0].ErrorMessage);
    }

    [Fact]
    public async Task Metadata_describes_a_repeated_topic_once()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        MetadataRequest request = new() { Topics = [.. Enumerable.Repeat(new MetadataRequest.MetadataRequestTopic { Name = "t" }, 1_000)] };
        Assert.Single((await client.CallAsync(request, 12)).Topics);
    }

    [Fact]
    public async Task A_fetch_gets_no_session_while_the_memory_for_sessions_is_full()
    {
        FakeTimeProvider time = new();
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { SessionMemory = 300 }, time: time);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        FetchRequest open = KafkaClient.Fetch("t", 0);
        open.SessionEpoch = 0;
        Assert.NotEqual(0, (await client.CallAsync(open, 12)).SessionId);
        Assert.Equal(0, (await client.CallAsync(open, 12)).SessionId);
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.NotEqual(0, (await client.CallAsync(open, 12)).SessionId);
    }

    [Fact]
    public async Task A_share_fetch_locks_no_record_until_it_has_the_memory()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        await rig.ProduceAsync(LargeBatch);
        KafkaClient member = await rig.ConnectAsync();
        Task<ShareFetchResponse> fetch;
        using (new Shortage(rig.Host, freeBytes: 100_000))
        {
            for (int i = 0; i < 6; i++)
            {
                fetch = rig.FetchAsync(member);
                await Eventually.TrueAsync(() =>
                {
                    if (rig.Host.Services.AnswerMemory.HasWaiters) rig.Time.Advance(FetchMemory.LongestWait);
                    return fetch.IsCompleted;
                });
                Assert.Empty((await fetch).Responses);
            }

            fetch = rig.FetchAsync(member);
            await Eventually.TrueAsync(() => rig.Host.Services.AnswerMemory.HasWaiters);
        }

        Assert.Equal(1, ShareRig.DataOf(await fetch).AcquiredRecords.Single().DeliveryCount);
    }

    [Fact]
    public async Task A_delivery_counts_only_if_its_response_was_sent()
    {
        bool isWithheld = true;
        await using ShareRig rig = await ShareRig.StartAsync(answered: request => request.Api != ApiKey.ShareFetch || !isWithheld);
        await rig.ProduceAsync(KafkaClient.Batch("job"));
        for (int i = 0; i < 6; i++)
            await Assert.ThrowsAsync<IOException>(async () => await rig.FetchAsync(await rig.ConnectAsync(), waitMs: 600_000));
        isWithheld = false;
        for (int delivery = 1; delivery <= 2; delivery++)
        {
            using KafkaClient member = await rig.ConnectAsync();
            Assert.Equal(delivery, ShareRig.DataOf(await rig.FetchAsync(member, waitMs: 600_000)).AcquiredRecords.Single().DeliveryCount);
            await member.CallAsync(new MetadataRequest(), 12); // It starts only after the fetch has counted as sent.
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    public async Task Only_a_response_that_still_moves_after_the_sockets_have_filled_extends_its_locks(int pauseSeconds, bool hasProgress)
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        await rig.ProduceAsync(KafkaClient.Batch(new string('x', 30_000_000)));
        KafkaClient member = await rig.ConnectAsync();
        ShareFetchRequest fetch = new() { GroupId = "g", MemberId = "member", MaxRecords = 1 };
        fetch.Topics.Add(new() { TopicId = rig.Partition.Id.Topic.Value, Partitions = [new()] });
        await member.SendAsync(fetch, 2);
        await member.ReceiveBytesAsync(sizeof(int));
        rig.Time.Advance(TimeSpan.FromSeconds(pauseSeconds));
        await member.ReceiveBytesAsync(30_000_000);
        PendingResponse response = rig.Leader.Inputs.OfType<AcquireShares>().Single().Response!;
        await Eventually.TrueAsync(() => response.IsSent);
        Assert.Equal(hasProgress, response.Progress > 0);
    }

    private static DescribeConfigsRequest DescribeTopic(int times)
    {
        DescribeConfigsRequest.DescribeConfigsResource topic = new() { ResourceType = (sbyte)ConfigResourceKind.Topic, ResourceName = "t" };
        return new() { Resources = [.. Enumerable.Repeat(topic, times)], IncludeSynonyms = true, IncludeDocumentation = true };
    }

    private static IEnumerable<int> LengthsOf(FetchResponse response) =>
        response.Responses[0].Partitions.Select(one => one.Records!.Length);

    private static async Task<KafkaClient> WriteAsync(GatewayHost host, int partitions, int batches)
    {
        host.Node.CreateTopic("t", partitions);
        KafkaClient client = await host.ConnectAsync();
        for (int i = 0; i < partitions * batches; i++)
            await client.CallAsync(KafkaClient.Produce("t", LargeBatch, partition: i % partitions), 9);
        return client;
    }
}
