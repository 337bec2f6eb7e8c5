using System.Net;
using System.Text.Json;
using Chronik.Metadata;
using Chronik.Server.Tests.Metrics;

namespace Chronik.Server.Tests;

/// <summary>One broker that grows to three, as its operator sees it.</summary>
public sealed class GrowthTests
{
    private const string Cure = "chronik topic replicas orders 3";

    private static readonly string[] Wait = ["--wait", "--timeout", $"{Eventually.Timeout.TotalSeconds}"];

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_grown_cluster_names_what_is_at_risk_and_says_when_a_node_may_stop()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        ChronikHost first = cluster[1];
        using HttpClient http = new() { BaseAddress = first.HttpAddress };
        await TestCluster.CreateTopicAsync(first.Node!, "orders", partitions: 2, replicas: 1);
        await TestCluster.CreateTopicAsync(first.Node!, "payments", partitions: 2, replicas: -1);
        await Eventually.TrueAsync(async () => (await first.Node!.FindGroupCoordinatorAsync("billing")).Coordinator.IsSome);
        Assert.DoesNotContain("at risk", (await RunAsync(first, "cluster", "status")).Output, StringComparison.Ordinal);
        (int code, string output, _) = await RunAsync(first, "cluster", "can-stop", "1");
        Assert.Equal(3, code);
        Assert.Contains("orders (2 partitions): it has 1 replica", output, StringComparison.Ordinal);

        foreach (int id in (int[])[2, 3]) await cluster.BeginAsync(id, expect: 1);
        await Eventually.TrueAsync(() => ((string[])[TopicNames.ConsumerOffsets, "payments"])
            .SelectMany(topic => first.Node!.Metadata.Topics[topic].Partitions)
            .All(partition => partition is { IsMoving: false, Replicas.Length: 3 }));
        Assert.EndsWith(
            $"at risk: the loss of one node would stop 1 topic(s)\n  orders: it has 1 replica. Cure: {Cure}\n",
            (await RunAsync(first, "cluster", "status")).Output, StringComparison.Ordinal);
        await Eventually.TrueAsync(async () => await RisksAsync(http) == $"orders: {Cure}");
        await Eventually.TrueAsync(async () => (await Scrape.OfAsync(await TestCluster.ControllerAsync(cluster.Hosts))).Text
            .Contains($"chronik_topic_at_risk{{topic=\"orders\",loss=\"node\",cure=\"{Cure}\"}} 1\n", StringComparison.Ordinal));

        (code, output, _) = await RunAsync(first, Cure.Split(' ')[1..]);
        Assert.Equal(0, code);
        Assert.EndsWith("each partition of orders has 3 replica(s)\n", output, StringComparison.Ordinal);
        Assert.All(first.Node!.Metadata.Topics["orders"].Partitions, partition => Assert.Equal(3, partition.Replicas.Length));
        await Eventually.TrueAsync(async () => await RisksAsync(http) == "");
        (code, output, _) = await RunAsync(first, ["cluster", "can-stop", "3", .. Wait]);
        Assert.Equal((0, "node 3 may stop: all partitions work without it\n"), (code, output));

