using Confluent.Kafka;

namespace Orders;

/// <summary>
/// Ships the orders of the topic "orders", each at least once. It commits an order after it has been shipped. If the program crashes
/// between the two steps, the order is shipped again, so real shipping must recognise orders that it has seen.
/// </summary>
public sealed class OrderService : IDisposable
{
    private readonly IConsumer<string, string> _orders;
    private readonly Action<string> _ship;

    /// <summary>Connects to Kafka.</summary>
    /// <param name="bootstrapServers">The address of Kafka, as HOST:PORT, or several of them.</param>
    /// <param name="ship">Ships one order. The default prints it.</param>
    public OrderService(string bootstrapServers, Action<string>? ship = null)
    {
        _ship = ship ?? (order => Console.WriteLine($"{order} is shipped"));
        _orders = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = bootstrapServers,
            GroupId = "shipping",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        }).Build();
        _orders.Subscribe("orders");
    }

    /// <summary>Waits for the next order, ships it, commits it, and returns it. If shipping throws, the order stays the next one.</summary>
    public string ShipNext()
    {
        ConsumeResult<string, string> order = _orders.Consume(TimeSpan.FromSeconds(30)) ?? throw new TimeoutException("there is no order");
        try
        {
            _ship(order.Message.Value);
        }
        catch
        {
            _orders.Seek(order.TopicPartitionOffset); // Otherwise the commit of the next order would skip this one.
            throw;
        }

        _orders.Commit(order);
        return order.Message.Value;
    }

    public void Dispose()
    {
        _orders.Close();
        _orders.Dispose();
    }
}
