using System.Globalization;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>
/// An <see cref="IdempotentProducer"/> for a caller that has a series of records, waits for them, and ends at the first failure. Counts how
/// far the series is written.
/// </summary>
internal sealed class Producer
{
    private const sbyte TopicResourceType = 2;
    private const int RequestBytes = 100 << 20; // Kafka's default for socket.request.max.bytes.

    private static readonly RequestVersions ConfigsVersions = new(1, 2);

    private readonly KafkaCluster _cluster;
    private readonly IdempotentProducer _producer;
    private readonly bool _isCompressed;
    private int _keylessPartition;
    private int _unflushed;
    private bool _isInDoubt;

    private Producer(KafkaCluster cluster, IdempotentProducer producer, bool isCompressed)
    {
        _cluster = cluster;
        _producer = producer;
        _isCompressed = isCompressed;
        _keylessPartition = Random.Shared.Next(Topic.PartitionCount);
        ChooseKeylessPartition();
    }

    /// <summary>How many records are written. These are always the first ones that were added.</summary>
    public long Written { get; private set; }

    /// <summary>Where the last written batch begins; null before the first one. The offset is -1 if the broker did not name it.</summary>
    public (int Partition, long Offset)? LastBatchStart { get; private set; }

    /// <summary>
    /// How many records after the <see cref="Written"/> ones may or may not have been written: an answer was lost, or only some partitions
    /// have succeeded.
    /// </summary>
    public int RecordsInDoubt => _isInDoubt ? _unflushed : 0;

    /// <summary>The most bytes of a record. With compression, text may be larger than max.message.bytes allows.</summary>
    public int LargestRecord => _isCompressed ? RequestBytes : Topic.MaxMessageBytes ?? RequestBytes;

    private TopicInfo Topic => _producer.Topic;

    /// <summary>Gets a producer id and the topic's largest record size from the cluster.</summary>
    public static async Task<Producer> OpenAsync(
        KafkaCluster cluster, MetadataResponse.MetadataResponseTopic topic, CompressionType compression)
    {
        TopicInfo info = new(topic.Name!, topic.Partitions.Count) { Leaders = LeadersOf(topic) };
        IdempotentProducer producer =
            new(cluster, info, new ProducerOptions { Compression = compression, RequestTimeoutMs = cluster.TimeoutMs });
        await cluster.RetryAsync(info.Name, async () => (producer, await producer.InitAsync()));
        producer.Update(info with { MaxMessageBytes = await MaxMessageBytesAsync(cluster, info.Name) });
        return new Producer(cluster, producer, isCompressed: compression != CompressionType.None);
    }

    /// <summary>An error that names the record and the setting to change.</summary>
    public ClientException TooLarge(string record) => new(
        $"{record} is not written: it is larger than max.message.bytes of {Topic.Name}, {Topic.MaxMessageBytes}. "
        + $"`chronik topic config {Topic.Name} max.message.bytes=BYTES` allows more.");

    /// <summary>Adds a record to a batch. Writes the earlier records first if the batch is full.</summary>
    /// <param name="partition">An existing partition; null to choose one by the record's key.</param>
    public async ValueTask AddAsync(NewRecord record, int? partition)
    {
        int number = partition ?? PartitionOf(record);
        // A record that may be too large is written alone, so that a refusal does not affect other records.
        bool isAlone = PartitionBatch.SizeOf(record) > _producer.BatchBytes;
        if (isAlone) await FlushAsync();
        while (!_producer.TryAdd(number, record)) await FlushAsync();
        _unflushed++;
        if (isAlone) await FlushAsync();
    }

    /// <summary>Writes all added records. They are on disk when this returns.</summary>
    /// <exception cref="ClientException">The broker refuses a record, or does not answer. Do not use the producer again.</exception>
    public async Task FlushAsync()
    {
        int[] failed = [];
        while (_producer.NextSend is { } delay)
        {
            await Task.Delay(delay, _cluster.Stop);
            if (failed.Length > 0) _producer.Update(Topic with { Leaders = LeadersOf(await _cluster.TopicAsync(Topic.Name, failed)) });
            IReadOnlyList<BatchResult> results = await SendAsync();
            TrackResultsOrThrow(results);
            failed = [.. results.Where(one => one.Outcome == BatchOutcome.Retrying).Select(one => one.Partition)];
        }

        Written += _unflushed;
        _unflushed = 0;
        _isInDoubt = false;
        ChooseKeylessPartition();
    }

    public static async Task<int?> MaxMessageBytesAsync(KafkaCluster cluster, string topic)
    {
        DescribeConfigsResponse configs = await cluster.AskAnyAsync(new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = TopicResourceType, ResourceName = topic, ConfigurationKeys = ["max.message.bytes"] }],
        }, ConfigsVersions);
        string? limit = configs.Results.SelectMany(result => result.Configs).FirstOrDefault()?.Value;
        return int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out int bytes) ? bytes : null;
    }

    private static Dictionary<int, int> LeadersOf(MetadataResponse.MetadataResponseTopic topic) =>
        topic.Partitions.ToDictionary(partition => partition.PartitionIndex, partition => partition.LeaderId);

    private int PartitionOf(NewRecord record) =>
        record.Key is { } key ? Partitioner.PartitionOf(key.Span, Topic.PartitionCount) : _keylessPartition;

    // The next records without a key go to the next partition that has a leader.
    private void ChooseKeylessPartition()
    {
        int count = Topic.PartitionCount;
        _keylessPartition = Enumerable.Range(_keylessPartition + 1, count).Select(next => next % count)
            .FirstOrDefault(next => Topic.Leaders!.GetValueOrDefault(next, -1) >= 0, (_keylessPartition + 1) % count);
    }

    private async Task<IReadOnlyList<BatchResult>> SendAsync()
    {
        try
        {
            return await _producer.SendAsync();
        }
        catch (ClientException)
        {
            _isInDoubt = true; // One leader has refused this client, but the others may have written their batches.
            throw;
        }
    }

    private void TrackResultsOrThrow(IReadOnlyList<BatchResult> results)
    {
        _isInDoubt |= results.Any(result => result.MayBeWritten);
        if (results.LastOrDefault(result => result.Outcome == BatchOutcome.Written) is { } last)
            LastBatchStart = (last.Partition, last.Offset);
        if (results.FirstOrDefault(result => result.Outcome == BatchOutcome.Refused) is { } refused)
            throw refused.Error == KafkaError.MessageTooLarge ? TooLarge("a record") : RefusalOf(refused);
        if (results.FirstOrDefault(result => result.Outcome == BatchOutcome.TimedOut) is { } late)
            throw new ClientException(late.IsConnectionLost ? late.Message! : RefusalOf(late).Message) { IsTemporary = true };
    }

    private ClientException RefusalOf(BatchResult result) => Refusal.Of($"{Topic.Name}-{result.Partition}", result.Error, result.Message);
}
