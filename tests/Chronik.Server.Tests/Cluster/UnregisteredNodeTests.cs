using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security.Tests;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests;

/// <summary>A restarted node that does not reach a controller. So it does not learn the present settings of its topics.</summary>
[Trait("Tier", "2")]
public sealed class UnregisteredNodeTests
{
    private static readonly TopicPartition Name = new("t", 0);

    // The controller keeps its majority through one link. Another one would register the restarted node.
    private static readonly (string, string) Patient = ("chronik.raft.election-timeout", "2 s");

    [Fact]
    public async Task It_gives_up_a_leadership_that_it_cannot_serve()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3, Patient);
        ChronikHost controller = await TestCluster.ControllerAsync(cluster.Hosts);
        ChronikHost[] others = [.. cluster.Hosts.Where(host => host != controller)];
        (NodeId id, int? port) = (others[1].Node!.Id, others[1].AkkaPort);
        NodeId[] replicas = [others[0].Node!.Id, id, controller.Node!.Id];
        NewTopic topic = new() { Name = "t", Assignments = [new PartitionAssignment(0, replicas)] };
        await TestCluster.ApplyAsync(controller.Node!, new CreateTopics([topic]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(() => TakesWriteAsync(others[0]));
        await Eventually.TrueAsync(() => others[1].Node!.Find(Name) is { View.HighWatermark.Value: > 0 });

        TestCluster.SetLink(controller, others[1], isBroken: true);
        await cluster.StopAsync(id.Value);
        Guid incarnation = controller.Node.Metadata.Brokers[id].Incarnation;
        ChronikHost restarted = await cluster.BeginAsync(
            id.Value, expect: 3, more: [TestCluster.AkkaAt(port), TestCluster.SeedAt(others[0].AkkaPort), Patient]);
        TestCluster.SetLink(controller, restarted, isBroken: true);

        Partition peer = others[0].Node!.Find(Name)!;
        await Eventually.TrueAsync(() =>
        {
            if (peer.View.Leader == id) return true;
            peer.Replica.Tell(new TransferLeadership(id), sender: null);
            return false;
        });

        await Eventually.TrueAsync(() => TakesWriteAsync(others[0]));
        Assert.Equal(incarnation, controller.Node.Metadata.Brokers[id].Incarnation);

        // An unfit node would not choose it either.
        TransferLeadership back = new(id) { NeedsFitNode = true };
        Assert.Equal(KafkaError.PreferredLeaderNotAvailable, (await peer.Replica.Ask<TransferAnswer>(back, Eventually.Timeout)).Error);
    }

    [Fact]
    public async Task It_serves_by_its_saved_metadata_but_deletes_nothing()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        ChronikHost controller = await TestCluster.ControllerAsync(cluster.Hosts);
        ChronikHost owner = cluster.Hosts.First(host => host != controller);
        NodeId id = owner.Node!.Id;
        NewTopic topic = new() { Name = "t", Assignments = [new PartitionAssignment(0, [id])], Configs = [new("retention.ms", "1")] };
        await TestCluster.ApplyAsync(controller.Node!, new CreateTopics([topic]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(() => TakesWriteAsync(owner));
        await TestCluster.CheckpointMetadataAsync(owner);

        Dictionary<int, int?> ports = cluster.Hosts.ToDictionary(host => host.Node!.Id.Value, host => host.AkkaPort);
        foreach (int node in ports.Keys) await cluster.StopAsync(node);
        ChronikHost alone = await RestartAsync(id.Value);
        await alone.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => TakesWriteAsync(alone));
        await Task.Delay(TimeSpan.FromSeconds(3));
        Partition partition = alone.Node!.Find(Name)!;
        Assert.Equal(KafkaOffset.Zero, partition.View.LogStartOffset);

        foreach (int node in ports.Keys.Except([id.Value])) await RestartAsync(node);
        await Eventually.TrueAsync(() => partition.View.LogStartOffset > KafkaOffset.Zero);

        Task<ChronikHost> RestartAsync(int node) =>
            cluster.BeginAsync(node, expect: 3, more: [TestCluster.AkkaAt(ports[node]), ("chronik.retention-check-interval", "1 s")]);
    }

    [Fact]
    public async Task With_logins_it_admits_nobody_until_it_knows_who_was_locked_out()
    {
        (string, string) logins = ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0");
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3, logins);
        await LoginHost.AddUserAsync(cluster[3], "alice", "hers");
        await TestCluster.CheckpointMetadataAsync(cluster[3]);
        Dictionary<int, int?> ports = cluster.Hosts.ToDictionary(host => host.Node!.Id.Value, host => host.AkkaPort);
        await cluster.StopAsync(3);
        ScramUser alice = new("alice", ScramMechanism.Sha512);
        await TestCluster.ApplyAsync(cluster[1].Node!, new AlterCredentials([new(alice, null)]), KafkaError.ResourceNotFound);
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);

        // Without logins, the node publishes its saved metadata after 10 s.
        ChronikHost alone = await RestartAsync(3);
        await Assert.ThrowsAsync<TimeoutException>(() => alone.Ready.WaitAsync(TimeSpan.FromSeconds(14)));
        Assert.Empty(alone.Node!.Metadata.Security.Credentials);

        await RestartAsync(1);
        await alone.Ready.WaitAsync(Eventually.Timeout);
        using KafkaClient client = await KafkaClient.ConnectAsync(alone.KafkaEndpoints[0]);
        Assert.NotNull(await client.LogInAsync(new ScramClient(ScramMechanism.Sha512, "alice", "hers")));

        Task<ChronikHost> RestartAsync(int node) => cluster.BeginAsync(node, expect: 3, more: [TestCluster.AkkaAt(ports[node]), logins]);
    }

    private static async Task<bool> TakesWriteAsync(ChronikHost host)
    {
        using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        byte[] batch = KafkaClient.Batch("a");
        try
        {
            return (await client.CallAsync(KafkaClient.Produce("t", batch), 9)).Responses[0].PartitionResponses[0].ErrorCode == 0;
        }
        catch (IOException)
        {
            return false; // A node closes the connection if a slow sync makes it stalled.
        }
    }
}
