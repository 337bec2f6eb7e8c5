namespace Chronik.Simulation.World;

/// <summary>The time of day on each node. It drifts a little, and steps when it is set. Timers and leases do not use it.</summary>
internal sealed class WallClocks(Simulation sim)
{
    public static readonly DateTimeOffset FirstDay = DateTimeOffset.UnixEpoch.AddYears(50);

    private const long DriftMax = 2_000_000;

    private readonly long[] _errors = new long[sim.Parameters.Nodes];
    private readonly DateTimeOffset _start = FirstDay.AddHours(2 * (sim.Former?.Number ?? 0));
    private long _latestMs;

    public long TrueMs => _start.AddMicroseconds(sim.Now).ToUnixTimeMilliseconds();

    /// <summary>The latest time that any clock has shown.</summary>
    public long LatestMs => Math.Max(_latestMs, sim.Nodes.Max(Of).ToUnixTimeMilliseconds());

    public DateTimeOffset Of(Node node) =>
        _start.AddMicroseconds(sim.Now + Math.Clamp(node.Now - sim.Now, -DriftMax, DriftMax) + _errors[node.Id]);

    public void Set(Node node, long errorMicros)
    {
        if (sim.Trace.IsOn && errorMicros != _errors[node.Id]) node.Log($"the clock is wrong by {errorMicros / 1_000} ms");
        _latestMs = LatestMs;
        _errors[node.Id] = errorMicros;
    }
}
