using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Nodes that die before the cluster is created, and may return.</summary>
public sealed class FoundersTests : IAsyncLifetime
{
    private static readonly int[] Seeds = [7002, 7001, 7003]; // Node 1 dies in these tests, and the first seed node must not.
    private readonly BootstrapWorld _world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task A_node_that_died_before_the_proposal_is_replaced()
    {
        BootstrapNode first = _world.Start(1, seeds: Seeds);
        BootstrapNode second = _world.Start(2, seeds: Seeds);
        _world.Introduce(first, second);
        await SaysAsync(second, "met 1 at");
        await _world.StopAsync(first);
        BootstrapNode third = _world.Start(3, seeds: Seeds);
        BootstrapNode fourth = _world.Start(4, seeds: Seeds);
        foreach (BootstrapNode later in (BootstrapNode[])[third, fourth]) later.Bootstrap.Tell(new MemberSeen(first.Address));
        _world.Introduce(second, third, fourth);
        await BootstrapWorld.FormedAsync(second, third, fourth);
        Assert.Single(new[] { second, third, fourth }.Select(node => node.ClusterId).Distinct());
        Assert.Equal([2, 3, 4], second.Founders);

        // It returns and joins the existing cluster, without being a voter.
        BootstrapNode again = _world.Start(1, disk: first.Disk.Crash(), seeds: Seeds);
        await BootstrapWorld.FormedAsync(again);
        Assert.Equal(second.ClusterId, again.ClusterId);
    }

    [Fact]
    public async Task New_nodes_wait_for_the_first_seed_node_and_join_its_cluster()
    {
        BootstrapNode old = _world.Start(1, expect: 1);
        _world.Introduce(old);
        await BootstrapWorld.FormedAsync(old);
        await _world.StopAsync(old);

        BootstrapNode[] nodes = [.. Enumerable.Range(2, 3).Select(id => _world.Start(id, seeds: [7001, 7002, 7003]))];
        await SaysAsync(nodes[0], "waiting for the first seed node, which may belong to a cluster already");
        Assert.DoesNotContain(nodes, node => node.Storage.Identity.IsFormed);

        BootstrapNode again = _world.Start(1, disk: old.Disk.Crash(), seeds: [7001, 7002, 7003]);
        await BootstrapWorld.FormedAsync(nodes);
        Assert.All(nodes, node => Assert.Equal(again.ClusterId, node.ClusterId));
        Assert.Equal([1], nodes[0].Founders);
    }

