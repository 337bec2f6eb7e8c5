using Chronik.Testing;
using Orders;
using Xunit;

namespace Samples.Tests;

public sealed class OrderServiceTests
{
    [Fact]
    public async Task Every_order_is_shipped_once_when_a_broker_is_lost_between_two_commits()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3);
        await cluster.CreateTopicAsync("orders");
        foreach (string order in (string[])["tea", "cups", "milk"]) await cluster.ProduceAsync("orders", "anna", order);

        using (OrderService service = new(cluster.BootstrapServers))
        {
            Assert.Equal("tea", service.ShipNext());
            await cluster.LoseNodeAsync(await cluster.LeaderOfAsync("__consumer_offsets")); // The broker that handles the commits.
            Assert.Equal("cups", service.ShipNext());
        }

        using OrderService next = new(cluster.BootstrapServers);
        Assert.Equal("milk", next.ShipNext());
    }

    [Fact]
    public async Task An_order_that_was_not_shipped_goes_to_the_next_service()
    {
        await using ChronikBroker broker = await StartWithOrdersAsync();
        using (OrderService failing = new(broker.BootstrapServers, _ => throw new IOException("the warehouse does not answer")))
        {
            Assert.Throws<IOException>(failing.ShipNext);
        }

        using OrderService next = new(broker.BootstrapServers);
        Assert.Equal("tea", next.ShipNext());
    }

    [Fact]
    public async Task An_order_that_was_not_shipped_is_tried_again()
    {
        await using ChronikBroker broker = await StartWithOrdersAsync();
        int attempts = 0;
        using OrderService service = new(broker.BootstrapServers, _ =>
        {
            if (++attempts == 1) throw new IOException("the warehouse does not answer");
        });

        Assert.Throws<IOException>(service.ShipNext);
        Assert.Equal("tea", service.ShipNext());
        Assert.Equal("cups", service.ShipNext());
    }

    private static async Task<ChronikBroker> StartWithOrdersAsync()
    {
        ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        foreach (string order in (string[])["tea", "cups"]) await broker.ProduceAsync("orders", "anna", order);
        return broker;
    }
}
