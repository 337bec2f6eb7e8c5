using System.Globalization;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>A position in a topic, as the user writes it.</summary>
internal readonly record struct Position
{
    /// <summary>All allowed forms, for help texts.</summary>
    public const string Forms =
        "start, end, an offset, -N (the last N of each partition), 15m, 2h or 3d (that long ago), or a time such as 2026-12-24T18:00, "
        + "which is local time unless a zone follows (Z, +01:00)";

    private static readonly DateTimeOffset EarliestLikelyTime = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset LatestLikelyTime = new(2100, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private enum Kind
    {
        Timestamp,
        Offset,
        Last,
    }

    public static Position Start { get; } = new() { Value = PartitionOffsets.Start };

    public static Position End { get; } = new() { Value = PartitionOffsets.End };

    /// <summary>The position as milliseconds since 1970; null if it is not a time.</summary>
    public long? Time => Form == Kind.Timestamp && Value >= 0 ? Value : null;

    private Kind Form { get; init; }

    /// <summary>
    /// Depending on <see cref="Form"/>: a timestamp, an offset, or a number of records before the end. As in ListOffsets, negative
    /// timestamps stand for the start and the end.
    /// </summary>
    private long Value { get; init; }

    /// <exception cref="ClientException">The text is not a position.</exception>
    public static Position Parse(string text, DateTimeOffset now)
    {
        switch (text)
        {
            case "start" or "beginning" or "earliest":
                return Start;
            case "end" or "latest":
                return End;
        }

        // Math.Max keeps long.MinValue from overflowing in Math.Abs.
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number))
            return new() { Form = number < 0 ? Kind.Last : Kind.Offset, Value = Math.Abs(Math.Max(number, -long.MaxValue)) };
        if (DurationOf(text) is { } ago) return At(now - ago);
        return LocalTime.TryParse(text, out DateTimeOffset time)
            ? At(time)
            : throw new ClientException($"{text} is not a position. Use {Forms}.") { IsMisuse = true };
    }

    /// <summary>Before the last records of each partition.</summary>
    public static Position Last(int count) => new() { Form = Kind.Last, Value = count };

    /// <summary>Reads a text such as 15m; null if it is no duration.</summary>
    public static TimeSpan? DurationOf(string text)
    {
        const int MaxDays = 36_500;
        if (text.Length < 2 || UnitOf(text[^1]) is not { } unit) return null;
        if (!double.TryParse(text[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double count)) return null;
        double days = count * unit.TotalDays;
        return days is >= 0 and < MaxDays ? count * unit : null;
    }

    /// <summary>Refuses an offset beyond the end of all partitions.</summary>
    /// <exception cref="ClientException">The offset is too large.</exception>
    public async Task RequireReachedAsync(KafkaCluster cluster, string topic, IReadOnlyCollection<int> partitions)
    {
        if (Form != Kind.Offset || partitions.Count == 0) return;
        long end = (await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.End)).Values.Max();
        if (Value <= end || await PartitionOffsets.HasReachedAsync(cluster, topic, partitions, Value)) return;
        throw new ClientException($"{topic} has no offset {Value}: it ends at {end}.{Hint(Value)}");

        // Users sometimes paste a timestamp, in seconds or milliseconds, where an offset is expected.
        static string Hint(long number)
        {
            foreach (long factor in (long[])[1, 1000])
            {
                if (number < EarliestLikelyTime.ToUnixTimeMilliseconds() / factor
                    || number > LatestLikelyTime.ToUnixTimeMilliseconds() / factor)
                    continue;
                return $" If it is a time, write {LocalTime.Format(number * factor, isForPeople: false)}";
            }

            return string.Empty;
        }
    }

    /// <summary>The offset of this position in each partition.</summary>
    public async Task<Dictionary<int, long>> ResolveAsync(KafkaCluster cluster, string topic, IReadOnlyCollection<int> partitions)
    {
        long value = Value;
        if (Form == Kind.Timestamp && value < 0) return await ListAsync(value);
        Dictionary<int, long> ends = await ListAsync(PartitionOffsets.End);
        if (Form == Kind.Timestamp)
        {
            Dictionary<int, long> found = await ListAsync(value); // -1 for a partition without a record from that time on.
            return found.ToDictionary(one => one.Key, one => one.Value < 0 ? ends[one.Key] : one.Value);
        }

        Dictionary<int, long> starts = await ListAsync(PartitionOffsets.Start);
        bool isLast = Form == Kind.Last;
        return ends.ToDictionary(one => one.Key, one => Math.Clamp(isLast ? one.Value - value : value, starts[one.Key], one.Value));

        Task<Dictionary<int, long>> ListAsync(long timestamp) => PartitionOffsets.ListAsync(cluster, topic, partitions, timestamp);
    }

    private static Position At(DateTimeOffset time) => new() { Value = Math.Max(0, time.ToUnixTimeMilliseconds()) };

    private static TimeSpan? UnitOf(char letter) => letter switch
    {
        's' => TimeSpan.FromSeconds(1),
        'm' => TimeSpan.FromMinutes(1),
        'h' => TimeSpan.FromHours(1),
        'd' => TimeSpan.FromDays(1),
        _ => null,
    };
}
