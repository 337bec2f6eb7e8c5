using Chronik.Broker.Controller;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ControllerWatchTests
{
    private static readonly NodeId[] Voters = [new(1), new(2), new(3)];
    private readonly FakeTimeProvider _time = new();
    private readonly ControllerWatch _watch;

    public ControllerWatchTests() => _watch = new ControllerWatch(_time, TimeSpan.FromSeconds(3));

    [Fact]
    public void A_short_election_is_not_reported()
    {
        Assert.False(Look(false));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(Look(false));
        Assert.False(Look(true));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(Look(false));
        Assert.Null(_watch.Problem);
    }

    [Fact]
    public void A_missing_controller_is_reported_once()
    {
        Assert.False(Look(false));
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.True(Look(false));
        Assert.Equal(
            "No controller is known: nothing can be created or changed. It is elected by a majority of the nodes 1, 2, 3; this node cannot "
            + "reach 2, 3.", _watch.Problem);
        Assert.False(Look(false));
        Assert.True(Look(true));
        Assert.Null(_watch.Problem);
    }

    private bool Look(bool hasController) => _watch.Look(hasController, Voters, node => node.Value == 1);
}
