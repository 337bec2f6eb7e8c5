using System.Globalization;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Writes records to a topic, each exactly once: an idempotent producer can send a batch again when the answer was lost.</summary>
internal sealed class Producer
{
    private const short Version = 8;
    private const short InitVersion = 1;
    private const short ConfigsVersion = 2;
    private const int RecordOverhead = 32; // For lengths and deltas.
    private const int BatchBytes = 1_000_000;
    private const int RequestBytes = 100 << 20; // Kafka's default for socket.request.max.bytes.

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly KafkaCluster _cluster;
    private readonly string _topic;
    private readonly Partition[] _partitions;
    private readonly int? _maxBytes; // The topic's max.message.bytes; null if unknown.
    private readonly int _batchBytes;
    private readonly bool _isCompressed;
    private Dictionary<int, int> _leaders; // By partition; -1 if it has no leader.
    private int _keyless;
    private bool _isInDoubt;

    private Producer(
        KafkaCluster cluster, MetadataResponse.MetadataResponseTopic topic, InitProducerIdResponse id, CompressionType compression,
        int? maxBytes)
    {
        _cluster = cluster;
        _topic = topic.Name!;
        _maxBytes = maxBytes;
        _batchBytes = Math.Min(maxBytes ?? BatchBytes, BatchBytes);
        _isCompressed = compression != CompressionType.None;
        _leaders = LeadersOf(topic);
        _partitions =
        [
            .. topic.Partitions.Select(_ => new Partition(new RecordBatchBuilder
            {
                Compression = compression,
                ProducerId = id.ProducerId,
                ProducerEpoch = id.ProducerEpoch,
                BaseSequence = 0,
            })),
        ];
        _keyless = Random.Shared.Next(_partitions.Length);
        ChooseKeyless();
    }

    /// <summary>How many records are written. These are always the first ones that were added.</summary>
    public long Written { get; private set; }

    /// <summary>Where the last written batch begins; null before the first one. The offset is -1 if the broker did not name it.</summary>
    public (int Partition, long Offset)? Last { get; private set; }

    /// <summary>How many of the following records may be written: an answer was lost, or only some partitions have succeeded.</summary>
    public int Doubtful => _isInDoubt ? _partitions.Sum(partition => partition.Batch.Count) : 0;

    /// <summary>The most bytes of a record. With compression, text may be larger than max.message.bytes allows.</summary>
    public int LargestRecord => _isCompressed ? RequestBytes : _maxBytes ?? RequestBytes;

