using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>How far a group has come in each partition.</summary>
internal sealed class GroupProgress
{
    private readonly Dictionary<TopicPartition, long?> _shareLags = [];
    private readonly Dictionary<TopicPartition, JobCounts?> _jobs = [];
    private readonly Dictionary<TopicPartition, BlockingJob> _blocking = [];

    /// <summary>The committed offsets. For a share group: the first record that is not finished.</summary>
    public Dictionary<TopicPartition, long> Committed { get; } = [];

    /// <summary>The texts that were committed with the offsets, unless they are empty.</summary>
    public Dictionary<TopicPartition, string> Metadata { get; } = [];

    /// <summary>For a share group: the partitions whose leaders have not told their offsets, and why.</summary>
    public Dictionary<TopicPartition, KafkaError> Failures { get; } = [];

    /// <summary>The topics in which the group has offsets.</summary>
    public IEnumerable<string> Topics => Committed.Keys.Concat(_shareLags.Keys).Select(one => one.Topic).Distinct();

    /// <summary>True for a share group. Its members finish records in any order, so only the broker can count the lag.</summary>
    private bool IsShared { get; init; }

    public static GroupProgress Of(OffsetFetchResponse answer)
    {
        GroupProgress progress = new();
        foreach (OffsetFetchResponse.OffsetFetchResponseTopic topic in answer.Topics)
        {
            foreach (OffsetFetchResponse.OffsetFetchResponsePartition one in topic.Partitions.Where(one => one.CommittedOffset >= 0))
                progress.Add(new(topic.Name, one.PartitionIndex), one.CommittedOffset, one.Metadata);
        }

        return progress;
    }

    public static GroupProgress Of(OffsetFetchResponse.OffsetFetchResponseGroup group)
    {
        GroupProgress progress = new();
        foreach (OffsetFetchResponse.OffsetFetchResponseTopics topic in group.Topics)
        {
            foreach (OffsetFetchResponse.OffsetFetchResponsePartitions one in topic.Partitions.Where(one => one.CommittedOffset >= 0))
                progress.Add(new(topic.Name, one.PartitionIndex), one.CommittedOffset, one.Metadata);
        }

        return progress;
    }

    public static GroupProgress Of(DescribeShareGroupOffsetsResponse answer)
    {
        GroupProgress progress = new() { IsShared = true };
        foreach (DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic topic in answer.Groups[0].Topics)
        {
            foreach (DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition one in topic.Partitions)
            {
                TopicPartition partition = new(topic.TopicName, one.PartitionIndex);
                if (one is { ErrorCode: 0, StartOffset: >= 0 }) progress.Committed[partition] = one.StartOffset;
                if (one.ErrorCode != 0) progress.Failures[partition] = Refusal.OfLeader(one.ErrorCode);
                progress._shareLags[partition] = one is { ErrorCode: 0, Lag: >= 0 } ? one.Lag : null;
                progress._jobs[partition] = JobCounts.Of(one);
                if (BlockingJob.Of(one) is { } blocking) progress._blocking[partition] = blocking;
            }
        }

        return progress;
    }

    /// <summary>Null if unknown, and unless this is a share group.</summary>
    public JobCounts? JobsOf(TopicPartition partition) => _jobs.GetValueOrDefault(partition);

    public BlockingJob? BlockingOf(TopicPartition partition) => _blocking.GetValueOrDefault(partition);

    /// <summary>
    /// How many records the group has not finished; null if that is unknown. Without an offset, all records count. Deleted ones never do.
    /// </summary>
    /// <param name="start">The partition's start; null if unknown.</param>
    /// <param name="end">The partition's end; null if unknown.</param>
    public long? LagOf(TopicPartition partition, long? start, long? end)
    {
        if (IsShared) return _shareLags.GetValueOrDefault(partition);
        long? from = Committed.TryGetValue(partition, out long offset) ? Math.Max(offset, start ?? 0) : start;
        if (end is null || from is null) return null;
        return Math.Max(0, end.Value - from.Value);
    }

    private void Add(TopicPartition partition, long offset, string? metadata)
    {
        Committed[partition] = offset;
        if (metadata is { Length: > 0 }) Metadata[partition] = metadata;
    }
}
