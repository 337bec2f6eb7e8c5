using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>The operators' commands on a cluster that clients use.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class OperationTests(ITestOutputHelper output)
{
    private const int Partitions = 9;
    private const int Factor = 3;

    [Fact]
    public async Task Partitions_move_to_a_fourth_node_and_leave_it_when_it_is_removed()
    {
        await using TestCluster cluster = new(3, null, Scenario.Settings);
        await cluster.StartAllAsync();
        Workload workload = new(cluster.Client, Factor, Partitions);
        try
        {
            await workload.StartAsync();
            NodeProcess fourth = cluster.Add(4);
            fourth.Start();
            await fourth.ReadyAsync();
            await Eventually.TrueAsync(async () =>
            {
                List<MetadataResponse.MetadataResponsePartition> all = await PartitionsAsync(cluster);
                return all.All(partition => partition.ReplicaNodes.Count == Factor && partition.IsrNodes.Count == Factor)
                    && Nodes.All(node => all.Count(partition => partition.ReplicaNodes.Contains(node)) is >= 5 and <= 9)
                    && Nodes.All(node => all.Count(partition => partition.LeaderId == node) is >= 1 and <= 4);
            }, "nine partitions and their leaders are spread over four nodes");
            await workload.ProgressAsync();
            output.WriteLine(await ChronikAsync(cluster, "status"));

            output.WriteLine(await ChronikAsync(cluster, "drain", "4", "--timeout", "60"));
            await Eventually.TrueAsync(
                async () => (await PartitionsAsync(cluster)).TrueForAll(partition => !partition.ReplicaNodes.Contains(4)),
                "whichever broker is asked knows that node 4 is empty");
            await workload.ProgressAsync();
            output.WriteLine(await ChronikAsync(cluster, "remove", "4", "--timeout", "60"));
            Assert.Equal(0, await fourth.EndedAsync());
            await workload.ProgressAsync();
            output.WriteLine(await workload.CheckAsync());
        }
        catch (Exception e)
        {
            workload.Abandon();
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }
    }

    private static int[] Nodes => [1, 2, 3, 4];

    private static async Task<List<MetadataResponse.MetadataResponsePartition>> PartitionsAsync(TestCluster cluster) =>
        [.. (await cluster.Client.MetadataAsync(Workload.Topic)).Topics[0].Partitions];

    /// <summary>Runs the executable like an operator, with the first node's address.</summary>
    private static Task<string> ChronikAsync(TestCluster cluster, params string[] arguments) => Shell.RunAsync(
        Shell.Chronik, ["cluster", .. arguments, "--http", cluster[new NodeId(1)].HttpAddress]);
}
