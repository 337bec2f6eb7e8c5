using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Four nodes serve all features at once. First single nodes fail and partitions move, then all nodes are killed.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class SoakTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(Variable("CHRONIK_SOAK_SECONDS", 180));
    private static readonly int KillsOfAll = Variable("CHRONIK_SOAK_KILLS", 3);

    [LinuxFact]
    public async Task All_features_keep_their_promises_under_faults_and_nothing_leaks()
    {
        await using AllFeatures features = new(nodes: 4, output, "--set", "chronik.remote.keep-deleted=5s");
        Faults faults = new(features.Scenario, features.ProgressAsync);
        List<Growth> resources = Resources.Of(faults.Survivor, features.Store);
        await features.RunAsync("soak", async () =>
        {
            for (Stopwatch clock = Stopwatch.StartNew(); clock.Elapsed < Duration;)
            {
                foreach (Func<Task> fault in faults.Partial.Shuffle())
                {
                    await fault();
                    await features.ProgressAsync();
                    resources.ForEach(resource => resource.Sample());
                }
            }

            output.WriteLine(string.Join('\n', resources));
            for (int kill = 0; kill < KillsOfAll; kill++)
            {
                await faults.KillAllAsync();
                await features.ProgressAsync();
            }
        });
        Assert.All(resources, resource => resource.AssertLevel());
    }

    private static int Variable(string name, int otherwise) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, null) : otherwise;
}
