using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>Reads records by their key, from a topic with key.index. Each page is linearizable. One call at a time.</summary>
/// <remarks>
/// A page is one answer of a broker. With key.index=versions, the records of a key are numbered from 1 (their versions), and are all in the
/// partition that the key's murmur2 hash selects. With key.index=on, a key may be in any partition, so all partitions are asked.
/// </remarks>
internal sealed class KeyReader(KafkaCluster cluster, string topic)
{
    private const short ApiVersion = 0;

    private MetadataResponse.MetadataResponseTopic? _metadata;
    private bool _hasVersions; // Whether the topic has key.index=versions. ReadPageAsync sets this from each answer.

    /// <summary>The broker to ask first for partitions of which it has an in-sync replica; null to ask only the leaders.</summary>
    public int? PreferredBroker { get; init; }

    /// <summary>The most records in a page. The broker may return fewer.</summary>
    public int PageRecords { get; init; } = int.MaxValue;

    /// <summary>
    /// The key's last record, which may be a tombstone. If several partitions have the key, returns the record with the latest timestamp.
    /// </summary>
    /// <exception cref="ClientException">The topic has no index, or the cluster refuses.</exception>
    public async Task<KeyPage> LastAsync(ReadOnlyMemory<byte> key)
    {
        KeyPage? last = null;
        await foreach (int partition in PartitionsToAskAsync(key))
        {
            // A request without FromOffset asks for the last record.
            KeyPage page = await ReadPageAsync(new ReadKeyRequest { Partition = partition, Key = key });
            if (last is null || page.Timestamp > last.Timestamp) last = page;
        }

        return last!;
    }

    /// <summary>The records from a version on, one partition after the other. A page may be empty.</summary>
    /// <param name="fromVersion">The first version to return. 0 returns all records, also those before version 1 or a tombstone.</param>
    /// <param name="after">To continue an earlier read: the partition and the <see cref="KeyPage.Next"/> of its last page.</param>
    public async IAsyncEnumerable<KeyPage> HistoryAsync(
        ReadOnlyMemory<byte> key, long fromVersion = 1, (int Partition, long Offset)? after = null)
    {
        await foreach (int partition in PartitionsToAskAsync(key).SkipWhile(one => after is { } place && one != place.Partition))
        {
            // A partition's first page has offset 0, and begins at fromVersion. Later pages begin at their offset, so they send FromVersion
            // 0, which means "any version".
            long? next = partition == after?.Partition ? after.Value.Offset : 0;
            while (next is { } from)
            {
                KeyPage page = await ReadPageAsync(
                    new ReadKeyRequest { Partition = partition, Key = key, FromOffset = from, FromVersion = from == 0 ? fromVersion : 0 });
                next = page.Next;
                yield return page;
            }
        }
    }

    /// <summary>Where a history continues after the page that this reader has just returned; null at its end.</summary>
    public (int Partition, long Offset)? PlaceAfter(ReadOnlySpan<byte> key, KeyPage page)
    {
        if (page.Next is { } offset) return (page.Partition, offset);
        int count = _metadata!.Partitions.Count;
        int next = (page.Partition + 1) % count;
        return _hasVersions || next == Partitioner.PartitionOf(key, count) ? null : (next, 0);
    }

    /// <summary>
    /// Yields the partition of the key's hash. The caller reads a page from that partition, which sets <see cref="_hasVersions"/>. The
    /// other partitions follow only if the topic has no versions.
    /// </summary>
    private async IAsyncEnumerable<int> PartitionsToAskAsync(ReadOnlyMemory<byte> key)
    {
        if (!_hasVersions || _metadata is null) _metadata = await cluster.TopicAsync(topic);
        int count = _metadata.Partitions.Count;
        int hashedPartition = Partitioner.PartitionOf(key.Span, count);
        yield return hashedPartition;
        for (int i = 1; i < count && !_hasVersions; i++) yield return (hashedPartition + i) % count;
    }

    private async Task<KeyPage> ReadPageAsync(ReadKeyRequest request)
    {
        request.Topic = topic;
        request.MaxRecords = PageRecords;
        bool isRetry = false;
        ReadKeyResponse found = await cluster.RetryAsync(topic, async () =>
        {
            if (isRetry) _metadata = await cluster.TopicAsync(topic, [request.Partition]);
            int broker = BrokerOf(request.Partition, mayAskFollower: !isRetry);
            isRetry = true;
            ReadKeyResponse answer = await (await cluster.BrokerAsync(broker)).AskAsync(request, ApiVersion);
            return (answer, Refusal.OfLeader(answer.ErrorCode));
        }, answer => answer.ErrorMessage);
        _hasVersions = found.HasVersions;
        long? next = found.NextOffset == KafkaOffset.Unknown.Value ? null : found.NextOffset;
        return new KeyPage(request.Partition, found.KeyVersion, found.EndOffset, next, found.Batches.ToArray());
    }

    private int BrokerOf(int number, bool mayAskFollower)
    {
        MetadataResponse.MetadataResponsePartition partition = _metadata!.Partitions.First(one => one.PartitionIndex == number);
        return mayAskFollower && PreferredBroker is { } preferred && partition.IsrNodes.Contains(preferred)
            ? preferred
            : partition.LeaderId;
    }
}
