using System.Diagnostics;

namespace Chronik.Broker.Partitions;

/// <summary>Finds the unfinished copies that no importer keeps current. Only a partition's leader knows that.</summary>
internal static class AbandonedCopies
{
    /// <summary>A running importer asks about each partition at least every 10 s.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(1);

    /// <param name="now">A timestamp of <see cref="Stopwatch"/>.</param>
    public static IEnumerable<Partition> Among(IEnumerable<Partition> partitions, long now) => partitions.Where(one => Includes(one, now));

    public static bool Includes(Partition partition, long now) =>
        partition.PublishedView is { IsLeader: true, Config.ImportSource: not null }
        && Stopwatch.GetElapsedTime(partition.ImporterSeenAt, now) > SilenceMax;
}
