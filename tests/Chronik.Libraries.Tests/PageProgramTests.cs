using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>The programs for Chronik.Client in docs/build do what their pages say. No other class shares the clock that one sets.</summary>
public sealed class PageProgramTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    private ChronikBroker Broker => fixture.Broker;

    private string Servers => Broker.BootstrapServers;

    [Fact]
    public async Task An_order_is_sent_as_JSON_with_its_key()
    {
        Assert.Equal(["On disk at offset 0"], await PageProgram.Of("docs/build/client.md").RunAsync(Servers));
        BrokerRecord order = Assert.Single(await Broker.ReadAsync("orders"));
        Assert.Equal(("anna", """{"goods":"tea"}"""), (order.Key, order.Value));
    }

    [Fact]
    public async Task A_second_attempt_of_a_job_writes_nothing()
    {
        await Broker.CreateTopicAsync("invoices", 1, ("key.index", "versions"));
        PageProgram worker = PageProgram.Of("docs/build/jobs-run-twice.md").With("public sealed class InvoiceSender", """
            await using ChronikClient client = new("localhost:9092");
            foreach (string order in (string[])["order-1", "order-1", "order-2"])
                await new InvoiceSender(client).HandleAsync(new Job<string>(order), CancellationToken.None);

            public sealed class InvoiceSender
            """);
        await worker.RunAsync(Servers);
        Assert.Equal(["order-1", "order-2"], (await Broker.ReadAsync("invoices")).Select(invoice => invoice.Key));
    }

    [Fact]
    public async Task A_reminder_arrives_later_unless_it_is_cancelled()
    {
        await Broker.CreateTopicAsync("reminders");
        await Broker.CreateTopicAsync("reminders-later", 1, ("schedule.target", "reminders"));
        PageProgram program = PageProgram.Of("docs/build/schedules.md");
        await program.RunAsync(Servers);
        await program.With("invoice-42", "invoice-43").With("Please pay", "Not cancelled").With("await client.CancelAsync", "//")
            .RunAsync(Servers);
        Assert.Empty(await Broker.ReadAsync("reminders"));

        // Records arrive in the order of their times, so the cancelled one would come first.
        Broker.AdvanceTime(TimeSpan.FromMinutes(11));
        Assert.Equal("Not cancelled", Assert.Single(await Broker.ReadAsync("reminders", atLeast: 1, Eventually.Timeout)).Value);
    }

    [Fact]
    public async Task A_balance_grows_unless_another_writer_comes_between_the_calls()
    {
        await Broker.CreateTopicAsync("accounts", 1, ("key.index", "versions"));
        PageProgram program = PageProgram.Of("docs/build/keys.md");
        await program.RunAsync(Servers);

        PageProgram overtaken = program.With("await client.PutAsync", "Console.ReadLine(); await client.PutAsync");
        await Assert.ThrowsAsync<VersionConflictException>(() => overtaken.RunAsync(Servers, readLine: () => program.RunAsync(Servers)));
        Assert.Equal(["10", "20"], (await Broker.ReadAsync("accounts")).Select(balance => balance.Value));
    }
}
