using System.Collections.Immutable;
using System.Net;
using System.Text;
using System.Text.Json;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server.Tests;

/// <summary>Operators' requests and commands to nodes in this process.</summary>
public sealed class ClusterOperationTests : IAsyncLifetime
{
    private readonly TestCluster _cluster = new();
    private readonly HttpClient _http = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_single_node_answers_operators_commands_or_refuses_them_with_the_reason()
    {
        ChronikHost host = await _cluster.StartAloneAsync([("chronik.node-id", "1")]);
        await TestCluster.CreateTopicAsync(host.Node!, "t", partitions: 3, replicas: 1);

        HttpStatusCode code;
        JsonElement status = default, node = default;
        await Eventually.TrueAsync(async () =>
        {
            // Facts that a node does not send in time are omitted.
            (code, status) = await AskAsync(host, HttpMethod.Get, "/cluster/status");
            Assert.Equal(HttpStatusCode.OK, code);
            node = Assert.Single(status.GetProperty("nodes").EnumerateArray());
            return node.GetProperty("disk").ValueKind != JsonValueKind.Null
                && status.GetProperty("balancer").ValueKind != JsonValueKind.Null;
        });
        Assert.Equal((1, "live", 3), (node.GetProperty("id").GetInt32(), Text(node, "state"), node.GetProperty("replicas").GetInt32()));
        Assert.True(node.GetProperty("disk").GetProperty("totalBytes").GetInt64() > 0);
        Assert.Equal(host.Node!.ClusterId, Text(status, "clusterId"));
        Assert.Equal(3, status.GetProperty("partitions").GetProperty("all").GetInt32());
        Assert.Equal("balanced", Text(status.GetProperty("balancer"), "state"));
        foreach ((string topic, int all) in ((string, int)[])[("t", 3), ("other", 0)])
        {
            (_, status) = await AskAsync(host, HttpMethod.Get, $"/cluster/status?topic={topic}");
            Assert.Equal(all, status.GetProperty("partitions").GetProperty("all").GetInt32());
        }

        // Impossible commands are refused with the reason, and change nothing.
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/1/drain", HttpStatusCode.Conflict, "the last one that is live");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/1/remove", HttpStatusCode.Conflict, "the last one that is live");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/7/drain", HttpStatusCode.NotFound, "No broker has the id 7");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/x/drain", HttpStatusCode.BadRequest, "x is not the id");
        await RefusedAsync(host, HttpMethod.Get, "/cluster/nodes/1/drain", HttpStatusCode.MethodNotAllowed, "POST, DELETE");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/1/demote", HttpStatusCode.Conflict, "No other broker can lead");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/7/demote?dry-run=true", HttpStatusCode.NotFound, "No broker has the id");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/1/demote?dry-run", HttpStatusCode.BadRequest, "true or false");
        await RefusedAsync(host, HttpMethod.Delete, "/cluster/nodes/1/demote?dryrun=true", HttpStatusCode.BadRequest, "dryrun is not");
        await RefusedAsync(host, HttpMethod.Get, "/cluster/balance", HttpStatusCode.MethodNotAllowed, "POST");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/nodes/1/remove?dry-run=true", HttpStatusCode.BadRequest, "there are: none");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/balance?dry-run=perhaps", HttpStatusCode.BadRequest, "true or false");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/balance?rehearse=true", HttpStatusCode.BadRequest, "there are: dry-run");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/level?level=high", HttpStatusCode.BadRequest, "level=high");
        await RefusedAsync(host, HttpMethod.Post, "/cluster/level?level=77", HttpStatusCode.Conflict, "77");
        await RefusedAsync(host, HttpMethod.Get, "/cluster/nothing", HttpStatusCode.NotFound, "/cluster/status");
        Assert.False(host.Node.Metadata.Brokers[new NodeId(1)].IsDraining);

        // Pages of other sites are refused, too.
        const string Balance = "/cluster/balance";
        (string, string) foreign = ("Origin", "https://evil.example");
        await RefusedAsync(host, HttpMethod.Post, Balance, HttpStatusCode.Forbidden, "https://evil.example", foreign);
        await RefusedAsync(host, HttpMethod.Post, Balance, HttpStatusCode.Forbidden, "cross-site", ("Sec-Fetch-Site", "cross-site"));
        await RefusedAsync(
            host, HttpMethod.Post, Balance, HttpStatusCode.Forbidden, "content type", content: "application/x-www-form-urlencoded");
        const string Rebound = "evil.example:9644";
        await RefusedAsync(
            host, HttpMethod.Post, Balance, HttpStatusCode.Forbidden, "chronik.http-hosts", ("Origin", $"http://{Rebound}"), name: Rebound);
        await RefusedAsync(
            host, HttpMethod.Post, Balance, HttpStatusCode.Forbidden, "evil.example", ("Sec-Fetch-Site", "same-origin"), name: Rebound);

        // A page whose own name points to this node's address gets no answer, although its browser sends no header that reveals the page.
        await RefusedAsync(host, HttpMethod.Get, "/cluster/status", HttpStatusCode.Forbidden, "chronik.http-hosts", name: Rebound);
        foreach (string path in (string[])["/", "/api/v1/cluster", "/metrics", "/elsewhere"])
            Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync(host, path, Rebound));

        // Probes may use any name. The command line and Prometheus use addresses, or names that no other site can have.
        Assert.Equal(HttpStatusCode.OK, await StatusOfAsync(host, "/health/live", Rebound));
        string[] names = ["10.1.2.3:9644", "[::1]:9644", "localhost:9644", $"{Environment.MachineName}:9644", "kafka1:9644"];
        foreach (string name in names) Assert.Equal(HttpStatusCode.OK, await StatusOfAsync(host, "/api/v1/cluster", name));
        (code, _) = await AskAsync(host, HttpMethod.Post, $"{Balance}?dry-run=true", name: "kafka1:9644");
        Assert.Equal(HttpStatusCode.OK, code);
        (string, string) own = ("Origin", host.HttpAddress.ToString().TrimEnd('/'));
        (code, _) = await AskAsync(host, HttpMethod.Post, Balance, own, "application/json");
        Assert.Equal(HttpStatusCode.OK, code);

        // The same with the command.
        (int exit, string? text) = await RunAsync(host, "status");
        Assert.Equal(0, exit);
        Assert.Contains("controller 1", text, StringComparison.Ordinal);
        Assert.Contains("3 partitions: 0 under-replicated", text, StringComparison.Ordinal);
        (exit, text) = await RunAsync(host, "status", "--json");
        Assert.Equal((0, 1), (exit, JsonDocument.Parse(text).RootElement.GetProperty("controller").GetInt32()));
        (exit, text) = await RunAsync(host, "drain", "1");
        Assert.Equal(1, exit);
        Assert.Contains("chronik: Broker 1 is the last one", text, StringComparison.Ordinal);
        (exit, text) = await RunAsync(host, "balance");
        Assert.Equal(0, exit);
        Assert.Contains("replicas and leaders are balanced", text, StringComparison.Ordinal);
        (exit, text) = await RunAsync(host, "balance", "--dry-run");
        Assert.Equal(0, exit);
        Assert.Contains("0 partitions would move", text, StringComparison.Ordinal);
        (exit, text) = await RunAsync(host, "add");
        Assert.Equal(1, exit);
        Assert.Contains("--akka", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("there is no command cluster drian; did you mean drain?", "drian")]
    [InlineData("cluster drain needs the id of a broker", "drain")]
    [InlineData("cluster drain one: is not the id of a broker", "drain", "one")]
    [InlineData("cluster drain has no --dry-run", "drain", "1", "--dry-run")]
    [InlineData("there is no option --jsno; did you mean --json?", "status", "--jsno")]
    [InlineData("--timeout needs a value", "balance", "--timeout")]
    [InlineData("--timeout soon: must be a number of seconds", "balance", "--timeout", "soon")]
    public async Task An_invalid_command_is_explained(string message, params string[] args)
    {
        Assert.Equal((2, "", $"chronik: {message}\n"), await ClusterShell.RunAsync(args));
    }

    [Fact]
    public async Task An_unreachable_node_is_named()
    {
        (int code, _, string errors) = await ClusterShell.RunAsync(["status", "--http", "127.0.0.1:1"]);
        Assert.Equal(1, code);
        Assert.Contains("http://127.0.0.1:1 does not answer", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ctrl_C_ends_a_command_that_waits_for_a_node()
    {
        string[] args = ["drain", "1", "--http", "127.0.0.1:1"];
        Assert.Equal(130, (await ClusterShell.RunAsync(args, new CancellationToken(canceled: true))).Code);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_node_joins_gets_its_share_is_drained_and_removed()
    {
        ChronikHost first = await _cluster.BeginAsync(1, expect: 1, more: TestCluster.AkkaAt(0));
        await first.Ready.WaitAsync(Eventually.Timeout);
        await TestCluster.CreateTopicAsync(first.Node!, "t", partitions: 6, replicas: 1);
        (int exit, string? text) = await RunAsync(first, "add");
        Assert.Equal(0, exit);
        Assert.Matches(@"--node-id 2 --data DIR --kafka HOST:9092 --akka HOST:(\d+) --seed \S+:\1\b", text);
        Assert.Contains($"--seed 127.0.0.1:{first.AkkaPort}", text, StringComparison.Ordinal);

        ChronikHost second = await _cluster.BeginAsync(2, expect: 1, more: TestCluster.AkkaAt(0));
        (exit, text) = await RunAsync(first, "add", "2", "--wait");
        Assert.True(exit == 0, text);
        Assert.Contains("broker 2 has 3 replicas", text, StringComparison.Ordinal);
        await second.Ready.WaitAsync(Eventually.Timeout);

        // Through the node itself, which is not the controller.
        (exit, text) = await RunAsync(second, "drain", "2");
        Assert.True(exit == 0, text);
        Assert.Contains("broker 2 is empty", text, StringComparison.Ordinal);
        ImmutableArray<PartitionImage> partitions = first.Node!.Metadata.Topics["t"].Partitions;
        Assert.All(partitions, partition => Assert.Equal(new NodeId(1), Assert.Single(partition.Replicas)));
        await RefusedAsync(first, HttpMethod.Post, "/cluster/nodes/1/drain", HttpStatusCode.Conflict, "the last one that is live");
        (exit, text) = await RunAsync(first, "drain", "2", "--cancel");
        Assert.Equal(0, exit);
        (exit, text) = await RunAsync(first, "balance");
        Assert.True(exit == 0, text);
        Assert.Equal(3, first.Node.Metadata.ReplicaCounts[new NodeId(2)]);

        (exit, text) = await RunAsync(first, "remove", "2", "--json");
        Assert.True(exit == 0, text);
        Assert.Contains("\"exitCode\":0", text, StringComparison.Ordinal);
        Assert.DoesNotContain(new NodeId(2), first.Node.Metadata.Brokers.Keys);
        await second.Ended.WaitAsync(Eventually.Timeout);
    }

    private static string? Text(JsonElement element, string name) => element.GetProperty(name).GetString();

    private static async Task<(int Exit, string Text)> RunAsync(ChronikHost host, params string[] args)
    {
        using CancellationTokenSource stop = new(Eventually.Timeout);
        (int exit, string output, string errors) =
            await ClusterShell.RunAsync([.. args, "--http", host.HttpAddress.Authority], stop.Token);
        return (exit, output + errors);
    }

    private async Task RefusedAsync(
        ChronikHost host, HttpMethod method, string path, HttpStatusCode expected, string words,
        (string Name, string Value)? header = null, string? content = null, string? name = null)
    {
        (HttpStatusCode code, JsonElement answer) = await AskAsync(host, method, path, header, content, name);
        Assert.Equal(expected, code);
        Assert.False(answer.GetProperty("ok").GetBoolean());
        Assert.Contains(words, Text(answer, "message"), StringComparison.Ordinal);
    }

    private async Task<HttpStatusCode> StatusOfAsync(ChronikHost host, string path, string name)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, new Uri(host.HttpAddress, path));
        request.Headers.Host = name;
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.StatusCode;
    }

    private async Task<(HttpStatusCode Code, JsonElement Answer)> AskAsync(
        ChronikHost host, HttpMethod method, string path, (string Name, string Value)? header = null, string? content = null,
        string? name = null)
    {
        using HttpRequestMessage request = new(method, new Uri(host.HttpAddress, path));
        if (name is not null) request.Headers.Host = name;
        if (header is { } one) request.Headers.TryAddWithoutValidation(one.Name, one.Value);
        if (content is not null) request.Content = new StringContent("", Encoding.UTF8, content);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return (response.StatusCode, JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement);
    }
}
