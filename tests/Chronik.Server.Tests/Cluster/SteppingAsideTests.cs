using Chronik.Broker;
using Chronik.Broker.Fitness;
using Chronik.Broker.Restarts;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Storage.Testing;
using Chronik.Storage.Tests;

namespace Chronik.Server.Tests;

/// <summary>Three whole nodes with the times of production. Node 3 is the preferred leader of "t", and alone has "single".</summary>
[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class SteppingAsideTests : IAsyncLifetime, IDisposable
{
    private static readonly NodeId Ill = new(3);

    private readonly ManualResetEventSlim _diskWorks = new(initialState: true);
    private readonly MemoryDisk _disk = new();
    private readonly HookedDisk _hooks;
    private readonly TestCluster _cluster;

    public SteppingAsideTests()
    {
        _hooks = new HookedDisk(_disk);
        _cluster = new TestCluster { Disks = id => id == Ill.Value ? _hooks : new MemoryDisk() };
    }

    private ChronikNode First => (ChronikNode)_cluster[1].Node!;

    public async Task InitializeAsync()
    {
        for (int id = 1; id <= 3; id++) await _cluster.BeginAsync(id, expect: 3, more: TestCluster.NoBalancer);
        foreach (ChronikHost host in _cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == 3));
        NewTopic shared = new() { Name = "t", Assignments = [new PartitionAssignment(0, [Ill, new NodeId(1), new NodeId(2)])] };
        NewTopic single = new() { Name = "single", Assignments = [new PartitionAssignment(0, [Ill])] };
        await TestCluster.ApplyAsync(_cluster[1].Node!, new CreateTopics([shared, single]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => LeaderOf("t", host) == Ill && LeaderOf("single", host) == Ill));
    }

    public async Task DisposeAsync()
    {
        _diskWorks.Set();
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _diskWorks.Dispose();

    [Fact]
    public async Task A_producer_leaves_a_blocked_replica_and_no_other_node_may_stop()
    {
        TopicId topic = _cluster[1].Node!.Metadata.Topics["t"].Id;
        _hooks.Opening = path =>
        {
            if (path.Contains($"{new PartitionId(topic, 0)}", StringComparison.Ordinal)) _diskWorks.Wait();
        };
        _diskWorks.Reset();
        using KafkaClient waiting = await ConnectAsync(Ill);
        ProduceRequest request = KafkaClient.Produce("t", KafkaClient.Batch("a"));
        request.TimeoutMs = int.MaxValue;
        await waiting.SendAsync(request, 9);
        await waiting.AssertClosedAsync();

        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => LeaderOf("t", host) is { IsSome: true } leader && leader != Ill));
        Assert.StartsWith("work is stalled: the replica of t-0 has made no progress", _cluster[3].Node!.Fitness.Problem);
        await Eventually.TrueAsync(async () => await ProduceAsync(Ill, "t") == KafkaError.NotLeaderOrFollower);
        await Eventually.TrueAsync(async () => await ProduceAsync(LeaderOf("t", _cluster[1]), "t") == KafkaError.None);
        await Eventually.TrueAsync(async () => await ProduceAsync(Ill, "single") == KafkaError.None);
        foreach (ChronikHost asked in _cluster.Hosts)
            Assert.False((await ((ChronikNode)asked.Node!).StopCheck.RunAsync(new NodeId(1)))!.Ok);
    }

    [Fact]
    public async Task A_write_to_a_segment_that_hangs_delays_no_producer_and_costs_the_node_its_leaderships()
    {
        TopicId topic = _cluster[1].Node!.Metadata.Topics["t"].Id;
        _hooks.Writing = file =>
        {
            if (file.Path.Contains($"{new PartitionId(topic, 0)}", StringComparison.Ordinal)) _diskWorks.Wait();
        };
        _diskWorks.Reset();
        await Eventually.TrueAsync(async () => await ProduceAsync(Ill, "t") == KafkaError.None);

        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => LeaderOf("t", host) is { IsSome: true } leader && leader != Ill));
        Assert.StartsWith("work is stalled: a write to a segment has made no progress", _cluster[3].Node!.Fitness.Problem);
    }

    [Fact]
    public async Task A_node_whose_storage_has_failed_names_that_when_asked_who_may_stop()
    {
        _disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("injected") : null;
        await Eventually.TrueAsync(async () => await ProduceAsync(Ill, "t") != KafkaError.None);
        StopCheck check = ((ChronikNode)_cluster[3].Node!).StopCheck;
        await Eventually.GetAsync(
            () => check.RunAsync(Ill), answer => answer!.Message.Contains("its storage has failed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_full_disk_leads_only_what_it_alone_has_until_it_has_room()
    {
        long plenty = await FillDiskAsync();
        await Eventually.TrueAsync(() => LeaderOf("t", _cluster[1]) is { IsSome: true } leader && leader != Ill);
        Assert.Equal((UnfitReason.FullDisk, Ill), (_cluster[3].Node!.Fitness.Reason, LeaderOf("single", _cluster[3])));

        await TestCluster.CreateTopicAsync(_cluster[1].Node!, "new", partitions: 6, replicas: 2);
        Assert.DoesNotContain(Ill, _cluster[1].Node!.Metadata.Topics["new"].Partitions.SelectMany(partition => partition.Replicas));

        _disk.Free = plenty;
        await Eventually.TrueAsync(() => LeaderOf("t", _cluster[1]) == Ill);
    }

    [Fact]
    public async Task The_balancer_moves_replicas_to_a_full_disk_only_when_it_has_room_again()
    {
        long plenty = await FillDiskAsync();
        await BalanceInVainAsync();
        Assert.False(HasNewReplicas());

        _disk.Free = plenty;
        await Eventually.GetAsync(BalanceAsync, _ => HasNewReplicas());

        bool HasNewReplicas() => First.Metadata.Topics["new"].Partitions.Any(partition => partition.Replicas.Contains(Ill));
    }

    [Fact]
    public async Task A_move_by_hand_ends_an_order_to_balance_that_still_waits()
    {
        await FillDiskAsync();
        await BalanceInVainAsync();
        await TestCluster.ApplyAsync(First, new AlterReassignments([new Reassignment("t", 0, [new NodeId(1), new NodeId(2), Ill])]));
        await Eventually.GetAsync(() => First.Operator.DescribeAsync(), status => status.Balancer?.State == "off");
    }

    [Fact]
    public async Task A_node_that_is_cut_off_sends_its_consumers_away_and_serves_what_it_alone_has()
    {
        _cluster.CutOff(_cluster[3]);
        await Eventually.TrueAsync(() => _cluster[3].Node!.Fitness.Reason == UnfitReason.CutOff);
        using KafkaClient consumer = await ConnectAsync(Ill);
        FetchResponse fetched = await consumer.CallAsync(KafkaClient.Fetch("t", 0), 12);
        Assert.Equal(KafkaError.NotLeaderOrFollower, (KafkaError)fetched.Responses[0].Partitions[0].ErrorCode);
        await consumer.CallAsync(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12);
        await consumer.AssertClosedAsync();
        Assert.Equal(KafkaError.None, await ProduceAsync(Ill, "single"));

        _cluster.CutOff(_cluster[3], isBroken: false);
        await Eventually.TrueAsync(() => _cluster[3].Node!.Fitness.IsFit);
    }

    private static NodeId LeaderOf(string topic, ChronikHost asked) =>
        asked.Node!.Metadata.Topics.TryGetValue(topic, out TopicImage? image) ? asked.Node.Locate(image.Id, 0)!.Leader : NodeId.None;

    /// <summary>Waits until the other nodes know of the full disk, and one of them is the controller. Returns what was free.</summary>
    private async Task<long> FillDiskAsync()
    {
        long free = _disk.Free;
        _disk.Free = 1 << 20;
        await Eventually.TrueAsync(() => !_cluster[1].Node!.CanServeReads(Ill) && !_cluster[2].Node!.CanServeReads(Ill));
        await Eventually.TrueAsync(() => _cluster[1].Node!.Controller is { IsSome: true } controller && controller != Ill);
        return free;
    }

    /// <summary>Leaves the full disk with too few replicas, and waits until the balancer says why it gives it none.</summary>
    private async Task BalanceInVainAsync()
    {
        await TestCluster.CreateTopicAsync(First, "new", partitions: 6, replicas: 2);
        await Eventually.GetAsync(BalanceAsync, one => one is { State: "waiting", Reason: "broker 3 gets no replicas while it is unfit" });
    }

    /// <summary>Gives the order if the balancer has none, as after a lapse of its lease. Returns the status before.</summary>
    private async Task<BalancerStatus?> BalanceAsync()
    {
        BalancerStatus? status = (await First.Operator.DescribeAsync()).Balancer;
        if (status is { State: "off" }) await Record.ExceptionAsync(First.Operator.BalanceAsync);
        return status;
    }

    private Task<KafkaClient> ConnectAsync(NodeId node) => KafkaClient.ConnectAsync(_cluster[node.Value].KafkaEndpoints[0]);

    /// <summary>A stalled node may close the connection.</summary>
    private async Task<KafkaError> ProduceAsync(NodeId node, string topic)
    {
        if (!node.IsSome) return KafkaError.LeaderNotAvailable;
        using KafkaClient client = await ConnectAsync(node);
        try
        {
            ProduceResponse response = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch("b")), 9);
            return (KafkaError)response.Responses[0].PartitionResponses[0].ErrorCode;
        }
        catch (IOException)
        {
            return KafkaError.NetworkException;
        }
    }
}
