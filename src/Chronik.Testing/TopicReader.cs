using Chronik.Client;

namespace Chronik.Testing;

/// <summary>Reads a topic once, from its start, without a group.</summary>
internal sealed class TopicReader(IReadOnlyList<TestNode> nodes, string topic, int atLeast)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    // Only the test's own timeout ends the retries.
    private static readonly TimeSpan RetryTime = TimeSpan.FromDays(1);

    private readonly List<BrokerRecord> _records = [];
    private Dictionary<int, long>? _ends; // Null until the leaders of all partitions have answered.

    private bool Exists => nodes.Any(node => node.RunningHost?.Node?.Metadata.Topics.ContainsKey(topic) == true);

    public async Task<IReadOnlyList<BrokerRecord>> ReadAsync(TimeSpan? timeout)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentOutOfRangeException.ThrowIfNegative(atLeast);
        TimeSpan limit = timeout ?? DefaultTimeout;
        if (limit != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(timeout));
        using CancellationTokenSource stop = new(limit);
        using KafkaCluster cluster = new(new TestDialer(nodes), RetryTime, stop.Token)
        {
            AnswerTimeout = IDialer.AnswerTimeout,
            RetriesFromStart = true,
        };
        try
        {
            // Task.Run keeps the client's awaits off the test's synchronization context, which the test may block.
            await Task.Run(() => FetchAsync(cluster)).ConfigureAwait(false);
            return [.. _records.OrderBy(record => record.Partition)];
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw new TimeoutException(FormattableString.Invariant($"After {limit.TotalSeconds} s, {WhyUnfinished()}"));
        }
        catch (ClientException e)
        {
            throw new InvalidOperationException($"The topic was not read: {e.Message}", e);
        }
    }

    private async Task FetchAsync(KafkaCluster cluster)
    {
        await WaitForTopicAsync(cluster);
        int[] partitions = (await cluster.TopicAsync(topic)).ChoosePartitions(named: null);
        Dictionary<int, long> positions = await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.Start);
        _ends = await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.End, isCommitted: true);
        Fetcher fetcher = new(cluster, topic);
        while (_records.Count < atLeast || _ends.Any(end => positions[end.Key] < end.Value))
        {
            foreach (FetchedPartition fetched in await fetcher.FetchAsync(positions)) positions[fetched.Partition] = Keep(fetched);
            for (int added = positions.Count; added < fetcher.PartitionCount; added++) positions[added] = 0;
        }
    }

    // The application under test may create the topic with its first record.
    private async Task WaitForTopicAsync(KafkaCluster cluster)
    {
        while (!await StartTopics.ExistsAsync(cluster, topic))
        {
            // With an empty list instead, a test that expects no records would pass with a misspelt name.
            if (atLeast == 0 && !Exists) throw new InvalidOperationException($"There is no topic {topic}.");
            cluster.ChangeBroker();
            await Task.Delay(RetryTimeout.Backoff, cluster.Stop);
        }
    }

    /// <summary>Returns the offset to fetch next.</summary>
    private long Keep(FetchedPartition fetched) => fetched.Read((in _, in record) =>
    {
        _records.Add(new BrokerRecord(ReadRecord.Of(fetched.Partition, record)));
        return true;
    });

    private string WhyUnfinished()
    {
        if (!Exists) return $"there is still no topic {topic}.";
        return _ends is not null && _records.Count < atLeast
            ? $"only {_records.Count} of {atLeast} records were read from {topic}."
            : $"{topic} was not read to its end: does each of its partitions have a leader?";
    }
}
