using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class BootstrapTests : IAsyncLifetime
{
    private readonly BootstrapWorld _world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task Nodes_that_start_together_create_one_cluster()
    {
        BootstrapNode[] nodes = [_world.Start(2), _world.Start(1), _world.Start(3)];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        Assert.Single(nodes.Select(node => node.ClusterId).Distinct());
        foreach (BootstrapNode node in nodes)
        {
            Assert.Equal([1, 2, 3], node.Founders);
            Assert.Equal((PartitionId.Metadata, 3), (node.Assigned!.Group, node.Assigned.Voters.Count));
            Assert.False(node.Assigned.IsLostBy(node.Storage.Identity.NodeId, node.Storage.Identity.DirectoryId));
            await Eventually.TrueAsync(() => node.Others.All.Count == 2);
        }
    }

    [Fact]
    public async Task Nodes_that_start_one_by_one_create_one_cluster_and_report_their_progress()
    {
        BootstrapNode first = _world.Start(7);
        await SaysAsync(first, "waiting for 2 of 3 nodes");
        BootstrapNode second = _world.Start(3);
        _world.Introduce(first, second);
        await SaysAsync(first, "waiting for 1 of 3 nodes; met 3 at 127.0.0.1:7003");
        Assert.False(first.Storage.Identity.IsFormed);
        BootstrapNode third = _world.Start(5);
        _world.Introduce(first, second, third);
        await BootstrapWorld.FormedAsync(first, second, third);
        Assert.Equal([3, 5, 7], first.Founders);
        Assert.Single(new[] { first, second, third }.Select(node => node.ClusterId).Distinct());
    }

    [Fact]
    public async Task A_node_that_expects_only_itself_waits_for_no_other()
    {
        BootstrapNode node = _world.Start(4, expect: 1);
        _world.Introduce(node);
        await BootstrapWorld.FormedAsync(node);
        Assert.Equal([4], node.Founders);
    }

    [Fact]
    public async Task Of_too_many_nodes_those_with_the_lowest_ids_create_the_cluster()
    {
        _world.SilenceTimeout = Eventually.Timeout; // Without seed nodes, only this prevents the others from creating their own cluster.
        BootstrapNode[] nodes = [.. Enumerable.Range(1, 6).Reverse().Select(id => _world.Start(id))];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        Assert.Single(nodes.Select(node => node.ClusterId).Distinct());
        Assert.All(nodes, node => Assert.Equal(3, node.Founders.Length));
        foreach (BootstrapNode node in nodes)
            Assert.Equal(node.Founders.Contains(node.Storage.Identity.NodeId.Value) ? 3 : 0, node.Assigned!.Voters.Count);
    }

    [Fact]
    public async Task A_later_node_joins_through_any_member()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        _world.SilenceTimeout = Eventually.Timeout; // Without seed nodes, only this prevents it from creating its own cluster.
        BootstrapNode fourth = _world.Start(4, expect: 1);
        _world.Introduce(nodes[2], fourth);
        await BootstrapWorld.FormedAsync(fourth);
        Assert.Equal(nodes[0].ClusterId, fourth.ClusterId);
        Assert.Empty(fourth.Assigned!.Voters);
        await Eventually.TrueAsync(() => nodes[2].Others.Find(new NodeId(4)) is not null);
    }

    [Fact]
    public async Task Nodes_keep_their_cluster_when_all_are_killed_and_restarted()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        string cluster = nodes[0].ClusterId;
        foreach (BootstrapNode node in nodes) await _world.StopAsync(node);
        BootstrapNode[] again = [.. nodes.Select((node, i) => _world.Start(i + 1, disk: node.Disk.Crash()))];
        await BootstrapWorld.FormedAsync(again);
        _world.Introduce(again);
        Assert.All(again, node => Assert.Equal(cluster, node.ClusterId));
        foreach (BootstrapNode node in again) await Eventually.TrueAsync(() => node.Others.All.Count == 2);
    }

    [Fact]
    public async Task A_node_finds_the_seed_nodes_without_an_introduction()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        BootstrapNode stray = _world.Start(4, seeds: [7002, 7099]);
        await BootstrapWorld.FormedAsync(stray);
        Assert.Equal(nodes[1].ClusterId, stray.ClusterId);
        await Eventually.TrueAsync(() => stray.Others.Find(new NodeId(2)) is not null && nodes[1].Others.Find(new NodeId(4)) is not null);
    }

    [Fact]
    public async Task A_wiped_founder_joins_again_and_knows_that_it_lost_its_data()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        await _world.StopAsync(nodes[1]);
        BootstrapNode wiped = _world.Start(2);
        _world.Introduce(nodes[0], wiped, nodes[2]);
        await BootstrapWorld.FormedAsync(wiped);
        Assert.Equal(nodes[0].ClusterId, wiped.ClusterId);
        Assert.True(wiped.Assigned!.IsLostBy(new NodeId(2), wiped.Storage.Identity.DirectoryId));
        await Eventually.TrueAsync(() => nodes[0].Others.Find(new NodeId(2))?.Directory == wiped.Storage.Identity.DirectoryId);
    }

    [Fact]
    public async Task A_node_of_another_cluster_is_refused_and_the_others_stay()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        BootstrapNode stranger = _world.Start(4, alone: true, seeds: [7001]);
        _world.Introduce([.. nodes, stranger]);
        string reason = await stranger.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.Contains(stranger.ClusterId, reason, StringComparison.Ordinal);
        Assert.Contains(nodes[0].ClusterId, reason, StringComparison.Ordinal);
        Assert.All(nodes, node => Assert.False(node.Refused.Task.IsCompleted));
    }

    [Fact]
    public async Task Misconfigured_nodes_of_another_cluster_do_not_stop_this_one()
    {
        BootstrapNode alone = _world.Start(9, alone: true);
        BootstrapNode[] nodes = await ThreeAsync();
        await _world.StopAsync(nodes[0]);
        BootstrapNode astray = _world.Start(1, disk: nodes[0].Disk.Crash(), seeds: [7009]);
        _world.Introduce(astray, nodes[1], nodes[2]);
        await astray.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.False(alone.Refused.Task.IsCompleted);
    }

    [Fact]
    public async Task A_first_node_with_an_empty_folder_returns_to_its_cluster_if_that_greets_it_soon()
    {
        BootstrapNode survivor = _world.Start(2, alone: true);
        _world.SilenceTimeout = Eventually.Timeout;
        BootstrapNode first = _world.Start(1, expect: 1);
        _world.Introduce(first);
        await SaysAsync(first, "listening for nodes of an existing cluster");

        survivor.Bootstrap.Tell(new MemberSeen(first.Address));
        await BootstrapWorld.FormedAsync(first);
        Assert.Equal(survivor.ClusterId, first.ClusterId);
    }

    [Fact]
    public async Task New_nodes_that_greet_a_first_node_while_it_listens_do_not_hold_it_up()
    {
        BootstrapNode early = _world.Start(3, expect: 2, seeds: [7001, 7002]);
        BootstrapNode first = _world.Start(1, expect: 1);
        _world.Introduce(first, early);
        await BootstrapWorld.FormedAsync(first, early);
        Assert.Equal(first.ClusterId, early.ClusterId);
        Assert.Equal([1], early.Founders);
    }

    [Fact]
    public async Task A_grown_cluster_stays_when_its_first_node_creates_another_with_an_empty_folder()
    {
        _world.HaveControllers = true;
        BootstrapNode first = _world.Start(1, alone: true);
        BootstrapNode[] others = [_world.Start(2, seeds: [7001]), _world.Start(3, seeds: [7001])];
        await BootstrapWorld.FormedAsync(others);
        _world.Introduce([first, .. others]);
        await Eventually.TrueAsync(() => others.All(node => others.All(other => other == node || Knows(node, other))));
        await _world.StopAsync(first);

        _world.Introduce([_world.Start(1, alone: true), .. others]);

        // This node is younger, so the others have had their turn when it exits.
        await _world.Start(4, alone: true, seeds: [7002]).Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.All(others, node => Assert.False(node.Refused.Task.IsCompleted));

        static bool Knows(BootstrapNode node, BootstrapNode other) => node.Others.Find(other.Storage.Identity.NodeId) is not null;
    }

    [Fact]
    public async Task A_second_node_with_the_same_id_is_refused()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        BootstrapNode double2 = _world.Start(2, port: 7999);
        _world.Introduce(nodes[0], double2);
        _world.Introduce(nodes[1], double2);
        string reason = await double2.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.Contains("node id 2 is taken", reason, StringComparison.Ordinal);
        Assert.False(nodes[1].Refused.Task.IsCompleted);
        Assert.False(double2.Storage.Identity.IsFormed && double2.Assigned is not null && nodes[1].Refused.Task.IsCompleted);
    }

    [Fact]
    public async Task A_node_with_an_incompatible_version_is_refused_and_told_both_versions()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        BootstrapNode newer = _world.Start(4, protocol: new ProtocolVersions(98, 99));
        _world.Introduce(nodes[0], newer);
        string reason = await newer.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.Contains("98 to 99", reason, StringComparison.Ordinal);
        Assert.Contains($"node 4 speaks chronik.level 98 to 99, node 1 {FeatureLevel.Newest}", reason, StringComparison.Ordinal);
        Assert.False(newer.Storage.Identity.IsFormed);
    }

    [Fact]
    public async Task When_the_proposer_dies_the_others_wait_for_another_node()
    {
        BootstrapNode first = _world.Start(1, expect: 4);
        BootstrapNode second = _world.Start(2, expect: 4);
        BootstrapNode third = _world.Start(3, expect: 4);
        _world.Introduce(first, second, third);
        await _world.StopAsync(first, isGone: true);
        BootstrapNode fourth = _world.Start(4, expect: 4);
        BootstrapNode fifth = _world.Start(5, expect: 4);
        _world.Introduce(second, third, fourth, fifth);
        await BootstrapWorld.FormedAsync(second, third, fourth, fifth);
        Assert.Single(new[] { second, third, fourth, fifth }.Select(node => node.ClusterId).Distinct());
        Assert.Equal([2, 3, 4, 5], second.Founders);
    }

    [Fact]
    public async Task A_node_creates_no_cluster_without_more_than_half_of_the_seed_nodes()
    {
        BootstrapNode first = _world.Start(1, expect: 1, seeds: [7001, 7002]);
        _world.Introduce(first);
        await SaysAsync(first, "waiting for more than half of the seed nodes; no other node found yet; nothing is heard of 127.0.0.1:7002");
        Assert.False(first.Storage.Identity.IsFormed);
        BootstrapNode second = _world.Start(2, expect: 1, seeds: [7001, 7002]);
        await BootstrapWorld.FormedAsync(first, second);
        Assert.Equal(first.ClusterId, second.ClusterId);
    }

    [Fact]
    public async Task The_refusal_of_a_seed_node_is_named_only_until_the_next_attempt()
    {
        BootstrapNode second = _world.Start(2, expect: 2, seeds: [7001, 7002]);
        second.Bootstrap.Tell(new NodeDialed("127.0.0.1:7001", "is stopping"));
        _world.Introduce(second);
        await SaysAsync(second, "127.0.0.1:7001 is stopping");
        second.Progress.Clear();
        second.Bootstrap.Tell(new NodeDialed("127.0.0.1:7001", Refusal: null));
        await SaysAsync(second, "nothing is heard of 127.0.0.1:7001; start the first seed node");
    }

    [Fact]
    public async Task A_withdrawn_proposal_does_not_block_others_even_if_the_withdrawal_was_lost()
    {
        // Played by the test, so that the withdrawal is surely lost.
        _world.SilenceTimeout = Eventually.Timeout;
        BootstrapNode second = _world.Start(2, expect: 2);
        BootstrapNode first = _world.Start(1, expect: 3);
        NodeInfo facts = new(
            new NodeId(1), first.Storage.Identity.DirectoryId, Guid.NewGuid(), $"{first.Address}", ProtocolVersions.Current, 2, 0, "", []);
        MetadataVoter[] voters = [new(new NodeId(1), facts.Directory), new(new NodeId(2), second.Storage.Identity.DirectoryId)];
        Assert.IsType<Accepted>(await second.Bootstrap.Ask<IRpcMessage>(new Propose(facts, "former", voters), Eventually.Timeout));
        Propose anew = new(facts, "latter", voters) { Round = 1 };
        Assert.IsType<Accepted>(await second.Bootstrap.Ask<IRpcMessage>(anew, Eventually.Timeout));

        // When the second node repeats its promise, the first one answers that it is void. Then the second can accept a third proposal.
        NodeInfo third = facts with { Id = new NodeId(3), Directory = Guid.NewGuid(), Address = $"{BootstrapWorld.AddressOf(7003)}" };
        for (object? answer = null; answer is not Accepted;)
            answer = await second.Bootstrap.Ask<IRpcMessage>(new Propose(third, "another", voters), Eventually.Timeout);
    }

    [Fact]
    public async Task An_incomplete_introduction_is_ignored()
    {
        BootstrapNode node = _world.Start(1, expect: 1);
        NodeInfo facts = new(new NodeId(2), Guid.NewGuid(), Guid.NewGuid(), null!, ProtocolVersions.Current, 1, 0, null!, null!);
        node.Bootstrap.Tell(new Hello(facts));
        node.Bootstrap.Tell(new Propose(facts, null!, null!));
        node.Bootstrap.Tell(new Formed(null!, null!));
        _world.Introduce(node);
        await BootstrapWorld.FormedAsync(node);
        Assert.Equal([1], node.Founders);
    }

    [Fact]
    public async Task A_node_reports_that_its_folder_cannot_join_the_cluster()
    {
        BootstrapNode node = _world.Start(1, expect: 1);
        node.Disk.Fault = (_, _, _) => new IOException("injected");
        _world.Introduce(node);
        Assert.Contains("injected", await node.Refused.Task.WaitAsync(Eventually.Timeout), StringComparison.Ordinal);
        node.Disk.Fault = null;
    }

    [Fact]
    public async Task Nodes_report_different_expected_numbers()
    {
        BootstrapNode first = _world.Start(1, expect: 2);
        BootstrapNode second = _world.Start(2, expect: 3);
        _world.Introduce(first, second);
        await SaysAsync(first, "node 2 was told to wait for 3");
        Assert.False(first.Storage.Identity.IsFormed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task Lost_messages_never_lead_to_two_clusters(int seed)
    {
        await using BootstrapWorld world = new(seed) { Loss = 0.5, SilenceTimeout = Eventually.Timeout };
        Random random = new(seed);
        List<BootstrapNode> nodes = [world.Start(10)];
        while (nodes.Count < 6)
        {
            // Each node joins through the first one. The others learn of it later, in any order.
            BootstrapNode next = world.Start(nodes.Count + 1);
            nodes.Add(next);
            world.Introduce(nodes[0], next);
            foreach (BootstrapNode node in nodes.Where(_ => random.Next(2) == 0)) world.Introduce(node, next);
        }

        world.Introduce([.. nodes]);
        await BootstrapWorld.FormedAsync([.. nodes]);
        Assert.True(nodes.Select(node => node.ClusterId).Distinct().Count() == 1, $"seed {seed}");
        Assert.True(nodes.All(node => node.Founders.SequenceEqual(nodes[0].Founders)), $"seed {seed}");
    }

    private static Task SaysAsync(BootstrapNode node, string words) =>
        Eventually.TrueAsync(() => node.Progress.Any(line => line.Contains(words, StringComparison.Ordinal)));

    private async Task<BootstrapNode[]> ThreeAsync()
    {
        BootstrapNode[] nodes = [_world.Start(1), _world.Start(2), _world.Start(3)];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        return nodes;
    }
}
