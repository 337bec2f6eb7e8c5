namespace Chronik.Clients;

/// <summary>Some dead letters of a topic. The ends are fixed, so a record that fails again is not sent back without end.</summary>
internal sealed record LetterRange(string Topic, IReadOnlyList<(int Partition, long From, long End)> Parts)
{
    public static LetterRange One(string topic, int partition, long offset) => new(topic, [(partition, offset, offset + 1)]);

    /// <summary>From a position to the present end.</summary>
    /// <param name="partition">Null for all.</param>
    public static async Task<LetterRange> FromAsync(KafkaCluster cluster, string topic, Position from, int? partition = null)
    {
        int[]? named = partition is { } number ? [number] : null;
        int[] partitions = (await cluster.TopicAsync(topic)).Choose(named);
        Dictionary<int, long> starts = await from.ResolveAsync(cluster, topic, partitions);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.End, isCommitted: true);
        return new(topic, [.. partitions.Select(one => (one, starts[one], ends[one]))]);
    }

    /// <summary>Reads one partition after the other, in pages.</summary>
    public IAsyncEnumerable<List<T>> ReadAsync<T>(KafkaCluster cluster, RecordMapper<T> map) => Parts.ToAsyncEnumerable()
        .SelectMany(part => new PartitionReader<T>(cluster, Topic, part.Partition, map).RangeAsync(part.From, part.End));
}
