using System.Text.Json.Serialization;

namespace Chronik.WebConsole;

/// <summary>
/// Values at equal intervals. The last value of each list belongs to <see cref="End"/>; null means that the value is unknown. Rates are per
/// second, times in milliseconds.
/// </summary>
internal sealed record SampleSeries
{
    /// <summary>The number of lists.</summary>
    public const int Rings = 10;

    /// <summary>
    /// The first list with times. For the whole cluster, rates are added up, but of times only the slowest node's counts.
    /// </summary>
    public const int FirstTime = 6;

    /// <summary>The index of <see cref="ProduceHigh"/>.</summary>
    public const int ProduceTime = 8;

    /// <summary>When the last value was taken, in seconds since 1970; 0 if there is none.</summary>
    public required long End { get; init; }

    /// <summary>Seconds between two values.</summary>
    public required int Step { get; init; }

    /// <summary>Bytes received from clients.</summary>
    public required double?[] BytesIn { get; init; }

    /// <summary>Bytes sent to clients.</summary>
    public required double?[] BytesOut { get; init; }

    /// <summary>Committed records.</summary>
    public required double?[] Records { get; init; }

    /// <summary>Answered requests.</summary>
    public required double?[] Requests { get; init; }

    /// <summary>Errors of single partitions in responses.</summary>
    public required double?[] Errors { get; init; }

    /// <summary>Elections that the node's replicas started in each interval. This is a number, not a rate.</summary>
    public required double?[] Elections { get; init; }

    /// <summary>The median time of commits.</summary>
    public required double?[] CommitMedian { get; init; }

    /// <summary>The 99th percentile of commit times.</summary>
    public required double?[] CommitHigh { get; init; }

    /// <summary>The 99th percentile of the times of Produce requests.</summary>
    public required double?[] ProduceHigh { get; init; }

    /// <summary>The 99th percentile of the times to sync the write-ahead log.</summary>
    public required double?[] SyncHigh { get; init; }

    /// <summary>All lists, in the order that <see cref="Of"/> expects.</summary>
    [JsonIgnore]
    public double?[][] All =>
        [BytesIn, BytesOut, Records, Requests, Errors, Elections, CommitMedian, CommitHigh, ProduceHigh, SyncHigh];

    public static SampleSeries Of(long end, int step, double?[][] rings) => new()
    {
        End = end,
        Step = step,
        BytesIn = rings[0],
        BytesOut = rings[1],
        Records = rings[2],
        Requests = rings[3],
        Errors = rings[4],
        Elections = rings[5],
        CommitMedian = rings[6],
        CommitHigh = rings[7],
        ProduceHigh = rings[8],
        SyncHigh = rings[9],
    };

    public SampleSeries Newest(int count) => Of(End, Step, [.. All.Select(ring => ring[^Math.Min(count, ring.Length)..])]);
}
