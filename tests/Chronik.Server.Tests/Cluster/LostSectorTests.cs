using System.Text.RegularExpressions;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Chronik.Storage.Tests;

namespace Chronik.Server.Tests;

/// <summary>Whole nodes whose disks cannot read a sector of a topic.</summary>
[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class LostSectorTests : IAsyncLifetime
{
    private const int Nodes = 3;

    private static readonly TimeSpan LagMax = TimeSpan.FromMilliseconds(500);
    private static readonly byte[] Batch = KafkaClient.Batch(new string('x', 20_000));

    private readonly MemoryDisk[] _disks = [new(), new(), new()];
    private readonly StringWriter _log = new();
    private TestCluster _cluster = null!;
    private volatile string? _unopenable; // The path of a file.
    private volatile string? _unreadableFolder;

    private string Log
    {
        get { lock (_log) return _log.ToString(); }
    }

    public async Task InitializeAsync()
    {
        _cluster = new TestCluster
        {
            Disks = id => new HookedDisk(_disks[id - 1]) { Opening = FailIfUnopenable, Reading = (file, _, _) => FailIfUnreadable(file) },
        };
        for (int id = 1; id <= Nodes; id++) await BeginAsync(id, FreePort.Next());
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

        // In its turn, a replica that has just failed again is rightly dropped if the leader has healed a moment earlier.
        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => TimeUntilRepairTurn(host) > 4 * LagMax));
        foreach (ChronikHost host in _cluster.Hosts) LoseSector(host, position: null);
        foreach (ChronikHost host in _cluster.Hosts) await Eventually.TrueAsync(async () => !await ShowsDamageAsync(host));
        Assert.Equal(replicas, _cluster.Hosts.Select(ReplicaOf));
    }

    [Fact]
    public async Task A_leader_whose_reader_has_silently_met_wrong_bytes_counts_as_damaged_before_a_repair()
    {
        ChronikHost leader = await _cluster.LeaderAsync("t");
        PartitionLog log = ReplicaOf(leader)!.View.Log;
        log.FlushTails();
        _disks[leader.Node!.Id.Value - 1].FlipBit(log.Segments[0].LogPath, Batch.Length / 2, bit: 0);
        Assert.Throws<StorageException>(() => log.Walk(KafkaOffset.Zero, log.NextOffset, Batch.Length, (in _) => { }));
        Partition[] replicas = [.. _cluster.Hosts.Select(host => ReplicaOf(host)!)];

        foreach (ChronikHost follower in _cluster.Hosts.Where(host => host != leader)) ReplicaOf(follower)!.ReportDamage("by a test");

        await Eventually.TrueAsync(() => Log.Split("so it stays").Length > Nodes);
        Assert.True(await ShowsDamageAsync(leader));
        Assert.Equal(replicas, _cluster.Hosts.Select(ReplicaOf));
    }

    [Fact]
    public async Task A_replica_that_cannot_open_a_file_at_its_start_keeps_its_records()
    {
        Partition replica = ReplicaOf(_cluster[Nodes])!;
        replica.Replica.Tell(StartCheckpoint.Instance, sender: null); // Otherwise the start writes the file anew, from the WAL.
        await Eventually.TrueAsync(() => replica.View.Log.DurableTo > 0);
        string file = replica.View.Log.Segments[0].LogPath;
        int? port = _cluster[Nodes].AkkaPort;
        await _cluster.StopAsync(Nodes);
        _unopenable = file.WithSlashes();
        await (await BeginAsync(Nodes, port)).Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => Log.Contains("cannot be opened: Input/output error", StringComparison.Ordinal));
        await _cluster.StopAsync(Nodes);

        Assert.DoesNotContain("it is dropped", Log);
        Assert.True(_disks[Nodes - 1].FileExists(file));

        _unopenable = null;
        await (await BeginAsync(Nodes, port)).Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => IsWhole(_cluster[Nodes]));
        Assert.Null(Read(_cluster[Nodes]));
    }

    [Fact]
    public async Task A_node_follows_the_metadata_again_after_their_read_errors_have_passed()
    {
        ChronikHost controller = await TestCluster.ControllerAsync(_cluster.Hosts);
        int[] others = [.. _cluster.Hosts.Where(host => host != controller).Select(host => host.Node!.Id.Value)];
        ChronikHost ill = _cluster[others[0]];
        await _cluster.StopAsync(others[1]); // So the damaged replica cannot be replaced.
        _unreadableFolder = Path.Combine(_cluster.FolderOf(others[0]), "logs", $"{PartitionId.Metadata}").WithSlashes();
        await TestCluster.CreateTopicAsync(controller.Node!, "later", partitions: 1, replicas: 1);
        await Eventually.TrueAsync(() => ShowsDamageAsync(ill));

        _unreadableFolder = null;
        await TestCluster.CreateTopicAsync(controller.Node!, "last", partitions: 1, replicas: 1);

        await Eventually.TrueAsync(() => ill.Node!.Metadata.Topics.ContainsKey("last"));
    }

    private void FailIfUnreadable(IDiskFile file)
    {
        if (_unreadableFolder is { } folder && file.Path.WithSlashes().StartsWith(folder, StringComparison.Ordinal))
            throw new IOException("Input/output error", 5);
    }

    private Task<ChronikHost> BeginAsync(int id, int? port) => _cluster.BeginAsync(
        id, Nodes, new LockedWriter(_log),
        more: [("chronik.broker.replica.lag.time.max.ms", $"{LagMax.TotalMilliseconds}"), TestCluster.AkkaAt(port)]);

    private static TimeSpan TimeUntilRepairTurn(ChronikHost host) => RepairSchedule.TimeUntilTurn(
        DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), [.. ReplicaOf(host)!.View.Replicas], host.Node!.Id, LagMax);

    private void FailIfUnopenable(string path)
    {
        if (path == _unopenable) throw new IOException("Input/output error", 5);
    }

    private static async Task<bool> ShowsDamageAsync(ChronikHost host) =>
        Regex.IsMatch((await Scrape.OfAsync(host)).Text, @"\nchronik_partition_damaged\S* 1\b");

    private static Partition? ReplicaOf(ChronikHost host) => host.Node!.Find(new TopicPartition("t", 0));

    private static bool IsWhole(ChronikHost host) =>
        ReplicaOf(host)?.View is { Failure: null, IsRecovering: false, HighWatermark.Value: > 0 };

    /// <summary>Reads as a reader does that reports nothing itself. Returns its failure.</summary>
    private static Exception? Read(ChronikHost host) => Record.Exception(
        () => ReplicaOf(host)!.View.Log.ReadBatches(KafkaOffset.Zero, new KafkaOffset(1), Batch.Length).Release());

    private void LoseSector(ChronikHost host, long? position)
    {
        PartitionLog log = ReplicaOf(host)!.View.Log;
        log.FlushTails();
        _disks[host.Node!.Id.Value - 1].LoseSector(log.Segments[0].LogPath, position);
    }
}
