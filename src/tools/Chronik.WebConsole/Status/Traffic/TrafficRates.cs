using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>What a topic or a partition gets and sends each second, over the last 5 to 10 s. Copies to replicas do not count.</summary>
internal sealed record TrafficRates(double RecordsIn, double BytesIn, double BytesOut)
{
    public static readonly TrafficRates Idle = new(0, 0, 0);

    private const int RecordDecimals = 2;

    public static TrafficRates Of(TrafficCounts counts, double seconds) => new(
        Math.Round(counts.RecordsIn / seconds, RecordDecimals), Math.Round(counts.BytesIn / seconds),
        Math.Round(counts.BytesOut / seconds));

    public static TrafficRates Add(TrafficRates a, TrafficRates b) =>
        new(Math.Round(a.RecordsIn + b.RecordsIn, RecordDecimals), a.BytesIn + b.BytesIn, a.BytesOut + b.BytesOut);
}

/// <summary>The partitions with recent traffic on one node.</summary>
/// <param name="IsCut">True if the lightest ones did not fit.</param>
internal sealed record RateList(IReadOnlyList<PartitionRates> Partitions, bool IsCut);

internal sealed record PartitionRates(Guid Topic, int Partition, TrafficRates Rates);

/// <summary>One of the partitions with the most bytes in and out.</summary>
/// <param name="IsHot">See <see cref="PartitionRow.IsHot"/>.</param>
internal sealed record BusyPartition(string Topic, int Partition, TrafficRates PerSecond, bool IsHot);
