using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Turns each order into a debit and a credit in two partitions, and commits its offset in the same transaction.</summary>
internal sealed class TransferCopier(string bootstrap, CancellationToken stop)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Continues at the group's offset, up to the last order.</summary>
    /// <param name="committed">Called after each transfer.</param>
    public void Run(Action? committed = null)
    {
        ProducerConfig writing = new() { BootstrapServers = bootstrap, TransactionalId = "copier" };
        ConsumerConfig reading = new()
        {
            BootstrapServers = bootstrap,
            GroupId = "copier",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(writing).SetLogHandler((_, _) => { }).Build();
        using IConsumer<Ignore, string> consumer = new ConsumerBuilder<Ignore, string>(reading).SetLogHandler((_, _) => { }).Build();
        Retry(producer.InitTransactions);
        consumer.Assign(new TopicPartition("orders", 0));
        while (consumer.Consume(stop) is { IsPartitionEOF: false } order)
        {
            producer.BeginTransaction();
            producer.Produce(new TopicPartition("accounts", 0), new() { Value = order.Message.Value });
            producer.Produce(new TopicPartition("accounts", 1), new() { Value = order.Message.Value });
            TopicPartitionOffset next = new(order.TopicPartition, order.Offset + 1);
            Retry(timeout => producer.SendOffsetsToTransaction([next], consumer.ConsumerGroupMetadata, timeout));
            Retry(producer.CommitTransaction);
            committed?.Invoke();
        }
    }

    /// <summary>Short calls let the copier end soon after its cluster.</summary>
    private void Retry(Action<TimeSpan> call)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            try
            {
                call(CallTimeout);
                return;
            }
            catch (KafkaException failure) when (failure is KafkaRetriableException || stop.IsCancellationRequested)
            {
                // The next call continues this one.
            }
        }
    }
}
