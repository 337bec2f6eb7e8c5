using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;

namespace Chronik.Client.Tests;

/// <summary>Who gets a record that was resent for the group that failed.</summary>
public sealed class ResentRecordTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);

    private string Name => _queue.Name;

    [Theory]
    [InlineData("billing", false)]
    [InlineData("billing", false, "orders:billing")]
    [InlineData("billing", true, "orders:shipping")]
    [InlineData("billing", false, "orders:shipping", "orders:billing")]
    [InlineData("billing", false, "parcels:shipping")]
    [InlineData("billing", false, "orders", "")]
    [InlineData("a:b, ä\n", false, "orders:a:b, ä\n")]
    [InlineData("a", true, "orders:a:b, ä\n")]
    [InlineData(null, true, "orders:billing")]
    public void A_reader_skips_only_a_record_that_names_others_in_its_topic(string? group, bool skips, params string[] values)
    {
        ReadRecord record = new(0, 0, null, null, [.. values.Select(value => TextHeaders.Of(ResentHeader.Name, value))], 0);
        Assert.Equal(skips, ResentHeader.IsForOthers(record, "orders", group));
    }

    [Fact]
    public async Task Only_the_worker_that_failed_does_the_job_again()
    {
        await using ChronikClient client = ClientApp.Connect(_queue.Servers, Name, 1);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        ConcurrentQueue<string> runs = new();
        Task running = Task.WhenAll(((string[])["billing", "shipping"]).Select(group => client.ProcessAsync<string>(
            Name, $"{Name}.{group}", (job, _) =>
            {
                runs.Enqueue($"{group}:{job.Value}{string.Concat(job.Headers.Keys)}");
                return (group, job.Position.Offset) is ("shipping", 0) ? throw new RejectRecordException("no box") : Task.CompletedTask;
            }, cancellationToken: stop.Token)));
        await client.SendAsync(Name, "tea");
        await Eventually.GetAsync(() => broker.RunAsync($"dead-letter count dlq.{Name}"), answer => answer.Output != "");
        await Eventually.TrueAsync(() => runs.Contains("billing:tea"));
        await broker.OutputAsync($"dead-letter resend dlq.{Name} --all");
        await client.SendAsync(Name, "end");
        await Eventually.TrueAsync(() => runs.Contains("billing:end") && runs.Contains("shipping:end"));
        Assert.Equal(["billing:end", "billing:tea", "shipping:end", "shipping:tea", "shipping:tea"], runs.Order());
        Assert.Equal("tea\ntea\nend\n", await broker.OutputAsync($"consume {Name}"));
        await stop.CancelAsync();
        await running;
    }

    [Theory]
    [InlineData("subscription")]
    [InlineData("stream")]
    public async Task Subscriptions_and_streams_skip_the_records_of_other_groups(string kind)
    {
        await _queue.CreateAsync();
        await broker.OutputAsync($"produce {Name} -H {ResentHeader.Name}={Name}:others", "theirs");
        await broker.OutputAsync($"produce {Name} -H {ResentHeader.Name}={Name}:{Name}", "ours");
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(_queue.Servers));
        if (kind == "subscription") Subscribe(ChronikSubscription.Props<string>(Name, Name));
        if (kind == "stream") _ = ChronikSource.Create<string>(Name, Name).RunForeach(Take, app.System.Materializer());
        Received<string> first = await app.NextAsync<Received<string>>();
        Assert.Equal("ours", first.Value);
        Assert.Empty(first.Headers);

        void Subscribe(Props subscription) => app.System.ActorOf(Props.Create(() => new Parent(subscription, app)));

        void Take(Committable<Received<string>> one)
        {
            app.Add(one.Record);
            one.Ack();
        }
    }

    private sealed class Parent : ReceiveActor
    {
        public Parent(Props subscription, RemoteApp app)
        {
            Context.ActorOf(subscription);
            Receive<Received<string>>(record =>
            {
                app.Add(record);
                Sender.Tell(record.Ack);
            });
        }
    }
}
