namespace Chronik;

/// <summary>A pause that doubles with each failure in a row. A caller that wants jitter draws it from its own source.</summary>
internal static class ExponentialBackoff
{
    /// <param name="failures">1 or less gives <paramref name="first"/>.</param>
    public static TimeSpan After(int failures, TimeSpan first, TimeSpan longest) =>
        TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(first.Ticks, Math.Max(1, failures) - 1), longest.Ticks));
}
