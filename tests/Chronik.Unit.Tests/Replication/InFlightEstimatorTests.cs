using Microsoft.Extensions.Time.Testing;

namespace Chronik.Replication.Tests;

public sealed class InFlightEstimatorTests
{
    private const long MiB = 1 << 20;

    [Fact]
    public void Between_near_nodes_nothing_is_added_to_the_window()
    {
        FakeTimeProvider clock = new();
        InFlightEstimator near = new(clock);
        Acknowledge(near, clock, ms: 2, inFlight: MiB);
        Acknowledge(near, clock, ms: 400, inFlight: MiB); // The other node was busy.
        Assert.Equal(0, near.Bytes);
    }

    [Fact]
    public void Bytes_travelling_on_a_long_link_are_estimated_without_waiting_ones()
    {
        FakeTimeProvider clock = new();
        InFlightEstimator far = new(clock);
        Acknowledge(far, clock, ms: 100, inFlight: 256 << 10);
        Acknowledge(far, clock, ms: 100, inFlight: MiB);
        Assert.Equal(MiB, far.Bytes); // All bytes were travelling, so the window may grow.
        Acknowledge(far, clock, ms: 200, inFlight: 4 * MiB);
        Assert.Equal(2 * MiB, far.Bytes); // Half of the bytes were waiting.
    }

    private static void Acknowledge(InFlightEstimator way, FakeTimeProvider clock, int ms, long inFlight)
    {
        long sentAt = clock.GetTimestamp();
        clock.Advance(TimeSpan.FromMilliseconds(ms));
        way.Acknowledged(sentAt, inFlight);
    }
}
