namespace Chronik.Broker.Liveness;

/// <summary>
/// How long a peer may be silent before it counts as lost. A pause of the peer raises the limit for a while. Thread-safe. Times are
/// timestamps of this node's clock.
/// </summary>
/// <remarks>
/// An overloaded node pauses again and again, mostly to collect garbage. Each false alarm wakes thousands of groups, which makes the next
/// pause longer. With a fixed limit, such a cluster never settles.
/// </remarks>
/// <param name="least">The limit for a peer that has not paused lately.</param>
/// <param name="most">The highest limit.</param>
internal sealed class SilenceLimit(long least, long most)
{
    private long _raisedUntil;

    /// <summary>The limit at a time. A raised limit falls steadily, and is the least one again at <see cref="_raisedUntil"/>.</summary>
    public long At(long now) => least + Math.Max(0, (Volatile.Read(ref _raisedUntil) - now) / LivenessOptions.FadeFactor);

    /// <summary>Call when the peer is heard again. A silence above the highest limit was an outage, and says nothing about load.</summary>
    public void Paused(long pause, long now)
    {
        if (pause > most) return;
        long limit = Math.Min(LivenessOptions.PauseFactor * pause, most);
        if (limit > At(now)) Volatile.Write(ref _raisedUntil, now + ((limit - least) * LivenessOptions.FadeFactor));
    }
}
