using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Recovery;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>A year of fast clocks in which the only setting is a store, and the worker is away for six weeks at a time.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class DefaultYearTests(ITestOutputHelper output) : IDisposable
{
    private const int Steps = 24;

    private static readonly TimeSpan Step = TimeSpan.FromDays(365) / Steps;

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-default-year-").FullName;

    private string[] Settings => ["--set", $"chronik.remote.store={Path.Combine(_folder, "store")}", .. FastClock.Settings];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [CompilerFact]
    public async Task Each_job_is_done_or_has_an_open_letter_and_each_key_has_its_last_value()
    {
        Directory.CreateDirectory(Path.Combine(_folder, "store"));
        using FastClock clock = await FastClock.CreateAsync(_folder);
        await using TestCluster old = new(nodes: 0);
        await using TestCluster restored = new(3, null, Settings);
        PostOffice office = new();
        try
        {
            await LiveAsync(old, office, clock);
            await old.Nodes[0].RunAsync("cluster backup");
            await old.Nodes[0].RunAsync("cluster verify");
            foreach (NodeProcess node in old.Nodes) Lose(node);

            foreach (NodeProcess node in restored.Nodes) clock.Install(node);
            await restored.StartAllAsync();
            await restored.Nodes[0].RunAsync("cluster restore --force");
            clock.Advance(Step);
            output.WriteLine($"restored: {await office.CompareAsync(restored)}");
        }
        catch (Exception e)
        {
            throw new XunitException($"At {clock.Ahead.Days} days: {e.Message}\n{old.Story()}\nRestored:\n{restored.Story()}", e);
        }
    }

    private static void Lose(NodeProcess node)
    {
        node.Kill();
        Directory.Delete(node.Data, recursive: true);
    }

    private static Task AwaitThreeCopiesAsync(TestCluster cluster) => Eventually.GetAsync(
        async () =>
        {
            ClusterClient client = new([.. cluster.Nodes.Select(node => node.Kafka)]);
            return (await client.AskAnyAsync(new Protocol.Messages.MetadataRequest { Topics = null }, 12)).Topics
                .Where(topic => topic.Partitions.Any(partition => partition.IsrNodes.Count < 3)).Select(topic => topic.Name).ToArray();
        },
        lacking => lacking.Length == 0);

    private static async Task DeleteAndUndoAsync(TestCluster cluster, string topic)
    {
        await cluster.ChangeAsync("topic", "delete", topic);
        await cluster.Nodes[0].RunAsync($"topic restore {topic} --as {topic}");
    }

    private async Task LiveAsync(TestCluster cluster, PostOffice office, FastClock clock)
    {
        List<string> arguments = [.. Settings];
        clock.Install(cluster.Add(1, arguments: arguments));
        await cluster.StartAllAsync();
        await office.OpenAsync(cluster);
        for (int step = 1; step <= Steps; step++)
        {
            await cluster.Nodes[0].BackUpAsync(); // In real weeks, the store would get all records before they expire.
            clock.Advance(Step);
            await office.SendAsync(cluster);
            switch (step)
            {
                case 5:
                    arguments.AddRange(["--seed", cluster.Nodes[0].Akka]);
                    foreach (int id in (int[])[2, 3]) clock.Install(cluster.Add(id, arguments: [.. arguments]));
                    await cluster.StartAllAsync();
                    await AwaitThreeCopiesAsync(cluster);
                    break;
                case 8:
                    Lose(cluster.Nodes[0]);
                    arguments[^1] = cluster.Nodes[1].Akka;
                    await cluster.StartAllAsync();
                    await cluster.Nodes[0].PassesAsync("/health/ready?in-sync=true", "has caught up");
                    break;
                case 12:
                    await office.ResendAsync(cluster);
                    await PostOffice.AwaitExpiryAsync(cluster, clock);
                    break;
                case 17:
                    await DeleteAndUndoAsync(cluster, PostOffice.Jobs);
                    await DeleteAndUndoAsync(cluster, PostOffice.Accounts);
                    break;
            }

            // The last jobs still wait when all disks are lost.
            if (step % 3 == 0 && step < Steps) output.WriteLine($"day {clock.Ahead.Days}: {await office.CompareAsync(cluster)}");
        }
    }
}
