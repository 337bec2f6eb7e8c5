namespace Chronik.WebConsole;

/// <summary>
/// Remembers the groups that a long transaction has held until lately. Their offsets stand still until their next commit, and that is not
/// their members' fault. Immutable.
/// </summary>
/// <remarks>A group's topic counts as a whole, because only some of its partitions are judged, and not always the same ones.</remarks>
internal sealed class EndedHolds
{
    public static readonly EndedHolds None = new();

    /// <summary>The default of transaction.max.timeout.ms. A hold that was last seen earlier has most likely ended long ago.</summary>
    private const long MemoryMs = 15 * 60_000;

    private HashSet<(string Group, string Topic)> Held { get; init; } = [];

    private long HeldAtMs { get; init; }

    /// <summary>When each hold was first seen to have ended.</summary>
    private Dictionary<(string Group, string Topic), long> EndedAtMs { get; init; } = [];

    /// <param name="held">All that long transactions hold now.</param>
    public EndedHolds Next(HashSet<(string Group, string Topic)> held, long nowMs)
    {
        Dictionary<(string Group, string Topic), long> ended = new(EndedAtMs.Where(one => nowMs - one.Value < LagRules.StandstillMs));
        if (nowMs - HeldAtMs <= MemoryMs)
            foreach ((string, string) freed in Held.Except(held)) ended[freed] = nowMs;
        return new EndedHolds { Held = held, HeldAtMs = nowMs, EndedAtMs = ended };
    }

    /// <summary>The place as if the group had begun when its hold ended. The rate is unknown then, because it includes the wait.</summary>
    public LagPlace WithoutWait(string group, string topic, LagPlace place, long nowMs) =>
        EndedAtMs.TryGetValue((group, topic), out long endedAtMs)
            ? place with { StillMs = Math.Min(place.StillMs, Math.Max(0, nowMs - endedAtMs)), Rate = null }
            : place;
}
