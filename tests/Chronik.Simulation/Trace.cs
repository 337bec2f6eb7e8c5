using System.Globalization;

namespace Chronik.Simulation;

/// <summary>
/// Prints the events, one line for each state change, in fixed columns. Also computes a hash of them, which is equal for two runs of a
/// seed.
/// </summary>
internal sealed class Trace(TextWriter? output)
{
    private const ulong Prime = 0x100000001B3;

    /// <summary>False when no lines are printed, to save the time for their text.</summary>
    public bool IsOn => output is not null;

    /// <summary>A hash of all events so far.</summary>
    public ulong Fingerprint { get; private set; } = 0xCBF29CE484222325;

    public void Note(long a, long b)
    {
        ulong mixed = (Fingerprint ^ (ulong)a) * Prime;
        Fingerprint = (mixed ^ (mixed >> 29) ^ (ulong)b) * Prime;
    }

    public static string Header => "      time  node                   group  role  term   last commit applied  what";

    public void Line(long now, string node, string group, string state, string what) =>
        output?.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{now / 1e6,10:F6}  {node,4} {group,23}  {state,-32}  {what}"));

    public void Line(long now, string what) => Line(now, "-", "-", "", what);
}

/// <summary>A rule is broken, or the cluster makes no progress.</summary>
internal sealed class SimulationFailure(string message, Exception? inner = null) : Exception(message, inner);
