using Chronik.Model;

namespace Chronik.Metadata.Tests;

/// <summary>The voters of the metadata's own log.</summary>
public sealed class VotersTests
{
    [Fact]
    public void A_leaving_voter_is_replaced_by_a_broker_without_a_vote()
    {
        World world = new(5);
        Remove(world, 0);
        Remove(world, 1);
        Assert.Equal(World.Nodes(3, 4, 2), Choose(world, 0, 1, 2));
    }

    [Fact]
    public void A_leaving_voter_loses_its_vote_even_without_a_replacement()
    {
        World world = new(3);
        Remove(world, 2);
        Assert.Equal(World.Nodes(0, 1), Choose(world, 0, 1, 2));
        world.Fence(2);
        World.Granted(world.Do(new UnregisterBroker(new NodeId(2))).Results.Single());
        Remove(world, 1);
        Assert.Equal(World.Nodes(0), Choose(world, 0, 1));
    }

    [Fact]
    public void The_last_voter_keeps_its_vote_until_another_broker_can_be_reached()
    {
        World world = new(2);
        Remove(world, 0);
        Assert.Equal(World.Nodes(0), MetadataVoters.Choose(world.Image, [new NodeId(0)], 1, _ => false));
        Assert.Equal(World.Nodes(1), Choose(world, 0));
    }

    private static void Remove(World world, int id) =>
        World.Granted(world.Do(new DrainBroker(new NodeId(id), IsDraining: true) { ThenRemove = true }).Results.Single());

    private static IEnumerable<NodeId> Choose(World world, params int[] voters) =>
        MetadataVoters.Choose(world.Image, [.. World.Nodes(voters)], voters.Length, _ => true);
}
