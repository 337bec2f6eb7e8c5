using Chronik.Broker.Bootstrap;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class GossipTests
{
    /// <summary>After an update of Akka, only slow joins would show that the names have changed.</summary>
    [Fact]
    public void Akka_has_the_ticks_that_make_it_gossip() =>
        Assert.Equal(["GossipTick", "LeaderActionsTick"], GossipActor.Ticks.Select(tick => tick.GetType().Name));
}
