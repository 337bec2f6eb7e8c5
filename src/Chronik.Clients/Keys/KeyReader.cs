using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Reads records by their key, from a topic with key.index. Each page is linearizable. One call at a time.</summary>
/// <remarks>
/// With key.index=versions, a key is in its murmur2 partition. With key.index=on, producers have chosen, so all partitions are asked.
/// </remarks>
internal sealed class KeyReader(KafkaCluster cluster, string topic)
{
    private const short Version = 0;

    private MetadataResponse.MetadataResponseTopic? _topic;
    private bool _hasVersions;

    /// <summary>This broker is asked wherever it has an in-sync replica; null for the leaders.</summary>
    public int? PreferredBroker { get; init; }

    /// <summary>The broker has a limit of its own.</summary>
    public int PageRecords { get; init; } = int.MaxValue;

    /// <summary>The last record, which may be a tombstone. Of several partitions, the one with the latest timestamp counts.</summary>
    /// <exception cref="ClientException">The topic has no index, or the cluster refuses.</exception>
    public async Task<KeyPage> LastAsync(ReadOnlyMemory<byte> key)
    {
        KeyPage? last = null;
        await foreach (int partition in PartitionsAsync(key))
        {
            KeyPage page = await AskAsync(new ReadKeyRequest { Partition = partition, Key = key });
            if (last is null || page.Timestamp > last.Timestamp) last = page;
        }

        return last!;
    }

    /// <summary>The records from a version on, one partition after the other. A page may be empty.</summary>
    /// <param name="fromVersion">0 also returns the records before the first version, and before a tombstone.</param>
    /// <param name="after">Continues at the <see cref="KeyPage.Next"/> of a page.</param>
    public async IAsyncEnumerable<KeyPage> HistoryAsync(
        ReadOnlyMemory<byte> key, long fromVersion = 1, (int Partition, long Offset)? after = null)
    {
        await foreach (int partition in PartitionsAsync(key).SkipWhile(one => after is { } place && one != place.Partition))
        {
            long? next = partition == after?.Partition ? after.Value.Offset : 0;
            while (next is { } from)
            {
                KeyPage page = await AskAsync(
                    new ReadKeyRequest { Partition = partition, Key = key, FromOffset = from, FromVersion = from == 0 ? fromVersion : 0 });
                next = page.Next;
                yield return page;
            }
        }
    }

    /// <summary>The answer about the first partition tells whether the others can have the key.</summary>
    private async IAsyncEnumerable<int> PartitionsAsync(ReadOnlyMemory<byte> key)
    {
        if (!_hasVersions || _topic is null) _topic = await cluster.TopicAsync(topic);
        int count = _topic.Partitions.Count;
        int home = Partitioner.PartitionOf(key.Span, count);
        yield return home;
        for (int i = 1; i < count && !_hasVersions; i++) yield return (home + i) % count;
    }

    private async Task<KeyPage> AskAsync(ReadKeyRequest request)
    {
        request.Topic = topic;
        request.MaxRecords = PageRecords;
        bool isRetry = false;
        ReadKeyResponse found = await cluster.RetryAsync(topic, async () =>
        {
            if (isRetry) _topic = await cluster.TopicAsync(topic, [request.Partition]);
            int broker = BrokerOf(request.Partition, mayFollow: !isRetry);
            isRetry = true;
            ReadKeyResponse answer = await (await cluster.BrokerAsync(broker)).AskAsync(request, Version);
            return (answer, Refusal.OfLeader(answer.ErrorCode));
        }, answer => answer.ErrorMessage);
        _hasVersions = found.HasVersions;
        long? next = found.NextOffset == KafkaOffset.Unknown.Value ? null : found.NextOffset;
        return new KeyPage(request.Partition, found.KeyVersion, found.EndOffset, next, found.Batches.ToArray());
    }

    private int BrokerOf(int number, bool mayFollow)
    {
        MetadataResponse.MetadataResponsePartition partition = _topic!.Partitions.First(one => one.PartitionIndex == number);
        return mayFollow && PreferredBroker is { } near && partition.IsrNodes.Contains(near) ? near : partition.LeaderId;
    }
}
