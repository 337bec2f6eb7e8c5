namespace Chronik.Replication;

/// <summary>Estimates how many bytes are travelling on a slow link, without those that wait in a queue.</summary>
/// <remarks>
/// The quickest acknowledgement so far shows the distance. A slower one spent the rest of its time in a queue, so only a part of its bytes
/// was travelling (as in TCP Vegas).
/// </remarks>
internal sealed class InFlightEstimator(TimeProvider time)
{
    /// <summary>A shorter round trip measures the other node's work, not the distance. Such a link counts as holding no bytes.</summary>
    private static readonly TimeSpan LocalRoundTrip = TimeSpan.FromMilliseconds(10);

    private TimeSpan _minRoundTrip = TimeSpan.MaxValue;

    /// <summary>As of the last acknowledgement.</summary>
    public long Bytes { get; private set; }

    /// <param name="inFlight">Bytes that were under way when it was sent, its own included.</param>
    public void Acknowledged(long sentAt, long inFlight)
    {
        TimeSpan took = time.GetElapsedTime(sentAt);
        if (took < _minRoundTrip) _minRoundTrip = took;
        Bytes = _minRoundTrip < LocalRoundTrip ? 0 : (long)(inFlight * (_minRoundTrip / took));
    }
}
