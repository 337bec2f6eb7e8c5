using System.Net;
using System.Text.Json;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests;

/// <summary>What operators see of a node that should not lead.</summary>
[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class UnfitNodeTests : IAsyncLifetime
{
    private readonly MemoryDisk[] _disks = [new(), new(), new()];
    private readonly HttpClient _http = new();
    private readonly TestCluster _cluster;

    public UnfitNodeTests() => _cluster = new() { Disks = id => _disks[id - 1] };

    /// <summary>Node 3 leads the topics safe, with three replicas, and single.</summary>
    public async Task InitializeAsync()
    {
        for (int id = 1; id <= _disks.Length; id++) await _cluster.BeginAsync(id, _disks.Length, more: TestCluster.NoBalancer);
        foreach (ChronikHost host in _cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        NewTopic safe = new() { Name = "safe", Assignments = [new PartitionAssignment(0, [new NodeId(3), new NodeId(1), new NodeId(2)])] };
        NewTopic single = new() { Name = "single", Assignments = [new PartitionAssignment(0, [new NodeId(3)])] };
        foreach (NewTopic topic in (NewTopic[])[safe, single])
        {
            await TestCluster.ApplyAsync(_cluster[1].Node!, new CreateTopics([topic]), KafkaError.TopicAlreadyExists);
            await Eventually.TrueAsync(() => _cluster.Hosts.All(host => Locate(host, topic.Name) is { Leader.Value: 3 } location
                && location.Isr.Count == location.Replicas.Count));
        }
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_demoted_node_keeps_its_replicas_and_leads_only_what_no_other_can_until_that_is_cancelled()
    {
        Assert.Equal((0, "Broker 3 would be demoted.\n"), await RunAsync("demote", "3", "--dry-run"));
        Assert.False(_cluster[1].Node!.Metadata.Brokers[new NodeId(3)].IsDemoted);

        (int exit, string text) = await RunAsync("demote", "3");
        Assert.True(exit == 0, text);
        Assert.EndsWith("broker 3 keeps leading 1 partition(s) that no other node can lead better: single-0\n", text);
        Assert.NotEqual(new NodeId(3), Locate(_cluster[1], "safe")!.Leader);
        Assert.NotEqual(new NodeId(3), _cluster[1].Node!.Controller);

        await _cluster.StopAsync(3);
        await _cluster.BeginAsync(3, _disks.Length, more: TestCluster.NoBalancer);
        await _cluster[3].Ready.WaitAsync(Eventually.Timeout);
        await AssertShownAsync("demoted", "an operator has demoted it", HttpStatusCode.OK);
        Assert.Equal(2, _cluster[1].Node!.Metadata.ReplicaCounts[new NodeId(3)]);

        Assert.Equal((0, "Broker 3 may lead again.\n"), await RunAsync("demote", "3", "--cancel"));
        Assert.Equal((0, "Broker 3 may lead again. It was not demoted.\n"), await RunAsync("demote", "3", "--cancel"));
        await Eventually.TrueAsync(async () => !(await RunAsync("status")).Text.Contains("demoted", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_with_a_full_disk_is_named_and_stays_ready()
    {
        _disks[2].Free = 1 << 20;
        await AssertShownAsync("full-disk", "chronik.storage.reserve-bytes", HttpStatusCode.OK);
    }

    [Fact]
    public async Task A_node_whose_disk_hangs_is_named_and_is_not_ready()
    {
        // The disk stays locked while the fault waits, so its other calls hang, too.
        TaskCompletionSource healed = new();
        _disks[2].Fault = (_, operation, _) =>
        {
            if (operation is DiskOperation.Write or DiskOperation.Sync) healed.Task.Wait();
            return null;
        };
        try
        {
            NewTopic work = new() { Name = "work", PartitionCount = 1, ReplicationFactor = 3 };
            await TestCluster.ApplyAsync(_cluster[1].Node!, new CreateTopics([work]), KafkaError.TopicAlreadyExists);
            await AssertShownAsync("stalled", "has made no progress", HttpStatusCode.ServiceUnavailable);
        }
        finally
        {
            healed.SetResult();
        }

        await Eventually.TrueAsync(() => _cluster[3].WhyNotReady is null);
    }

    private static PartitionLocation? Locate(ChronikHost host, string topic) =>
        host.Node!.Metadata.Topics.TryGetValue(topic, out TopicImage? image) ? host.Node.Locate(image.Id, 0) : null;

    /// <summary>Checks the answers of node 3 and of a healthy node.</summary>
    private async Task AssertShownAsync(string reason, string words, HttpStatusCode readiness)
    {
        await Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage ready = await _http.GetAsync(new Uri(_cluster[3].HttpAddress, "/health/ready"));
            return ready.StatusCode == readiness && (await ready.Content.ReadAsStringAsync()).Contains(words, StringComparison.Ordinal);
        });
        string series = $"\nchronik_node_unfit{{otel_scope_name=\"Chronik.Node\",node_id=\"3\",reason=\"{reason}\"}} 1";
        await Eventually.TrueAsync(async () => (await Scrape.OfAsync(_cluster[3])).Text.Contains(series, StringComparison.Ordinal));
        foreach (ChronikHost host in (ChronikHost[])[_cluster[1], _cluster[3]])
        {
            await Eventually.TrueAsync(() => IsNamedAsync(host, "/cluster/status"));
            await Eventually.TrueAsync(() => IsNamedAsync(host, "/api/v1/cluster"));
        }

        await Eventually.TrueAsync(async () => await RunAsync("status") is (0, string text)
            && text.Contains($"live ({reason})", StringComparison.Ordinal) && text.Contains(words, StringComparison.Ordinal)
            && text.Contains("no other node can lead better: single-0", StringComparison.Ordinal));

        async Task<bool> IsNamedAsync(ChronikHost host, string path)
        {
            using JsonDocument answer = JsonDocument.Parse(await _http.GetStringAsync(new Uri(host.HttpAddress, path)));
            return answer.RootElement.GetProperty("nodes")[2].TryGetProperty("unfit", out JsonElement unfit)
                && unfit.ValueKind == JsonValueKind.Object && unfit.GetProperty("reason").GetString() == reason;
        }
    }

    private async Task<(int Exit, string Text)> RunAsync(params string[] args)
    {
        using CancellationTokenSource stop = new(Eventually.Timeout);
        (int exit, string output, string errors) =
            await ClusterShell.RunAsync([.. args, "--http", _cluster[1].HttpAddress.Authority], stop.Token);
        return (exit, output + errors);
    }
}
