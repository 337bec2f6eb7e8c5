using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Problems;

/// <summary>All nodes pause for a little longer than a lease, as in a long garbage collection.</summary>
[Trait("Tier", "2")]
public sealed class ShortPauseTests
{
    [Fact]
    public async Task The_controller_reports_no_outage_while_it_renews_its_leases()
    {
        JumpingClock clock = new();
        await using TestCluster cluster = new() { Clocks = _ => clock };
        for (int id = 1; id <= 3; id++) await cluster.BeginAsync(id, expect: 3, more: ("chronik.raft.election-timeout", "2 s"));
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        ChronikHost controller = await TestCluster.ControllerAsync(cluster.Hosts);

        // A node keeps its report for a while, so another one shows that all is well.
        using ApiClient other = new(cluster.Hosts.First(host => host != controller));
        await other.UntilAsync("cluster", report => report.Items("nodes").Length == 3 && report.Items("problems").Length == 0);
        using ApiClient api = new(controller);

        clock.Jump(TimeSpan.FromSeconds(1.6)); // A lease lasts 1.5 s.

        Assert.Empty((await api.GetAsync("cluster")).Items("problems"));
    }

    private sealed class JumpingClock : TimeProvider
    {
        private long _skipped;

        public void Jump(TimeSpan time) => Interlocked.Add(ref _skipped, (long)(time.TotalSeconds * TimestampFrequency));

        public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _skipped);
    }
}
