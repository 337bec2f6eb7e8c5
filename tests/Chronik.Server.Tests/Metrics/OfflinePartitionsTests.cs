using System.Text.RegularExpressions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server.Tests.Metrics;

[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class OfflinePartitionsTests
{
    [Fact]
    public async Task Each_node_counts_a_partition_whose_replicas_are_all_down()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "safe", partitions: 3, replicas: 3);
        NewTopic single = new() { Name = "single", Assignments = [new PartitionAssignment(0, [new NodeId(3)])] };
        await TestCluster.ApplyAsync(cluster[1].Node!, new CreateTopics([single]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => host.Node!.Metadata.Topics.ContainsKey("single")));
        await AllCountAsync(cluster, 0);

        await cluster.StopAsync(3);
        await AllCountAsync(cluster, 1);

        await cluster.BeginAsync(3, expect: 3);
        await cluster[3].Ready.WaitAsync(Eventually.Timeout);
        await AllCountAsync(cluster, 0);
    }

    private static async Task AllCountAsync(TestCluster cluster, int count)
    {
        string series = $@"\nchronik_cluster_partitions_offline\S* {count}\b";
        foreach (ChronikHost host in cluster.Hosts)
            await Eventually.TrueAsync(async () => Regex.IsMatch((await Scrape.OfAsync(host)).Text, series));
    }
}