        await cluster.StopAsync(3);
        using HttpResponseMessage refused = await http.GetAsync("/cluster/nodes/2/can-stop");
        Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);

        ChronikHost again = await cluster.BeginAsync(3, expect: 1);
        Assert.Equal(0, (await RunAsync(again, ["cluster", "can-stop", "2", .. Wait])).Code); // That node is still starting.
        Uri probe = new(again.HttpAddress, "/health/ready?in-sync=true");
        await Eventually.TrueAsync(async () => (await http.GetAsync(probe)).IsSuccessStatusCode);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Small_partitions_get_their_replicas_many_at_a_time()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        ChronikHost first = cluster[1];
        await TestCluster.CreateTopicAsync(first.Node!, "orders", partitions: 60, replicas: 1);
        Task<(int Code, string Output, string Error)> raised = RunAsync(first, Cure.Split(' ')[1..]);
        int mostAtOnce = 0;
        while (await Task.WhenAny(raised, Task.Delay(5)) != raised)
            mostAtOnce = Math.Max(mostAtOnce, first.Node!.Metadata.Topics["orders"].Partitions.Count(partition => partition.IsMoving));
        Assert.Equal(0, (await raised).Code);
        Assert.InRange(mostAtOnce, 5, 60);
        Assert.All(first.Node!.Metadata.Topics["orders"].Partitions, partition => Assert.Equal(3, partition.Isr.Length));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_grown_cluster_gives_back_the_replicas_that_it_chose_and_says_so()
    {
        const string Lowered = "lowered to 2 until 3 brokers are in use: orders.";
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        ChronikHost first = cluster[1];
        foreach (int id in (int[])[2, 3]) await (await cluster.BeginAsync(id, expect: 1)).Ready.WaitAsync(Eventually.Timeout);
        await TestCluster.CreateTopicAsync(first.Node!, "orders", partitions: 3, replicas: -1);
        using HttpClient http = new() { BaseAddress = first.HttpAddress };
        using HttpResponseMessage dry = await http.PostAsync("/api/v1/nodes/3/drain?dry-run=true", null);
        string plan = await dry.Content.ReadAsStringAsync();
        Assert.Contains(Lowered, plan, StringComparison.Ordinal);
        Assert.DoesNotContain("cannot move", plan, StringComparison.Ordinal);

        Assert.Contains(Lowered, (await RunAsync(first, "cluster", "drain", "3", "--no-wait")).Output, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync(first, "cluster", "drain", "3", "--cancel")).Code);
        await Eventually.TrueAsync(() => first.Node!.Metadata.Topics["orders"].Partitions
            .All(partition => partition is { IsMoving: false, Isr.Length: 3 }));

        (int code, string output, string errors) = await RunAsync(first, ["cluster", "remove", "3", .. Wait]);
        Assert.True(code == 0, output + errors);
        Assert.Contains(Lowered, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Mistakes_are_refused_with_their_cause()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "orders", partitions: 1, replicas: 1);
        await RefusedAsync("cluster can-stop 7", 1, "No broker has the id 7");
        await RefusedAsync("topic replicas other 1", 1, "'other' does not exist");
        await RefusedAsync("topic replicas --all 3", 1, "3 replicas need as many brokers");
        foreach (string words in (string[])["3", "orders", "orders three", "--all orders 3", "orders pay 3"])
            await RefusedAsync($"topic replicas {words}", 2, "TOPIC COUNT or --all COUNT");
        using HttpClient http = new() { BaseAddress = cluster[1].HttpAddress };
        Assert.Equal(HttpStatusCode.BadRequest, (await http.GetAsync("/health/ready?in-sync=yes")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await http.PostAsync("/cluster/replicas?topic=orders&count=1", null)).StatusCode);

        async Task RefusedAsync(string line, int code, string cause)
        {
            (int Code, string Output, string Errors) result = await RunAsync(cluster[1], line.Split(' '));
            Assert.Equal(code, result.Code);
            Assert.Contains(cause, result.Errors, StringComparison.Ordinal);
        }
    }

    private static Task<(int Code, string Output, string Errors)> RunAsync(ChronikHost host, params string[] words) =>
        ClusterShell.RunAsync(words[0], [.. words[1..], "--http", host.HttpAddress.Authority], CancellationToken.None);

    /// <summary>As the console gets them.</summary>
    private static async Task<string> RisksAsync(HttpClient http)
    {
        using JsonDocument report = JsonDocument.Parse(await http.GetStringAsync("/api/v1/cluster"));
        JsonElement.ArrayEnumerator risks = report.RootElement.GetProperty("atRisk").EnumerateArray();
        return string.Concat(risks.Select(risk => $"{risk.GetProperty("topic")}: {risk.GetProperty("cure")}"));
    }
}
