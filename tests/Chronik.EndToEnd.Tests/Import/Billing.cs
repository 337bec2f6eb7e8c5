using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>The group billing, which remembers each record of orders that it has got from either cluster.</summary>
internal sealed class Billing
{
    public List<(int Partition, long Offset)> Seen { get; } = [];

    /// <summary>Joins the group, reads until the condition holds, commits, and leaves.</summary>
    public Task ReadAsync(Side side, Func<bool> isDone) => Task.Run(() =>
    {
        ConsumerConfig config = new(side.Shop())
        {
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
        };
        using IConsumer<Ignore, Ignore> consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        consumer.Subscribe("orders");
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        while (!isDone())
        {
            ConsumeResult<Ignore, Ignore> record = consumer.Consume(timeout.Token);
            Seen.Add((record.Partition.Value, record.Offset.Value));
        }

        consumer.Commit();
        consumer.Close();
    });
}
