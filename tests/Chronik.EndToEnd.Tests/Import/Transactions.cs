using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

internal static class Transactions
{
    /// <summary>A producer whose transactions do not time out, however slow the machine is.</summary>
    public static IProducer<string, string?> NewProducer(ProducerConfig config, string id)
    {
        config.TransactionalId = id;
        config.TransactionTimeoutMs = 900_000;
        IProducer<string, string?> producer = new ProducerBuilder<string, string?>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        return producer;
    }

    public static void EndTransaction(this IProducer<string, string?> producer, bool isCommit)
    {
        if (isCommit) producer.CommitTransaction(Eventually.Timeout);
        else producer.AbortTransaction(Eventually.Timeout);
    }

    /// <summary>Writes a value to each of the partitions, in one transaction.</summary>
    public static async Task WriteAsync(this IProducer<string, string?> producer, bool isCommit, string value, params TopicPartition[] to)
    {
        producer.BeginTransaction();
        await Task.WhenAll(to.Select(partition => producer.ProduceAsync(partition, new() { Key = "key", Value = value })));
        producer.EndTransaction(isCommit);
    }
}
