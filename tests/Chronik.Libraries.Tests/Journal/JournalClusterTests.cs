using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class JournalClusterTests
{
    [Fact]
    public async Task One_of_two_incarnations_wins_while_the_leader_is_cut_off()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await using RemoteApp left = await JournalFixture.StartAsync(cluster.BootstrapServers, "shop");
        int leader = await cluster.LeaderOfAsync("shop-events");
        await using RemoteApp right = await JournalFixture.StartAsync(cluster.BootstrapServers.Split(',')[leader - 1], "shop");
        Notebook one = await Notebook.OpenAsync(left.System, "cart");
        await one.WriteAsync("before");
        Notebook two = await Notebook.OpenAsync(right.System, "cart");
        Task<EventEnvelope> projected = right.System.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier)
            .AllEvents(Offset.NoOffset()).Skip(1).RunWith(Sink.First<EventEnvelope>(), right.System);

        foreach (int other in Enumerable.Range(1, 3).Where(node => node != leader)) cluster.CutLink(leader, other);
        object[] answers = await Task.WhenAll(one.WriteAsync("left"), two.WriteAsync("right"));

        Assert.Single(answers, 2L);
        ChronikJournalException failure = Assert.Single(answers.OfType<ChronikJournalException>());
        Assert.True(failure.IsConflict, failure.Message);
        string winner = answers[0] is long ? "left" : "right";
        Assert.Equal($"before {winner}", (await Notebook.OpenAsync(right.System, "cart")).Recovered);
        Assert.Equal(winner, (await projected.WaitAsync(Notebook.Patience)).Event);
    }

    [Fact]
    public async Task Events_and_snapshots_survive_the_restart_of_a_hosted_broker()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("chronik-journal");
        try
        {
            await using (RemoteApp first = await StartAsync())
            {
                Notebook actor = await Notebook.OpenAsync(first.System, "cart");
                await actor.WriteAsync("a");
                await actor.AskAsync(new Notebook.Save("a"));
                await actor.WriteAsync("b");
            }

            await using RemoteApp second = await StartAsync();
            Assert.Equal("[a] b", (await Notebook.OpenAsync(second.System, "cart")).Recovered);
        }
        finally
        {
            data.Delete(recursive: true);
        }

        Task<RemoteApp> StartAsync() =>
            RemoteApp.StartAsync(akka => akka.WithChronik(o => (o.Port, o.Data) = (0, data.FullName)).WithChronikJournal("shop"));
    }
}
