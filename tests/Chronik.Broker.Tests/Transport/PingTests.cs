using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>The pings between the hubs of idle nodes: they give leases, and show which nodes are lost.</summary>
public sealed class PingTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(12)]
    public void An_idle_node_sends_each_peer_one_frame_per_round(int nodes)
    {
        using HubCluster cluster = new(nodes);
        Assert.All(cluster.FramesPerRound(seconds: 2), frames => Assert.Equal(nodes - 1, frames));
        cluster.RunWithLeases(1_000);
        Assert.Empty(cluster.Losses);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    public void A_node_that_is_cut_off_is_lost_after_a_second_and_the_others_keep_their_leases(int afterMs)
    {
        const int Victim = 3;
        using HubCluster cluster = new(7);
        cluster.Run(afterMs);
        cluster.IsCut = (from, to) => from == Victim || to == Victim;
        cluster.RunWithLeases(1_101, (from, to) => !cluster.IsCut(from, to));
        Assert.Equal(cluster.Pairs.Where(pair => cluster.IsCut(pair.From, pair.To)), cluster.Losses.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_broken_link_between_idle_nodes_is_noticed_on_both_sides_after_a_second(bool isOneWay)
    {
        using HubCluster cluster = new(7);
        cluster.IsCut = (from, to) => (from == 1 && to == 2) || (!isOneWay && from == 2 && to == 1);
        cluster.RunWithLeases(1_202, (from, to) => (from, to) is not ((1, 2) or (2, 1)));
        Assert.Equal([(1, 2), (2, 1)], cluster.Losses.Order());
    }

    [Fact]
    public void Leases_last_between_data_centres()
    {
        using HubCluster cluster = new(6, delayMs: (from, to) => from / 3 == to / 3 ? 1 : 70);
        cluster.RunWithLeases(3_000);
        Assert.Empty(cluster.Losses);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(37)]
    [InlineData(1_437)]
    public void Wall_clocks_that_differ_cost_no_lease(int stepMs)
    {
        using HubCluster cluster = new(8, skewMs: node => node * stepMs, delayMs: (_, _) => 8);
        cluster.RunWithLeases(3_000);
        Assert.Empty(cluster.Losses);
    }
}
