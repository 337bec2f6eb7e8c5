using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Recovery;
using Chronik.EndToEnd.Tests.Soak;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>Three nodes with a small heap and the default settings live through a year of fast clocks, and then lose all disks.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class YearTests(ITestOutputHelper output) : IDisposable
{
    private const int Months = 12;
    private const int DeploymentsInMonth = 5;
    private const int HeapBytes = 128 << 20;

    // Less than the default of 7 days for records, offsets and transactional ids. So each deployment meets those of the one before.
    private static readonly TimeSpan BetweenDeployments = TimeSpan.FromDays(365) / (Months * DeploymentsInMonth);

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-year-").FullName;
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly Report _report = new(firstSteadyMonth: Months / 2);

    private string Store => Path.Combine(_folder, "store");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [CompilerFact]
    public async Task Nothing_grows_in_the_second_half_and_the_backup_has_all_that_was_acknowledged()
    {
        Directory.CreateDirectory(Store);
        using FastClock clock = await FastClock.CreateAsync(_folder);
        await using TestCluster old = NewCluster(clock);
        await using TestCluster restored = NewCluster(clock);
        CopierLog copierLog = new();
        await using Rush rush = new(old, copierLog);
        Shop shop = new(old, clock);
        try
        {
            await LiveAsync(old, shop, clock);
            Say($"the year is over, at {clock.Now:yyyy-MM-dd}");
            Say($"under overload: {await rush.RunAsync()}");
            await LoseDisksAsync(old);
            await restored.StartAllAsync();
            await restored.Nodes[0].RunAsync("cluster restore --force");
            Say($"restored: {await shop.CompareAsync(restored)}, {await rush.CompareAsync(restored)}");
            IEnumerable<string> logs = old.Nodes.Concat(restored.Nodes).SelectMany(node => node.Lines);
            Assert.DoesNotContain(logs, line => line.Contains(nameof(OutOfMemoryException), StringComparison.Ordinal));
            _report.AssertFlat();
        }
        catch (Exception e)
        {
            string logs = FailureLogs.Keep("year", old, copierLog, rush.Findings);
            throw new XunitException($"The logs are in {logs}. {e.Message}\nThe restored cluster:\n{restored.Story()}", e);
        }
        finally
        {
            output.WriteLine($"{_report}");
        }
    }

    private async Task LiveAsync(TestCluster cluster, Shop shop, FastClock clock)
    {
        Census census = new(cluster, Store, _report);
        await cluster.StartAllAsync();
        await shop.OpenAsync();
        for (int month = 1; month <= Months; month++)
        {
            for (int deployment = 0; deployment < DeploymentsInMonth; deployment++)
            {
                await shop.CrashAsync();
                clock.Advance(BetweenDeployments);
                await shop.DeployAsync();

                // In a real week, the store would get all records. Here the next step of the clock could expire them first.
                await cluster.Nodes[0].BackUpAsync();
            }

            await census.CountAsync();
            bool isPlanned = month % 2 == 0;
            NodeProcess node = cluster.Nodes[isPlanned ? 1 : 2];
            if (isPlanned) Assert.Equal(0, await node.StopAsync());
            else node.Kill();
            await census.StartAsync(node);
        }
    }

    private async Task LoseDisksAsync(TestCluster cluster)
    {
        await cluster.Nodes[0].RunAsync("cluster backup");
        Say((await cluster.Nodes[0].RunAsync("cluster verify")).TrimEnd());
        foreach (NodeProcess node in cluster.Nodes) node.Kill();
        foreach (NodeProcess node in cluster.Nodes) Directory.Delete(node.Data, recursive: true);
    }

    private TestCluster NewCluster(FastClock clock)
    {
        string[] backup = ["--set", $"chronik.remote.store={Store}", "--set", "chronik.broker.log.remote.storage.enable=true"];
        TestCluster cluster = new(3, null, [.. backup, .. FastClock.Settings]);
        foreach (NodeProcess node in cluster.Nodes)
        {
            clock.Install(node);
            node.Variables["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}";
        }

        return cluster;
    }

    private void Say(string text) => output.WriteLine($"{_watch.Elapsed.TotalSeconds:0} s: {text}");
}
