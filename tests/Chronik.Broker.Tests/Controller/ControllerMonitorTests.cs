using Chronik.Broker.Controller;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ControllerMonitorTests
{
    private static readonly NodeId[] Voters = [new(1), new(2), new(3)];
    private readonly FakeTimeProvider _time = new();
    private readonly ControllerMonitor _watch;

    public ControllerMonitorTests() => _watch = new ControllerMonitor(_time, TimeSpan.FromSeconds(3));

    [Fact]
    public void A_short_election_is_not_reported()
    {
        Assert.False(Check(false));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(Check(false));
        Assert.False(Check(true));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(Check(false));
        Assert.Null(_watch.Problem);
    }

    [Fact]
    public void A_missing_controller_is_reported_once()
    {
        Assert.False(Check(false));
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.True(Check(false));
        Assert.Equal(
            "No controller is known: nothing can be created or changed. It is elected by a majority of the nodes 1, 2, 3; this node cannot "
            + "reach 2, 3.", _watch.Problem);
        Assert.False(Check(false));
        Assert.True(Check(true));
        Assert.Null(_watch.Problem);
    }

    private bool Check(bool hasController) => _watch.UpdateProblem(hasController, Voters, node => node.Value == 1);
}
