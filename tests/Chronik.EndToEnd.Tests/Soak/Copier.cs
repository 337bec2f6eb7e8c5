using Chronik.EndToEnd.Tests.Clusters;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>
/// Copies a topic exactly once, as librdkafka's manual describes it: a member of a consumer group (KIP-848) sends its offsets to the
/// transaction, repeats a call after a retriable error, and aborts when an error demands it. Its calls block.
/// </summary>
internal sealed class Copier : IDisposable
{
    private const string Debug = "eos,protocol";
    private const string OffsetFetchFailed = "Failed to fetch committed offsets";
    private const int MaxBatch = 500;
    private const int AbortEvery = 20;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly List<ConsumeResult<Ignore, byte[]>> _batch = [];
    private readonly IConsumer<Ignore, byte[]> _consumer;
    private readonly string _brokers;
    private readonly string _target;
    private readonly CopierLog _log;
    private readonly CancellationToken _stop;
    private IProducer<Null, byte[]>? _producer;
    private bool _mustRewind;
    private int _transactions;

    public Copier(string brokers, string source, string target, CopierLog log, CancellationToken stop)
    {
        (_brokers, _target, _log, _stop) = (brokers, target, log, stop);
        ConsumerConfig config = new()
        {
            BootstrapServers = brokers,
            GroupId = "copiers",
            GroupProtocol = GroupProtocol.Consumer,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            Debug = Debug,
        };
        _consumer = new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler((_, line) => log.Add(line))
            .SetPartitionsRevokedHandler((_, revoked) => Forget(revoked)).Build();
        _consumer.Subscribe(source);
    }

    /// <summary>The errors after which the copier needed a new producer or a new subscription.</summary>
    public List<string> Restarts { get; } = [];

    /// <summary>Copies the records that have arrived, in one transaction.</summary>
    public void CopyBatch()
    {
        try
        {
            if (_producer is null)
            {
                ProducerConfig config = new() { BootstrapServers = _brokers, TransactionalId = "copier", Debug = Debug };

                // By default, SendOffsetsToTransaction can hang after all brokers were down (docs/troubleshooting.md).
                config.MetadataRecoveryStrategy = MetadataRecoveryStrategy.None;
                _producer = new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, line) => _log.Add(line)).Build();
                Retry(() => _producer.InitTransactions(CallTimeout));
            }

            if (_mustRewind) Rewind();
            _batch.Clear();
            while (_batch.Count < MaxBatch && _consumer.Consume(_batch.Count == 0 ? 200 : 0) is { } record) _batch.Add(record);
            if (_batch.Count == 0 || TryCommit(_producer)) return;
            _mustRewind = true;
            Retry(() => _producer.AbortTransaction(CallTimeout));
        }
        catch (ConsumeException failure) when (failure.Error.Reason.StartsWith(OffsetFetchFailed, StringComparison.Ordinal))
        {
            // librdkafka does not ask the new coordinator, and never reads the assigned partitions (docs/troubleshooting.md).
            _log.Add($"the copier subscribes again: {failure.Message}");
            Restarts.Add(failure.Message);
            List<string> topics = _consumer.Subscription;
            _consumer.Unsubscribe();
            _consumer.Subscribe(topics);
            _mustRewind = true;
        }
        catch (KafkaException failure)
        {
            _log.Add($"the copier takes a new producer: {failure}");
            Restarts.Add(failure.Message);
            _producer?.Dispose();
            (_producer, _mustRewind) = (null, true);
        }
    }

    public void Dispose()
    {
        _producer?.Dispose();
        BackgroundDisposal.Start(_consumer);
    }

    private bool TryCommit(IProducer<Null, byte[]> producer)
    {
        try
        {
            producer.BeginTransaction();
            foreach (ConsumeResult<Ignore, byte[]> record in _batch)
                producer.Produce(new TopicPartition(_target, record.Partition), new() { Value = record.Message.Value });
            IEnumerable<TopicPartitionOffset> next = _batch.GroupBy(record => record.TopicPartition)
                .Select(records => new TopicPartitionOffset(records.Key, records.Last().Offset + 1));
            Retry(() => producer.SendOffsetsToTransaction(next, _consumer.ConsumerGroupMetadata, CallTimeout));
            if (++_transactions % AbortEvery == 0) return false;
            Retry(() => producer.CommitTransaction(CallTimeout));
            _log.NoteCommit();
            return true;
        }
        catch (KafkaTxnRequiresAbortException failure)
        {
            _log.Add($"the copier aborts: {failure.Message}");
            return false;
        }
    }

    private void Retry(Action call)
    {
        while (true)
        {
            _stop.ThrowIfCancellationRequested();
            try
            {
                call();
                return;
            }
            catch (KafkaRetriableException failure)
            {
                _log.Add($"the copier retries: {failure.Message}");
            }
        }
    }

    /// <summary>Returns to the group's offsets, because only they tell whether the last transaction was committed.</summary>
    private void Rewind()
    {
        List<TopicPartition> read = [.. _batch.Select(record => record.TopicPartition).Distinct()];
        foreach (TopicPartitionOffset committed in read.Count == 0 ? [] : _consumer.Committed(read, CallTimeout))
            _consumer.Seek(new TopicPartitionOffset(committed.TopicPartition, Math.Max(0, committed.Offset.Value)));
        _mustRewind = false;
    }

    private void Forget(List<TopicPartitionOffset> revoked) =>
        _batch.RemoveAll(record => revoked.Exists(one => one.TopicPartition == record.TopicPartition));
}
