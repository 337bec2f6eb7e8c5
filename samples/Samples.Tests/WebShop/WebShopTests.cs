using System.Net;
using Chronik.Client;
using Chronik.Testing;
using Microsoft.Extensions.DependencyInjection;
using WebShop;
using Xunit;

namespace Samples.Tests;

[Trait("Tier", "2")]
public sealed class WebShopTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("webshop-");

    private string Database => Path.Combine(_folder.FullName, "shop.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_new_instance_knows_the_prices_and_forgets_a_deleted_one()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using WebShopApp first = new(broker.BootstrapServers, Database);
        using HttpClient toFirst = first.CreateClient();
        await toFirst.PutAsJsonAsync("/prices/tea", new Price(350));

        await using WebShopApp second = new(broker.BootstrapServers, Database);
        using HttpClient toSecond = second.CreateClient();
        await second.CatchUpAsync();
        Assert.Equal(350u, (await AwaitBillAsync(toSecond, await OrderAsync(toSecond), Status.Open)).Cents);

        await toFirst.DeleteAsync("/prices/tea");
        await second.CatchUpAsync();
        Assert.Equal(HttpStatusCode.BadRequest, (await toSecond.PostAsync("/orders?product=tea", null)).StatusCode);
    }

    [Fact]
    public async Task Two_instances_bill_each_order_in_order()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using WebShopApp first = new(broker.BootstrapServers, Database), second = new(broker.BootstrapServers, Database);
        using HttpClient toFirst = first.CreateClient(), toSecond = second.CreateClient();
        await toFirst.PutAsJsonAsync("/prices/tea", new Price(350));
        await first.CatchUpAsync();

        List<Guid> orders = [];
        while (orders.Count < 30)
        {
            orders.Add(await OrderAsync(toFirst));
            await toSecond.PostAsync($"/orders/{orders[^1]}/pay", null);
            await toFirst.PostAsync($"/orders/{orders[^1]}/refund", null);
        }

        foreach (Guid order in orders) await AwaitBillAsync(toFirst, order, Status.Refunded);
        Assert.Empty(await broker.ReadAsync("dlq.shop-orders")); // An event before its bill would be here.
        Assert.Equal(HttpStatusCode.Conflict, (await toFirst.PostAsync($"/orders/{orders[0]}/pay", null)).StatusCode);
    }

    [Fact]
    public async Task The_events_of_an_outage_are_sent_by_the_next_instance()
    {
        Guid order;
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(nodes: 1);
        await using (WebShopApp old = new(cluster.BootstrapServers, Database))
        {
            using HttpClient toOld = old.CreateClient();
            await toOld.PutAsJsonAsync("/prices/tea", new Price(350));
            await old.CatchUpAsync();
            await cluster.LoseNodeAsync(1);
            order = await OrderAsync(toOld);
            await toOld.PostAsync($"/orders/{order}/pay", null);
        }

        await cluster.BringBackAsync(1);
        await using WebShopApp next = new(cluster.BootstrapServers, Database);
        using HttpClient http = next.CreateClient();
        Assert.Equal(350u, (await AwaitBillAsync(http, order, Status.Paid)).Cents);
    }

    [Fact]
    public async Task Late_duplicates_do_not_change_a_bill()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using WebShopApp app = new(broker.BootstrapServers, Database);
        using HttpClient http = app.CreateClient();
        Guid id = Guid.NewGuid();
        OrderEvent[] events = [new OrderPlaced(id, 350), new OrderPaid(id), new OrderRefunded(id)];
        foreach (OrderEvent change in (OrderEvent[])[.. events, .. events[..2]])
        {
            await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<WebShop.Billing>().HandleAsync(new Job<OrderEvent>(change), default);
        }

        Assert.Equal(Status.Refunded, (await http.GetFromJsonAsync<Bill>($"/bills/{id}"))!.Status);
    }

    private static async Task<Guid> OrderAsync(HttpClient http)
    {
        using HttpResponseMessage answer = await http.PostAsync("/orders?product=tea", null);
        return await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Guid>();
    }

    private static async Task<Bill> AwaitBillAsync(HttpClient http, Guid order, Status status)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(90));
        for (; ; await Task.Delay(20, timeout.Token))
        {
            using HttpResponseMessage answer = await http.GetAsync($"/bills/{order}");
            Bill? bill = answer.IsSuccessStatusCode ? await answer.Content.ReadFromJsonAsync<Bill>() : null;
            if (bill?.Status == status) return bill;
        }
    }
}
