using System.Text.RegularExpressions;
using Chronik.Cli.Tests;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>Runs the program of docs/build/transactions.md.</summary>
public sealed class TransactionPageTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    private const string Page = "docs/build/transactions.md";

    private static readonly string[] Orders = ["tea", "cups", "milk"];

    private ChronikBroker Broker => fixture.Broker;

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Each_order_gives_one_invoice_and_one_parcel_although_the_program_fails_in_a_transaction()
    {
        await fixture.OutputAsync(Regex.Match(DocumentCode.Read(Page), "`chronik (topic create [^`]+)`").Groups[1].Value);
        foreach (string goods in Orders) await Broker.ProduceAsync("orders", "anna", goods);
        PageProgram program = PageProgram.Of(Page);

        // The second order's records reach the broker, and its transaction stays open.
        PageProgram failing = program.With("producer.CommitTransaction();", """
            producer.Flush(timeout);
            if (order.Message.Value == "cups") throw new ApplicationException();
            producer.CommitTransaction();
            """);
        TaskCompletionSource enter = new();
        await Assert.ThrowsAsync<ApplicationException>(() => failing.RunAsync(Broker.BootstrapServers, () => enter.Task));
        enter.SetResult();
        await AssertHandledAsync(["tea"]);

        // The group waits 45 s for the failed consumer. The transaction may take 60 s, so it is the restart that aborts it.
        Broker.AdvanceTime(TimeSpan.FromSeconds(46));
        List<string> printed = await program.RunAsync(
            Broker.BootstrapServers, () => Broker.ReadAsync("parcels", atLeast: Orders.Length, Eventually.Timeout));
        Assert.Equal(["committed cups", "committed milk"], printed);
        await AssertHandledAsync(Orders);
    }

    private async Task AssertHandledAsync(string[] orders)
    {
        foreach ((string topic, string text) in ((string, string)[])[("invoices", "pay for"), ("parcels", "pack")])
        {
            IReadOnlyList<BrokerRecord> records = await Broker.ReadAsync(topic, atLeast: orders.Length, Eventually.Timeout);
            Assert.Equal(orders.Select(goods => $"anna: {text} {goods}"), records.Select(record => $"{record.Key}: {record.Value}"));
        }
    }
}
