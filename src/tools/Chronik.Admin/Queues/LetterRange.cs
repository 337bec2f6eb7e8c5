using Chronik.Client;

namespace Chronik.Admin;

/// <summary>The offsets of one partition from <paramref name="From"/> up to, but without, <paramref name="End"/>.</summary>
internal readonly record struct PartitionRange(int Partition, long From, long End);

/// <summary>
/// Ranges of offsets in a topic of dead letters. Their ends are fixed: if a resent record fails again, its new letter lies beyond them, so
/// a command cannot resend the record forever.
/// </summary>
internal sealed record LetterRange(string Topic, IReadOnlyList<PartitionRange> Parts)
{
    /// <summary>True if the user has named one letter.</summary>
    public bool IsOne { get; private init; }

    public long Length => Parts.Sum(part => Math.Max(0, part.End - part.From));

    public static LetterRange One(string topic, int partition, long offset) =>
        new(topic, [new PartitionRange(partition, offset, offset + 1)]) { IsOne = true };

    /// <summary>From a position to the present end.</summary>
    /// <param name="partition">Null for all.</param>
    public static async Task<LetterRange> FromAsync(KafkaCluster cluster, string topic, Position from, int? partition = null)
    {
        int[]? named = partition is { } number ? [number] : null;
        int[] partitions = (await cluster.TopicAsync(topic)).ChoosePartitions(named);
        Dictionary<int, long> starts = await from.ResolveAsync(cluster, topic, partitions);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.End, isCommitted: true);
        return new(topic, [.. partitions.Select(index => new PartitionRange(index, starts[index], ends[index]))]);
    }

    /// <summary>
    /// The last offsets of each partition, at most <c>count</c> in all. Each partition gets an equal share. The shortest are served first,
    /// so that the others get the part of a share that stays unused.
    /// </summary>
    public LetterRange Newest(long count)
    {
        List<PartitionRange> kept = [];
        LetterRange[] partitions = [.. ByPartition().OrderBy(one => one.Length)];
        for (int i = 0; i < partitions.Length; i++)
        {
            long share = count / (partitions.Length - i);
            foreach ((int partition, long from, long end) in partitions[i].Parts.Reverse())
            {
                long taken = Math.Clamp(end - from, 0, share);
                if (taken > 0) kept.Add(new PartitionRange(partition, end - taken, end));
                share -= taken;
                count -= taken;
            }
        }

        return new(Topic, [.. kept.OrderBy(part => (part.Partition, part.From, part.End))]);
    }

    /// <summary>Splits the range from its end, so that a reader who stops early has seen the newest letters of each partition.</summary>
    /// <param name="first">How many offsets of each partition the first round takes. Each further round doubles that.</param>
    public IEnumerable<LetterRange> Backwards(long first)
    {
        LetterRange rest = this;
        for (long count = first; rest.Length > 0; count *= 2)
        {
            LetterRange round = new(Topic, [.. rest.ByPartition().SelectMany(one => one.Newest(count).Parts)]);
            yield return round;
            Dictionary<int, long> starts = round.Parts.DistinctBy(one => one.Partition).ToDictionary(one => one.Partition, one => one.From);
            rest = rest.Before(starts.GetValueOrDefault);
        }
    }

    /// <param name="endOf">Returns the new end of a partition.</param>
    public LetterRange Before(Func<int, long> endOf) =>
        new(Topic, [.. Parts.Select(part => part with { End = Math.Min(part.End, endOf(part.Partition)) })]);

    /// <summary>Reads one partition after the other, in pages.</summary>
    public IAsyncEnumerable<List<T>> ReadAsync<T>(KafkaCluster cluster, RecordMapper<T> map) => Parts.ToAsyncEnumerable()
        .SelectMany(part => new PartitionReader<T>(cluster, Topic, part.Partition, map).ReadRangeAsync(part.From, part.End));

    private IEnumerable<LetterRange> ByPartition() => Parts.GroupBy(part => part.Partition, (_, same) => new LetterRange(Topic, [.. same]));
}