    [Fact]
    public async Task Nodes_name_the_way_to_a_cluster_without_a_lost_first_seed_node()
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(2, 3).Select(id => _world.Start(id, seeds: [7001, 7002, 7003]))];
        foreach (BootstrapNode node in nodes) await SaysAsync(node, "restart all nodes without it in their seed nodes");
        foreach (BootstrapNode node in nodes) await _world.StopAsync(node);

        await BootstrapWorld.FormedAsync([.. nodes.Select((node, i) => _world.Start(i + 2, disk: node.Disk.Crash(), seeds: [7002, 7003]))]);
    }

    [Fact]
    public async Task Nodes_find_each_other_without_one_of_the_seed_nodes()
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(2, 3).Select(id => _world.Start(id, seeds: Seeds))];
        await BootstrapWorld.FormedAsync(nodes); // Akka.Cluster introduces no nodes here.
        Assert.Single(nodes.Select(node => node.ClusterId).Distinct());
        Assert.Equal([2, 3, 4], nodes[0].Founders);
    }

    [Fact]
    public async Task The_death_of_a_node_is_noticed_before_the_others_are_members()
    {
        BootstrapNode first = _world.Start(1, seeds: Seeds);
        BootstrapNode second = _world.Start(2, seeds: Seeds);
        await SaysAsync(second, "met 1 at");
        await _world.StopAsync(first, isNoticed: false);
        BootstrapNode third = _world.Start(3, seeds: Seeds);
        BootstrapNode fourth = _world.Start(4, seeds: Seeds);
        await BootstrapWorld.FormedAsync(second, third, fourth);
        Assert.Equal([2, 3, 4], third.Founders);
    }

    [Fact]
    public async Task The_proposal_of_a_dead_node_never_becomes_a_cluster()
    {
        BootstrapNode first = _world.Start(1);
        await _world.StopAsync(first);
        NodeInfo dead = Stranger(1) with { Directory = first.Storage.Identity.DirectoryId };
        BootstrapNode second = _world.Start(2);
        BootstrapNode third = _world.Start(3);
        MetadataVoter[] founders = [Voter(dead), Voter(second), Voter(third)];
        foreach (BootstrapNode node in (BootstrapNode[])[second, third])
            Assert.IsType<Accepted>(await ProposeAsync(node, new Propose(dead, "former", founders) { Round = 1 }));
        foreach (BootstrapNode node in (BootstrapNode[])[second, third]) Lose(node, dead);
        BootstrapNode fourth = _world.Start(4);
        _world.Introduce(second, third, fourth);
        await BootstrapWorld.FormedAsync(second, third, fourth);
        Assert.Equal([2, 3, 4], fourth.Founders);

        // It had written the cluster that all had accepted, and restarts alone with it. So it reports that, and exits.
        MemoryDisk disk = first.Disk.Crash();
        using (BootstrapNode writing = new(disk, new NodeId(1), first.Address, alone: false))
            writing.Storage.Owner.Form("former", founders, FeatureLevel.Oldest);
        BootstrapNode again = _world.Start(1, disk: disk.Crash(), seeds: [7002, 7003, 7004]);
        Assert.Contains("belongs to cluster former", await again.Refused.Task.WaitAsync(Eventually.Timeout), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_waits_for_a_cluster_that_may_exist()
    {
        BootstrapNode second = _world.Start(2);
        NodeInfo first = Stranger(1);
        NodeInfo third = Stranger(3);
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        Assert.IsType<Accepted>(await ProposeAsync(second, new Propose(first, "former", founders) { Round = 1 }));
        Lose(second, first);
        BootstrapNode fourth = _world.Start(4);
        BootstrapNode fifth = _world.Start(5);
        _world.Introduce(second, fourth, fifth);
        await SaysAsync(second, "waiting for more of 1, 2, 3, which may have formed a cluster");
        Assert.False(second.Storage.Identity.IsFormed);

        // The cluster exists: a node that meets one of its members joins it.
        NodeInfo formed = third with { ClusterId = "former", MetadataVoters = founders };
        second.Bootstrap.Tell(new Hello(formed));
        await BootstrapWorld.FormedAsync(second, fourth, fifth);
        Assert.Equal("former", fifth.ClusterId);
    }

    [Fact]
    public async Task A_promise_survives_a_restart()
    {
        BootstrapNode second = _world.Start(2);
        NodeInfo first = Stranger(1);
        NodeInfo other = Stranger(5);
        MetadataVoter[] founders = [Voter(first), Voter(Stranger(3)), Voter(second)];
        Assert.IsType<Accepted>(await ProposeAsync(second, new Propose(first, "former", founders) { Round = 3 }));
        await _world.StopAsync(second);
        BootstrapNode again = _world.Start(2, disk: second.Disk.Crash());
        Propose later = new(other, "later", [Voter(other), Voter(Stranger(6)), Voter(again)]) { Round = 4 };
        Withdrawn no = Assert.IsType<Withdrawn>(await ProposeAsync(again, later));
        Assert.Equal((again.Storage.Identity.DirectoryId, 4L), (no.Directory, no.Round));

        // Only its proposer can withdraw it.
        again.Bootstrap.Tell(new Withdrawn($"{BootstrapWorld.AddressOf(7001)}", "former") { Directory = Guid.NewGuid() });
        Assert.IsType<Withdrawn>(await ProposeAsync(again, later));
        again.Bootstrap.Tell(new Withdrawn($"{BootstrapWorld.AddressOf(7001)}", "former") { Directory = first.Directory });
        Assert.IsType<Accepted>(await ProposeAsync(again, later));
    }

    [Fact]
    public async Task A_voter_with_a_later_promise_does_not_join_an_earlier_cluster()
    {
        BootstrapNode second = _world.Start(2);
        NodeInfo first = Stranger(1);
        NodeInfo third = Stranger(3);
        NodeInfo fourth = Stranger(4);
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        await AgreesToBothAsync(second, first, founders, third, [Voter(second), Voter(third), Voter(fourth)]);

        NodeInfo formed = first with { ClusterId = "former", MetadataVoters = founders };
        second.Bootstrap.Tell(new Formed("former", founders));
        Assert.IsType<Welcome>(await second.Bootstrap.Ask<IRpcMessage>(new Hello(formed), Eventually.Timeout));
        Assert.False(second.Storage.Identity.IsFormed);
        second.Bootstrap.Tell(new Withdrawn(third.Address, "latter") { Directory = third.Directory });
        second.Bootstrap.Tell(new Hello(formed));
        await BootstrapWorld.FormedAsync(second);
        Assert.Equal("former", second.ClusterId);
    }

    [Fact]
    public async Task A_later_proposal_without_a_majority_does_not_prevent_joining_an_earlier_cluster()
    {
        _world.SilenceTimeout = Eventually.Timeout;
        BootstrapNode third = _world.Start(3);
        (NodeInfo first, NodeInfo second, NodeInfo fourth) = (Stranger(1), Stranger(2), Stranger(4));
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        await AgreesToBothAsync(third, first, founders, second, [Voter(second), Voter(third), Voter(fourth)]);
        Lose(third, second); // For good: the second proposal is never withdrawn.

        // The first node had written that cluster, which may still get a leader: only two of its voters are elsewhere.
        third.Bootstrap.Tell(new Hello(first with { ClusterId = "former", MetadataVoters = founders }));
        await SaysAsync(third, "waiting for more of 2, 3, 4, which may have formed a cluster, before cluster former is joined");
        Assert.False(third.Storage.Identity.IsFormed);
        third.Bootstrap.Tell(new Hello(fourth with { ClusterId = "former", MetadataVoters = founders }));
        await BootstrapWorld.FormedAsync(third);
        Assert.Equal("former", third.ClusterId);
    }

    [Fact]
    public async Task A_non_voter_may_join_despite_a_later_promise()
    {
        BootstrapNode fourth = _world.Start(4);
        (NodeInfo first, NodeInfo second, NodeInfo third) = (Stranger(1), Stranger(2), Stranger(3));
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        await AgreesToBothAsync(fourth, first, founders, second, [Voter(second), Voter(third), Voter(fourth)]);
        Lose(fourth, second);
        fourth.Bootstrap.Tell(new Hello(first with { ClusterId = "former", MetadataVoters = founders }));
        await BootstrapWorld.FormedAsync(fourth);
        Assert.Equal("former", fourth.ClusterId);
    }

    [Fact]
    public async Task A_participant_joins_no_other_cluster_while_the_proposer_is_present()
    {
        _world.SilenceTimeout = Eventually.Timeout;
        BootstrapNode second = _world.Start(2);
        (NodeInfo first, NodeInfo third, NodeInfo fifth) = (Stranger(1), Stranger(3), Stranger(5));
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        Assert.IsType<Accepted>(await ProposeAsync(second, new Propose(first, "own", founders) { Round = 1 }));
        NodeInfo formed = fifth with { ClusterId = "other", MetadataVoters = [Voter(fifth)] };
        Assert.IsType<Welcome>(await second.Bootstrap.Ask<IRpcMessage>(new Hello(formed), Eventually.Timeout));
        Assert.False(second.Storage.Identity.IsFormed);
        second.Bootstrap.Tell(new Withdrawn(first.Address, "own") { Directory = first.Directory });
        second.Bootstrap.Tell(new Hello(formed));
        await BootstrapWorld.FormedAsync(second);
        Assert.Equal("other", second.ClusterId);
    }

    [Fact]
    public async Task A_proposer_that_joined_another_cluster_withdraws_its_proposal()
    {
        BootstrapNode second = _world.Start(2);
        second.Bootstrap.Tell(new Hello(Stranger(1) with { ClusterId = "former", MetadataVoters = [Voter(Stranger(1))] }));
        await BootstrapWorld.FormedAsync(second);
        Withdrawn off = Assert.IsType<Withdrawn>(
            await second.Bootstrap.Ask<IRpcMessage>(new Accepted(Stranger(3).Address, "latter"), Eventually.Timeout));
        Assert.Equal(("latter", second.Storage.Identity.DirectoryId), (off.ClusterId, off.Directory));
    }

    [Fact]
    public async Task Earlier_voters_may_take_part_without_a_vote_in_the_new_cluster()
    {
        BootstrapNode fourth = _world.Start(4);
        BootstrapNode fifth = _world.Start(5);
        NodeInfo dead = Stranger(3);
        Propose former = new(dead, "former", [Voter(dead), Voter(fourth), Voter(fifth)]) { Round = 1 };
        foreach (BootstrapNode node in (BootstrapNode[])[fourth, fifth])
        {
            Assert.IsType<Accepted>(await ProposeAsync(node, former));
            Lose(node, dead);
        }

        BootstrapNode first = _world.Start(1);
        BootstrapNode second = _world.Start(2);
        _world.Introduce(first, second, fourth, fifth);
        await BootstrapWorld.FormedAsync(first, second, fourth, fifth);
        Assert.Single(new[] { first, second, fourth, fifth }.Select(node => node.ClusterId).Distinct());
        Assert.DoesNotContain(3, fifth.Founders);
    }

    [Fact]
    public async Task A_node_refuses_a_proposal_that_names_its_former_folder()
    {
        BootstrapNode third = _world.Start(3);
        (NodeInfo first, NodeInfo second) = (Stranger(1), Stranger(2));
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(Stranger(3))];
        Assert.IsType<Withdrawn>(await ProposeAsync(third, new Propose(first, "one", founders) { Round = 1 }));

        // The node also refuses when it would be no voter, and other nodes do not need it.
        Propose besides = new(first, "two", [Voter(first), Voter(second)]) { Round = 2, Participants = founders };
        Assert.IsType<Withdrawn>(await ProposeAsync(third, besides));
        besides = besides with { ClusterId = "three", Participants = [.. founders, Voter(third)] };
        Assert.IsType<Accepted>(await ProposeAsync(third, besides));
        Assert.Equal("three", Assert.Single(third.Storage.Identity.Promises).ClusterId);
    }

    [Fact]
    public async Task The_first_of_two_proposals_in_one_round_stays_accepted()
    {
        BootstrapNode second = _world.Start(2);
        NodeInfo first = Stranger(1);
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(Stranger(3))];
        Assert.IsType<Accepted>(await ProposeAsync(second, new Propose(first, "one", founders) { Round = 5 }));
        Assert.IsType<Withdrawn>(await ProposeAsync(second, new Propose(first, "another", founders) { Round = 5 }));
        Assert.Equal("one", Assert.Single(second.Storage.Identity.Promises).ClusterId);
    }

    [Fact]
    public async Task A_late_proposal_is_refused_with_the_current_round()
    {
        BootstrapNode second = _world.Start(2);
        NodeInfo first = Stranger(1);
        NodeInfo third = Stranger(3);
        MetadataVoter[] founders = [Voter(first), Voter(second), Voter(third)];
        Assert.IsType<Accepted>(await ProposeAsync(second, new Propose(first, "latter", founders) { Round = 7 }));
        Lose(second, first);
        Withdrawn no = Assert.IsType<Withdrawn>(await ProposeAsync(second, new Propose(third, "former", founders) { Round = 6 }));
        Assert.Equal(7, no.Round);
    }

    private static NodeInfo Stranger(int id) => new(
        new NodeId(id), Guid.NewGuid(), Guid.NewGuid(), $"{BootstrapWorld.AddressOf(7000 + id)}", ProtocolVersions.Current, 3, 0, "", []);

    private static MetadataVoter Voter(NodeInfo facts) => new(facts.Id, facts.Directory);

    private static MetadataVoter Voter(BootstrapNode node) => new(node.Storage.Identity.NodeId, node.Storage.Identity.DirectoryId);

    private static Task<IRpcMessage> ProposeAsync(BootstrapNode node, Propose proposal) =>
        node.Bootstrap.Ask<IRpcMessage>(proposal, Eventually.Timeout);

    /// <summary>A node accepts a proposal, loses its proposer, and accepts a later one.</summary>
    private static async Task AgreesToBothAsync(
        BootstrapNode node, NodeInfo former, MetadataVoter[] formerVoters, NodeInfo latter, MetadataVoter[] latterVoters)
    {
        MetadataVoter[] participants = [.. formerVoters.Union([Voter(node)])];
        Propose first = new(former, "former", formerVoters) { Round = 1, Participants = participants };
        Assert.IsType<Accepted>(await ProposeAsync(node, first));
        Lose(node, former);
        Assert.IsType<Accepted>(await ProposeAsync(node, new Propose(latter, "latter", latterVoters) { Round = 2 }));
    }

    /// <summary>Tells a node that another one is unreachable.</summary>
    private static void Lose(BootstrapNode node, NodeInfo lost) => node.Bootstrap.Tell(new MemberUnreachable(Address.Parse(lost.Address)));

    private static Task SaysAsync(BootstrapNode node, string words) =>
        Eventually.TrueAsync(() => node.Progress.Any(line => line.Contains(words, StringComparison.Ordinal)));
}
