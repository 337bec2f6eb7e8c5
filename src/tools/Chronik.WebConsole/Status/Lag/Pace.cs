namespace Chronik.WebConsole;

/// <summary>How fast a group advances through one partition. Times are milliseconds since 1970.</summary>
/// <param name="Offset">Where the group is.</param>
/// <param name="SinceMs">The group has been there at least since this time. Committing the same offset again does not change it.</param>
/// <param name="EarlierOffset">The rate is measured from here.</param>
/// <param name="EarlierMs">When the group reached that offset.</param>
internal readonly record struct Pace(long Offset, long SinceMs, long EarlierOffset, long EarlierMs)
{
    /// <summary>Records a second; null until the group has advanced.</summary>
    public double? Rate => Offset > EarlierOffset && SinceMs > EarlierMs ? (Offset - EarlierOffset) * 1000.0 / (SinceMs - EarlierMs) : null;

    public static Pace At(long offset, long timeMs) => new(offset, timeMs, offset, timeMs);

    /// <summary>The pace after the group was seen at an offset.</summary>
    public Pace WithSample(long offset, long timeMs)
    {
        if (offset == Offset) return this;
        if (offset < Offset) return At(offset, timeMs);
        bool isEarlierOld = timeMs - EarlierMs > LagRules.RateSpanMs;
        return isEarlierOld ? new Pace(offset, timeMs, Offset, SinceMs) : this with { Offset = offset, SinceMs = timeMs };
    }

    /// <summary>The pace without the history before a time at which the group's members changed.</summary>
    public Pace WithoutHistoryBefore(long timeMs) =>
        timeMs >= SinceMs ? At(Offset, timeMs) : this with { EarlierMs = Math.Max(EarlierMs, timeMs) };
}
