using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>What Kafka holds before its import begins.</summary>
internal static class KafkaContents
{
    public const int HistoryStart = 4;

    private const int HistoryBatch = 10;

    private static readonly string[] Commands =
    [
        // Kafka's admin gets only the permissions that the guide names.
        "acl allow admin --operation Read --operation DescribeConfigs --topic *",
        "acl allow admin --operation Describe --group * --cluster",
        "acl allow shop --operation All --topic * --group billing --transactional-id *",
        "topic create orders -p 3",
        "topic create clicks -p 1 -c message.timestamp.type=LogAppendTime",
        "topic create prices -p 1 -c cleanup.policy=compact -c segment.ms=500 -c min.cleanable.dirty.ratio=0 -c delete.retention.ms=1",
        "topic create history -p 1 -r 2",
    ];

    public static async Task CreateAsync(Side kafka)
    {
        foreach (string command in Commands) await kafka.RunAsync(command);
        await kafka.AllKnowAsync("shop", AclOperation.All);

        // Only a full batch is sent before this linger ends, so the log's start is inside a batch.
        ProducerConfig config = new(kafka.Shop()) { EnableIdempotence = true, BatchNumMessages = HistoryBatch, LingerMs = 60_000 };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        await Task.WhenAll(Enumerable.Range(0, HistoryBatch).Select(one => producer.ProduceAsync("history", new() { Value = $"{one}" })));
        using IAdminClient admin = new DependentAdminClientBuilder(producer.Handle).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset("history", 0, HistoryStart)]);
    }

    /// <summary>Waits until Kafka's cleaner has removed one tombstone, and has kept another. Live writes must close the segments.</summary>
    public static async Task CleanAsync(Side kafka)
    {
        await DeleteKeyAsync(kafka, "forgotten", values => values is []);
        await kafka.RunAsync("topic config prices --reset delete.retention.ms");
        await DeleteKeyAsync(kafka, "deleted", values => values is [null]);
    }

    private static async Task DeleteKeyAsync(Side kafka, string key, Func<string?[], bool> isClean)
    {
        using IProducer<string, string?> producer = new ProducerBuilder<string, string?>(kafka.Shop()).Build();
        await producer.ProduceAsync("prices", new() { Key = key, Value = "old" });
        long tombstone = (await producer.ProduceAsync("prices", new() { Key = key, Value = null })).Offset.Value;
        await Eventually.GetAsync(
            () => kafka.ReadAsync("prices"),
            all => all.Any(one => one.Offset > tombstone) && isClean([.. all.Where(one => one.Key == key).Select(one => one.Payload)]));
    }
}
