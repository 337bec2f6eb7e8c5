using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.EndToEnd.Tests.Commands;
using Chronik.Protocol.Messages;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>The chart's pods as processes, with the commands of docs/operate/kubernetes.md. Prints the longest pause of writes.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class PodTests(ITestOutputHelper output)
{
    private const int Partitions = 6;
    private const short DefaultReplicas = -1;
    private const int BacklogMebibytes = 32;

    [HelmFact]
    public async Task Nothing_is_lost_through_one_three_five_and_three_pods_and_a_rollout()
    {
        await using TestCluster cluster = new(nodes: 0);
        using Operator admin = new();
        StatefulSet set = new(cluster, podsMax: 5);
        ClusterClient client = new([.. set.Pods.Take(3).Select(pod => pod.Kafka)]);
        Workload workload = new(client, DefaultReplicas, Partitions, keptTopics: 10, madeReplicas: DefaultReplicas);
        Backlog backlog = new(cluster.Brokers);
        string http = $"--http {set.Pods[0].HttpAddress}";
        try
        {
            await set.ScaleAsync(1);
            await client.CreateTopicAsync(Backlog.Topic, Partitions, DefaultReplicas);
            await backlog.WriteAsync(BacklogMebibytes);
            await workload.StartAsync();

            await MeasureAsync("1 to 3 pods, with a restart of the only replica", () => set.ScaleAsync(3));
            await MeasureAsync("1 to 3 replicas", () => SettledAsync(client, pods: 3));
            await MeasureAsync("3 to 5 pods", async () =>
            {
                await set.ScaleAsync(5);
                await SettledAsync(client, pods: 5);
            });
            await MeasureAsync("5 to 3 pods", async () =>
            {
                foreach (int pod in (int[])[4, 3])
                {
                    await admin.RunAsync($"cluster drain {pod} {http}");
                    await admin.ShowsAsync($"cluster can-stop {pod} {http}");
                    await set.ScaleAsync(replicas: pod);
                    await admin.RunAsync($"cluster remove {pod} {http}");
                }

                await SettledAsync(client, pods: 3);
            });
            await MeasureAsync("rollout", () => set.RollOutAsync(whileDown: () => backlog.WriteAsync(BacklogMebibytes)));

            output.WriteLine(await workload.CheckAsync());
            await backlog.CheckAsync(Partitions);
        }
        catch (Exception e)
        {
            workload.Abandon();
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }

        async Task MeasureAsync(string phase, Func<Task> run)
        {
            long since = Stopwatch.GetTimestamp(), stepSince = since;
            set.Passed = step =>
            {
                output.WriteLine($"  {step}: {workload.GapOf(Enumerable.Range(0, Partitions), stepSince)}");
                stepSince = Stopwatch.GetTimestamp();
            };
            await run();
            await workload.ProgressAsync();
            Gap pause = workload.GapOf(Enumerable.Range(0, Partitions), since);
            output.WriteLine($"{phase}: took {Stopwatch.GetElapsedTime(since).TotalSeconds:0} s, longest pause of writes {pause}");
        }
    }

    /// <summary>Waits until one cluster has all pods, each pod has replicas, and each partition has three replicas in sync.</summary>
    private static Task SettledAsync(ClusterClient client, int pods) => Eventually.TrueAsync(async () =>
    {
        MetadataResponse all = await client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
        string[] unsettled =
        [
            .. all.Topics.Where(topic => topic.Partitions.Exists(one => one.ReplicaNodes.Count != 3 || one.IsrNodes.Count != 3))
                .Select(topic => topic.Name!),
        ];
        if (unsettled.Length > 0) throw new RetryException($"not three replicas in sync: {string.Join(", ", unsettled)}");
        IEnumerable<int> holders = all.Topics.SelectMany(topic => topic.Partitions).SelectMany(one => one.ReplicaNodes).Distinct();
        return all.Brokers.Count == pods && holders.Count() == pods;
    }, $"{pods} pods share all partitions");
}
