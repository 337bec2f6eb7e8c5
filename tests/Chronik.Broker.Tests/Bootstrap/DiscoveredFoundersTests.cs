using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Metadata;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Nodes without seed nodes. They know only the addresses from discovery, which may be incomplete or old.</summary>
public sealed class DiscoveredFoundersTests : IAsyncLifetime
{
    private readonly BootstrapWorld _world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task Discovered_nodes_create_a_cluster_and_later_ones_join_it()
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(0, 3).Select(id => _world.Start(id, discovers: true))];
        Tell(nodes[0], 1, 2);
        Tell(nodes[1], 0, 1, 2); // The third node gets no addresses, and the others still find it.
        await BootstrapWorld.FormedAsync(nodes);
        Assert.Single(nodes.Select(node => node.ClusterId).Distinct());
        BootstrapNode later = _world.Start(9, discovers: true);
        Tell(later, 2);
        await BootstrapWorld.FormedAsync(later);
        Assert.Equal(nodes[0].ClusterId, later.ClusterId);
    }

    [Fact]
    public async Task Of_two_separate_halves_only_one_creates_a_cluster()
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(1, 6).Select(id => _world.Start(id, discovers: true))];
        foreach (BootstrapNode node in nodes[..3]) Tell(node, 1, 2, 3);
        foreach (BootstrapNode node in nodes[3..]) Tell(node, 4, 5, 6);
        await BootstrapWorld.FormedAsync(nodes[..3]);
        await Eventually.TrueAsync(() => nodes[3].Progress.Any(
            line => line.Contains("waiting for 3 of the nodes with ids 0 to 3", StringComparison.Ordinal)));
        Assert.DoesNotContain(nodes[3..], node => node.Storage.Identity.IsFormed);

        Tell(nodes[4], 4, 5, 6, 1); // This node tells the others.
        await BootstrapWorld.FormedAsync(nodes);
        Assert.Single(nodes.Select(node => node.ClusterId).Distinct());
    }

    [Fact]
    public async Task Nodes_refuse_a_proposal_with_too_few_participants()
    {
        BootstrapNode fourth = _world.Start(4, discovers: true);
        NodeInfo fifth = new(
            new(5), Guid.NewGuid(), Guid.NewGuid(), $"{BootstrapWorld.AddressOf(7005)}", ProtocolVersions.Current, 3, 0, "", []);
        MetadataVoter[] founders =
            [new(new(4), fourth.Storage.Identity.DirectoryId), new(new(5), fifth.Directory), new(new(6), Guid.NewGuid())];
        Propose proposal = new(fifth, "small", founders) { Round = 1, Participants = founders };
        Assert.IsType<Withdrawn>(await fourth.Bootstrap.Ask<object>(proposal, Eventually.Timeout));
    }

    private static void Tell(BootstrapNode node, params int[] ids) =>
        node.Bootstrap.Tell(new ContactPoints([.. ids.Select(id => BootstrapWorld.AddressOf(7000 + id))]));
}
