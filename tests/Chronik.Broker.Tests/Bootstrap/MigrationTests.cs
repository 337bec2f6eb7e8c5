using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Data directories from before the last release. An actor of the test plays the older program.</summary>
public sealed class MigrationTests : IAsyncLifetime
{
    private const int OldLevel = 5;

    private readonly BootstrapWorld _world = new() { StoredBrokers = [1, 2, 3] };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task A_node_waits_for_a_majority_and_a_late_one_follows()
    {
        BootstrapNode first = StartOld(1);
        await Eventually.TrueAsync(() => first.Progress.Any(line => line.Contains("it waits for 2, 3. Stop all nodes")));
        Assert.Equal((OldLevel, null), (first.Storage.Identity.Level, first.Assigned));

        BootstrapNode second = StartOld(2);
        await MigratedAsync(first, second);
        _world.SilenceTimeout = Eventually.Timeout;
        await MigratedAsync(StartOld(3));
        await Eventually.TrueAsync(() => first.Others.All.Count == 2);
    }

    [Fact]
    public async Task Nodes_that_all_answer_do_not_wait()
    {
        _world.SilenceTimeout = 2 * Eventually.Timeout;
        await MigratedAsync(StartOld(1), StartOld(2), StartOld(3));
    }

    [Fact]
    public async Task An_empty_node_joins_only_after_the_migration()
    {
        BootstrapNode first = StartOld(1);
        BootstrapNode empty = _world.Start(4, seeds: [7001]);
        await Eventually.TrueAsync(() => empty.Progress.Any(line => line.StartsWith("waiting until cluster old is migrated")));
        Assert.False(empty.Storage.Identity.IsFormed);
        await MigratedAsync(first, StartOld(2), empty);
    }

    [Fact]
    public async Task An_empty_replacement_of_a_broker_counts_towards_the_majority()
    {
        _world.StoredBrokers = [1, 2];
        await MigratedAsync(StartOld(1), _world.Start(2, seeds: [7001]));
    }

    [Fact]
    public async Task A_sole_broker_listens_for_its_standby()
    {
        (_world.StoredBrokers, _world.Standbys, _world.SilenceTimeout) = ([1, 2], [2], 2 * Eventually.Timeout);
        BootstrapNode broker = StartOld(1);
        await Eventually.TrueAsync(() => !broker.Progress.IsEmpty);
        Assert.Equal(OldLevel, broker.Storage.Identity.Level);
        await MigratedAsync(broker, StartOld(2));
    }

    [Fact]
    public async Task A_sole_founder_without_metadata_listens_for_the_nodes_that_joined_later()
    {
        (_world.StoredBrokers, _world.SilenceTimeout) = ([], 2 * Eventually.Timeout);
        BootstrapNode founder = StartOld(1);
        await Eventually.TrueAsync(() => !founder.Progress.IsEmpty);
        Assert.Equal(OldLevel, founder.Storage.Identity.Level);
    }

    [Fact]
    public void Without_metadata_the_founders_count_and_none_of_them_migrates_alone()
    {
        NodeIdentity identity = StartOld(1).Storage.Identity;
        Assert.Equal([1, 2, 3], Migration.LastLiveIn(MetadataImage.Empty, identity).Select(id => id.Value));
        Assert.Contains("with the options of that cluster", Migration.RefuseAlone(MetadataImage.Empty, identity));
        Assert.Null(Migration.RefuseAlone(MetadataImage.Empty, identity with { MetadataVoters = [identity.MetadataVoters[0]] }));
    }

    [Theory]
    [InlineData(5, 5, true)]
    [InlineData(5, 5, false)]
    [InlineData(7, 8, true)]
    [InlineData(7, 8, false)]
    public async Task A_node_that_meets_an_older_program_exits_with_advice_and_changes_nothing(int level, int newest, bool hasData)
    {
        BootstrapNode node = hasData ? StartOld(1) : _world.Start(1);
        NodeIdentity before = node.Storage.Identity;
        NodeInfo older = new(
            new NodeId(2), Guid.NewGuid(), Guid.NewGuid(), $"{BootstrapWorld.AddressOf(7002)}", new ProtocolVersions(level, newest),
            Expect: 3, AgeMs: 0, "old", before.MetadataVoters);
        node.Bootstrap.Tell(new Welcome(older));
        string reason = await node.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.StartsWith($"node 2 at 127.0.0.1:7002 runs an older version at chronik.level {level}", reason);
        Assert.Contains("Stop all nodes", reason);
        Assert.Equal(newest == FeatureLevel.Oldest, reason.Contains("chronik cluster level 8"));
        Assert.Equal((before, null), (node.Storage.Identity, node.Assigned));
    }

    /// <summary>An older program exits when a node of its cluster names a level above its own.</summary>
    [Fact]
    public async Task A_waiting_node_names_the_level_of_its_directory()
    {
        BootstrapNode node = StartOld(1);
        NodeInfo peer = new(
            new NodeId(9), Guid.NewGuid(), Guid.NewGuid(), $"{BootstrapWorld.AddressOf(7009)}", ProtocolVersions.Current,
            Expect: 3, AgeMs: 0, ClusterId: "", MetadataVoters: []);
        Welcome answer = await node.Bootstrap.Ask<Welcome>(new Hello(peer), Eventually.Timeout);
        Assert.Equal(OldLevel, answer.From.Protocol.Min);
    }

    private static Task MigratedAsync(params BootstrapNode[] nodes) =>
        Eventually.TrueAsync(() => nodes.All(node => node is { Storage.Identity.Level: FeatureLevel.Oldest, Assigned: not null }));

    private BootstrapNode StartOld(int id)
    {
        MemoryDisk disk = new();
        disk.CreateDirectory("/data");
        MetadataVoter[] voters = [.. Enumerable.Range(1, 3).Select(voter => new MetadataVoter(new NodeId(voter), DirectoryOf(voter)))];
        IdentityFile.Write(disk, "/data", new NodeIdentity("old", new NodeId(id), DirectoryOf(id), voters) { Level = OldLevel });
        return _world.Start(id, disk: disk);

        static Guid DirectoryOf(int node) => new(node, 1, 1, new byte[8]);
    }
}
