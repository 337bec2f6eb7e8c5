using Akka;
using Akka.Streams.Dsl;

namespace Chronik.Hosting.Tests;

[Collection(nameof(RemoteApplications))]
public sealed class StreamTests(RemoteFixture remote)
{
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_source_stops_at_its_limit_and_commits_only_up_to_a_missing_ack()
    {
        Task<long> last;
        await using (RemoteApp app = await remote.StartAsync("gap"))
        {
            await FillAsync(app, "gap");
            last = ChronikSource.Create<string>("gap", "gap", maxInFlight: 5).RunAggregate(0L, (_, one) =>
            {
                if (one.Record.Offset != 3) one.Ack();
                if (one.Record.Offset == 7) app.Add(one.Record);
                return one.Record.Offset;
            }, app.System);
            await app.NextAsync<Received<string>>();
            await FillAsync(app, "gap"); // Meanwhile, a source without a limit would go on.
            await IActorCluster.Of(app.System).Subscriptions.StopAsync();
            Assert.Equal(7, await last.WaitAsync(Eventually.Timeout));
        }

        await using RemoteApp next = await remote.StartAsync("gap");
        _ = ChronikSource.Create<string>("gap", "gap").RunForeach(one => next.Add(one.Record), next.System);
        Assert.Equal(3, (await next.NextAsync<Received<string>>()).Offset);
    }

    [Fact]
    public async Task A_flow_writes_in_order_and_the_next_run_continues_after_the_last_ack()
    {
        await using RemoteApp app = await remote.StartAsync("from", change: o => o.Topics["to"] = 1);
        await FillAsync(app, "from");
        Source<(Committable<Received<string>> Element, Produced Written), NotUsed> copy = ChronikSource.Create<string>("from", "copy")
            .Take(20)
            .Via(ChronikFlow.Create("to", (Committable<Received<string>> one) => new Produce<string>(null, one.Record.Value)));
        for (int run = 0; run < 2; run++)
        {
            await copy.RunForeach(done =>
            {
                Assert.Equal($"{done.Written.Offset}", done.Element.Record.Value);
                done.Element.Ack();
            }, app.System).WaitAsync(Eventually.Timeout);
        }
    }

    [Fact]
    public async Task A_record_that_cannot_be_written_or_read_fails_the_stream()
    {
        await using RemoteApp app = await remote.StartAsync("bad");
        Exception missing = await Assert.ThrowsAnyAsync<Exception>(() => FillAsync(app, "nosuch"));
        Assert.Contains("no topic nosuch", missing.Message, StringComparison.Ordinal);
        await FillAsync(app, "bad");
        Task reading = ChronikSource.Create<Order>("bad", "bad").RunForeach(one => app.Add(one.Record), app.System);
        Exception unreadable = await Assert.ThrowsAnyAsync<Exception>(() => reading.WaitAsync(Eventually.Timeout));
        Assert.Contains("offset 0 is unreadable", unreadable.Message, StringComparison.Ordinal);
    }

    private static async Task FillAsync(RemoteApp app, string topic) => await Source.From(Enumerable.Range(0, 50))
        .Select(n => new Produce<string>(null, $"{n}"))
        .RunWith(ChronikSink.Create<string>(topic, maxInFlight: 8), app.System).WaitAsync(Eventually.Timeout);
}
