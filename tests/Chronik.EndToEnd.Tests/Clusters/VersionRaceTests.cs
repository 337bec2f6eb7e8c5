using System.Collections.Concurrent;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class VersionRaceTests(ITestOutputHelper output)
{
    private const string Topic = "accounts";

    private readonly ConcurrentDictionary<string, long> _seen = [];
    private readonly ConcurrentQueue<(int Client, string Value, string Answer)> _sent = [];
    private volatile bool _isOver;

    [ClientFact(Client.Java)]
    public async Task Three_clients_race_for_versions_while_leaders_are_killed_and_paused()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, Scenario.Settings);
        await cluster.Client.CreateTopicAsync(Topic, 1, replicas: 3, ("key.index", "versions"));
        using ThreeProducers producers = new(cluster);
        Task[] racers = [.. producers.All.Select((send, client) => RaceAsync(cluster, client, send))];
        try
        {
            foreach (bool kills in (bool[])[true, false, true, false])
            {
                await ProgressAsync(racers);
                NodeProcess leader = cluster[(await cluster.Client.LeadersAsync(Topic))[0]];
                if (kills) leader.Kill();
                else await leader.PauseAsync();
                await Eventually.TrueAsync(async () => await KeyVersion.ReadAsync(cluster, Topic, "k0") is not null);
                if (kills) leader.Start();
                else await leader.ResumeAsync();
                await leader.ReadyAsync();
            }

            await ProgressAsync(racers);
        }
        finally
        {
            _isOver = true;
        }

        await Task.WhenAll(racers);
        string log = await Shell.RunAsync("kcat", "-C", "-b", producers.Brokers, "-t", Topic, "-e", "-f", "%k %h %s\n");
        string[][] records = [.. log.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' '))];
        foreach (IGrouping<string, string> key in records.GroupBy(record => record[0], record => record[1]))
            Assert.Equal(key.Select((_, index) => $"chronik.version={index + 1}"), key);
        HashSet<string> stored = [.. records.Select(record => record[2])];
        string[] refused = [.. _sent.Where(one => one.Answer.Contains("Policy", StringComparison.Ordinal)).Select(one => one.Value)];
        Assert.Empty(_sent.Where(one => one.Answer == ThreeProducers.Written).Select(one => one.Value).Except(stored));
        Assert.NotEmpty(refused);
        Assert.Empty(refused.Intersect(stored));
        output.WriteLine($"{_sent.Count} sent, {stored.Count} stored, {refused.Length} conflicts");
    }

    private async Task ProgressAsync(Task[] racers)
    {
        int before = _sent.Count;
        await await Task.WhenAny([.. racers, Eventually.TrueAsync(() =>
            _sent.Skip(before).Where(one => one.Answer == ThreeProducers.Written).DistinctBy(one => one.Client).Count() == racers.Length)]);
    }

    private async Task RaceAsync(TestCluster cluster, int client, Func<HeaderRecord, Task<string>> send)
    {
        for (int number = 0; !_isOver; number++)
        {
            // With some keys that few want, the slowest client also wins now and then.
            string key = $"k{Random.Shared.Next(number % 2 == 0 ? 2 : 200)}";
            long seen = _seen.GetValueOrDefault(key);
            if (await KeyVersion.ReadAsync(cluster, Topic, key) is not { } version) continue;
            Assert.True(version >= seen, $"a read of {key} goes back from {seen} to {version}");
            string answer = await send(new HeaderRecord(Topic, key, $"{client}-{number}", "chronik.version", $"{version + 1}"));
            if (answer == ThreeProducers.Written) version++;
            _seen.AddOrUpdate(key, version, (_, other) => Math.Max(version, other));
            _sent.Enqueue((client, $"{client}-{number}", answer));
        }
    }
}
