using System.Diagnostics;

namespace Chronik.Client;

/// <summary>A moment on the monotonic clock of <see cref="Stopwatch"/>. The default value is a moment in the past.</summary>
internal readonly record struct Deadline(long Timestamp)
{
    public static readonly Deadline Never = new(long.MaxValue / 2); // Halved, so that the sum in the method In cannot overflow.

    public bool HasPassed => Stopwatch.GetTimestamp() >= Timestamp;

    /// <summary>Zero once the moment has passed.</summary>
    public TimeSpan Left => Stopwatch.GetElapsedTime(Math.Min(Stopwatch.GetTimestamp(), Timestamp), Timestamp);

    public static Deadline In(TimeSpan time) =>
        new(Stopwatch.GetTimestamp() + (long)Math.Min(time.TotalSeconds * Stopwatch.Frequency, Never.Timestamp));

    public static Deadline Earlier(Deadline one, Deadline other) => one.Timestamp < other.Timestamp ? one : other;
}
