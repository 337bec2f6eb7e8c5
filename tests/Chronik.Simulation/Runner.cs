using System.Globalization;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>The result of a run.</summary>
/// <param name="Failure">The bug that it found, or null.</param>
/// <param name="Events">Number of events.</param>
/// <param name="Acknowledged">Number of acknowledged records.</param>
/// <param name="VirtualSeconds">The virtual time.</param>
/// <param name="Fingerprint">A hash of all events.</param>
internal sealed record Outcome(SimulationFailure? Failure, long Events, long Acknowledged, double VirtualSeconds, ulong Fingerprint)
{
    /// <summary>The features that had an effect.</summary>
    public HashSet<Feature> Used { get; init; } = [];

    public string Describe(ulong seed) => string.Create(
        CultureInfo.InvariantCulture,
        $"seed {seed}: {(Failure is null ? "passed" : "FAILED: " + Failure.Message)}; {Events} events, {Acknowledged} records "
        + $"acknowledged, {VirtualSeconds:F1} virtual seconds, fingerprint {Fingerprint:x16}; {string.Join(' ', Used.Order())}"
        + $"{(Failure?.InnerException is { } inner ? "\n" + inner : "")}");
}

internal static class Runner
{
    private const int Clusters = 3; // With an object store: each cluster loses all disks, and the next one replaces it.

    public static Outcome Run(Parameters parameters, Plant? plant = null, TextWriter? trace = null)
    {
        Simulation simulation = new(parameters, plant, trace);
        Outcome outcome = Run(simulation);
        for (int i = 1; i < Clusters && parameters.Store is not null && outcome.Failure is null; i++)
        {
            Outcome next;
            try
            {
                if ((simulation.Successor ?? LostCluster.Of(simulation)) is not { } lost) break;
                simulation = new Simulation(parameters with { Seed = parameters.Seed + ((ulong)i << 48) }, plant, trace, lost);
                next = Run(simulation);
            }
            catch (SimulationFailure failure)
            {
                next = new Outcome(failure, 0, 0, 0, 0);
            }

            outcome = new Outcome(
                next.Failure, outcome.Events + next.Events, outcome.Acknowledged + next.Acknowledged,
                outcome.VirtualSeconds + next.VirtualSeconds, outcome.Fingerprint ^ next.Fingerprint)
            {
                Used = [.. outcome.Used, .. next.Used],
            };
        }

        return outcome;
    }

    private static Outcome Run(Simulation simulation)
    {
        SimulationFailure? failure = null;
        long lent = simulation.Buffers.LentBytes;
        try
        {
            simulation.Run();
        }
        catch (Exception found)
        {
            failure = found as SimulationFailure ?? new SimulationFailure($"{found.GetType().Name}: {found.Message}", found);
            if (simulation.Trace.IsOn) simulation.Trace.Line(simulation.Now, failure.Message);
        }
        finally
        {
            simulation.Close();
        }

        if (failure is null && simulation.Buffers.LentBytes != lent)
            failure = new SimulationFailure($"{simulation.Buffers.LentBytes - lent} bytes of buffers were never given back");

        return new Outcome(failure, simulation.Events, simulation.Acknowledged, simulation.Now / 1e6, simulation.Trace.Fingerprint)
        {
            Used = simulation.Used,
        };
    }
}