    /// <summary>Gets a producer id and the topic's largest record size from the cluster.</summary>
    public static async Task<Producer> OpenAsync(
        KafkaCluster cluster, MetadataResponse.MetadataResponseTopic topic, CompressionType compression)
    {
        InitProducerIdResponse id = await cluster.RetryAsync(topic.Name!, async () =>
        {
            InitProducerIdResponse answer = await (await cluster.AnyAsync())
                .AskAsync(new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 60_000 }, InitVersion);
            return (answer, (KafkaError)answer.ErrorCode);
        });
        DescribeConfigsResponse configs = await cluster.AskAnyAsync(new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic.Name!, ConfigurationKeys = ["max.message.bytes"] }],
        }, ConfigsVersion);
        string? limit = configs.Results.SelectMany(result => result.Configs).FirstOrDefault()?.Value;
        int? maxBytes = int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out int bytes) ? bytes : null;
        return new Producer(cluster, topic, id, compression, maxBytes);
    }

    /// <summary>An error that names the record and the setting to change.</summary>
    public ClientException TooLarge(string record) => new(
        $"{record} is not written: it is larger than max.message.bytes of {_topic}, {_maxBytes}. "
        + $"`chronik topic config {_topic} max.message.bytes=BYTES` allows more.");

    /// <summary>Adds a record to a batch. Writes the earlier records first if the batch is full.</summary>
    /// <param name="partition">An existing partition; null to choose one by the record's key.</param>
    public async ValueTask AddAsync(NewRecord record, int? partition)
    {
        int number = partition
            ?? (record.Key is { } key ? Partitioner.PartitionOf(key.Span, _partitions.Length) : _keyless);
        RecordBatchBuilder batch = _partitions[number].Batch;
        int bytes = RecordBatchView.HeaderSize + RecordOverhead + (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0)
            + record.Headers.Sum(header => RecordOverhead + 3 * header.Key.Length + (header.Value?.Length ?? 0));
        // A record that may be too large goes into a batch of its own, so that a refusal does not affect other records.
        bool isAlone = bytes > _batchBytes;
        if (isAlone || (batch.Count > 0 && batch.RecordBytes + bytes > _batchBytes)) await FlushAsync();
        batch.Add(record.Timestamp ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), record.Key, record.Value, record.Headers);
        if (isAlone) await FlushAsync();
    }

    /// <summary>Writes all added records. They are on disk when this returns.</summary>
    /// <exception cref="ClientException">The broker refuses a record, or does not answer.</exception>
    public async Task FlushAsync()
    {
        Dictionary<int, byte[]> waiting = [];
        for (int i = 0; i < _partitions.Length; i++)
        {
            if (_partitions[i].Batch.Count > 0) waiting[i] = _partitions[i].Batch.Build();
        }

        RetryTimeout retries = _cluster.NewRetryTimeout();
        while (waiting.Count > 0)
        {
            string? problem = null;
            await Task.WhenAll(waiting.GroupBy(one => _leaders[one.Key]).ToList().Select(async led =>
            {
                foreach ((int partition, string? reason) in await SendAsync(led.Key, [.. led]))
                {
                    if (reason is not null) problem = reason;
                    else lock (waiting) waiting.Remove(partition);
                }
            }));
            if (problem is null) continue;
            retries.Fail(problem);
            await Task.Delay(Pause, _cluster.Stop);
            _leaders = LeadersOf(await _cluster.TopicAsync(_topic, waiting.Keys));
        }

        Written += _partitions.Sum(partition => partition.Batch.Count);
        _isInDoubt = false;
        foreach (Partition partition in _partitions) partition.Next();
        ChooseKeyless();
    }

    private static Dictionary<int, int> LeadersOf(MetadataResponse.MetadataResponseTopic topic) =>
        topic.Partitions.ToDictionary(partition => partition.PartitionIndex, partition => partition.LeaderId);

    // The next records without a key go to the next partition that has a leader.
    private void ChooseKeyless()
    {
        int count = _partitions.Length;
        _keyless = Enumerable.Range(_keyless + 1, count).Select(next => next % count)
            .FirstOrDefault(next => _leaders.GetValueOrDefault(next, -1) >= 0, (_keyless + 1) % count);
    }

    // Returns for each partition why it must be retried; null if its batch was written.
    private async Task<IReadOnlyList<(int Partition, string? Problem)>> SendAsync(
        int leader, IReadOnlyList<KeyValuePair<int, byte[]>> batches)
    {
        try
        {
            ProduceResponse answer = await (await _cluster.BrokerAsync(leader)).AskAsync(new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = _cluster.TimeoutMs,
                TopicData =
                [
                    new()
                    {
                        Name = _topic,
                        PartitionData = [.. batches.Select(batch => new ProduceRequest.PartitionProduceData
                        {
                            Index = batch.Key,
                            Records = new MemoryRecords(batch.Value),
                        })],
                    },
                ],
            }, Version);
            ProduceResponse.PartitionProduceResponse[] answers = [.. answer.Responses.SelectMany(one => one.PartitionResponses)];
            _isInDoubt |= answers.Any(one => one.ErrorCode == 0 || ((KafkaError)one.ErrorCode).IsRetriable());
            return [.. answers.Select(one => (one.Index, ProblemOf(one)))];
        }
        catch (ConnectionLostException lost)
        {
            _isInDoubt = true;
            _cluster.Forget(lost);
            return [.. batches.Select(batch => (batch.Key, (string?)lost.Message))];
        }
    }

    private string? ProblemOf(ProduceResponse.PartitionProduceResponse answer)
    {
        KafkaError error = Refusal.OfLeader(answer.ErrorCode);
        if (error is KafkaError.None or KafkaError.DuplicateSequenceNumber)
        {
            Last = (answer.Index, answer.BaseOffset);
            return null;
        }

        if (error == KafkaError.MessageTooLarge) throw TooLarge("a record");
        ClientException refusal = Refusal.Of($"{_topic}-{answer.Index}", error, answer.ErrorMessage);
        return error.IsRetriable() ? refusal.Message : throw refusal;
    }

    private sealed record Partition(RecordBatchBuilder Batch)
    {
        public void Next()
        {
            Batch.BaseSequence = (int)(((long)Batch.BaseSequence + Batch.Count) & int.MaxValue);
            Batch.Clear();
        }
    }
}
