using System.Text.RegularExpressions;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests;

/// <summary>Whole nodes whose disks cannot read a sector of a topic.</summary>
[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class LostSectorTests : IAsyncLifetime
{
    private const int Nodes = 3;

    private static readonly byte[] Batch = KafkaClient.Batch(new string('x', 20_000));

    private readonly MemoryDisk[] _disks = [new(), new(), new()];
    private readonly StringWriter _log = new();
    private TestCluster _cluster = null!;

    private string Log
    {
        get { lock (_log) return _log.ToString(); }
    }

    public async Task InitializeAsync()
    {
        _cluster = new TestCluster { Disks = id => _disks[id - 1] };
        for (int id = 1; id <= Nodes; id++)
            await _cluster.BeginAsync(id, Nodes, new LockedWriter(_log), more: ("chronik.broker.replica.lag.time.max.ms", "500"));
        foreach (ChronikHost host in _cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == Nodes));
        await TestCluster.CreateTopicAsync(_cluster[1].Node!, "t", partitions: 1, Nodes);
        await Eventually.TrueAsync(async () =>
        {
            using KafkaClient client = await KafkaClient.ConnectAsync((await _cluster.LeaderAsync("t")).KafkaEndpoints[0]);
            return (await client.CallAsync(KafkaClient.Produce("t", Batch), 9)).Responses[0].PartitionResponses[0].ErrorCode == 0;
        });
        await Eventually.TrueAsync(() => _cluster.Hosts.All(IsWhole));
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task One_failed_fetch_moves_the_leader_and_repairs_the_replica()
    {
        ChronikHost host = await _cluster.LeaderAsync("t");
        Partition damaged = ReplicaOf(host)!;
        LoseSector(host, Batch.Length / 2);
        await Eventually.TrueAsync(async () =>
        {
            // Repeats only a fetch that was answered without a read, as during an election.
            using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
            return await Record.ExceptionAsync(() => client.CallAsync(KafkaClient.Fetch("t", 0), 12)) is not null;
        });

        await Eventually.TrueAsync(() => ReplicaOf(host) != damaged && IsWhole(host));

        Assert.Null(Read(host));
        Assert.Matches("t-0 is damaged .*Input/output error", Log);
        Assert.Matches(@"\nchronik_partition_damage_found_total\S* 1\b", (await Scrape.OfAsync(host)).Text);
    }

    [Fact]
    public async Task No_replica_is_deleted_while_all_disks_fail_or_after_their_errors_have_passed()
    {
        Partition[] replicas = [.. _cluster.Hosts.Select(host => ReplicaOf(host)!)];
        foreach (ChronikHost host in _cluster.Hosts) LoseSector(host, Batch.Length / 2);
        ChronikHost leader = await _cluster.LeaderAsync("t");

        // The leader comes first: until it knows of its own damage, it lets a follower be repaired.
        foreach (ChronikHost host in _cluster.Hosts.OrderBy(one => one != leader)) Assert.NotNull(Read(host));

        await Eventually.TrueAsync(() => Log.Split("so it stays").Length > Nodes);
        Assert.Equal(replicas, _cluster.Hosts.Select(ReplicaOf));
        foreach (ChronikHost host in _cluster.Hosts) Assert.True(await ShowsDamageAsync(host));

        foreach (ChronikHost host in _cluster.Hosts) LoseSector(host, position: null);
        foreach (ChronikHost host in _cluster.Hosts) await Eventually.TrueAsync(async () => !await ShowsDamageAsync(host));
        Assert.Equal(replicas, _cluster.Hosts.Select(ReplicaOf));
    }

    private static async Task<bool> ShowsDamageAsync(ChronikHost host) =>
        Regex.IsMatch((await Scrape.OfAsync(host)).Text, @"\nchronik_partition_damaged\S* 1\b");

    private static Partition? ReplicaOf(ChronikHost host) => host.Node!.Find(new TopicPartition("t", 0));

    private static bool IsWhole(ChronikHost host) =>
        ReplicaOf(host)?.View is { Failure: null, IsRecovering: false, HighWatermark.Value: > 0 };

    /// <summary>Reads as a reader does that reports nothing itself. Returns its failure.</summary>
    private static Exception? Read(ChronikHost host) => Record.Exception(
        () => ReplicaOf(host)!.View.Log.ReadBatches(KafkaOffset.Zero, new KafkaOffset(1), Batch.Length).Release());

    private void LoseSector(ChronikHost host, long? position) =>
        _disks[host.Node!.Id.Value - 1].LoseSector(ReplicaOf(host)!.View.Log.Segments[0].LogPath, position);
}
