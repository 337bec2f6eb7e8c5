using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.Model;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>
/// The steps of docs/operate/upgrades.md, from the program of the last release. Single threads of the nodes stall at random.
/// </summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class ReleaseUpgradeTests(ITestOutputHelper output)
{
    [StarvedUpgradeFact]
    public async Task All_features_go_on_while_nodes_are_upgraded_and_one_goes_back()
    {
        string old = Requirements.OldBuild!;
        await using AllFeatures features = new(nodes: 3, output);
        IReadOnlyList<NodeProcess> nodes = features.Cluster.Nodes;
        string starve = await PreloadLibrary.CompileAsync("Soak/starve.c");
        foreach (NodeProcess node in nodes) (node.Program, node.Preload) = (old, starve);
        await features.RunAsync("upgrade", async () =>
        {
            foreach (NodeProcess node in nodes) await RestartAsync(node, Shell.Chronik);
            await RestartAsync(nodes[1], old);
            await RestartAsync(nodes[1], Shell.Chronik);
            await features.Cluster.ChangeAsync("cluster", "level", $"{FeatureLevel.Newest}");
            await features.ProgressAsync();
        });

        async Task RestartAsync(NodeProcess node, string program)
        {
            Assert.Equal(0, await node.StopAsync());
            node.Program = program;
            await features.Cluster.StartAllAsync();
            await features.Scenario.RecoveredAsync(node.Id);
            await features.ProgressAsync();
        }
    }
}
