using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Chronik.Server.Tests;

/// <summary>The command line of <c>chronik cluster</c>: what it sends to a node, and what it prints.</summary>
public sealed class ClusterCommandTests : IAsyncLifetime
{
    private const string Failures = "GET /api/v1/failures";

    private const string Status = """
        {"clusterId":"c1","level":4,"answeredBy":1,"controller":1,"problem":null,
         "quorum":{"leader":1,"epoch":3,"members":[{"node":1,"isVoter":true,"lag":0},{"node":2,"isVoter":false,"lag":7}]},
         "nodes":[
          {"id":1,"state":"live","isLive":true,"isReachable":true,"isDraining":false,"isLeaving":false,"isStopping":false,"rack":"r1",
           "dataCenter":"d1","kafka":"KAFKA","akka":"a:2552","version":"0.3.0","newestLevel":4,"leaders":2,"preferredLeaders":2,
           "replicas":3,"stuck":0,"disk":{"directory":"/d","totalBytes":2147483648,"freeBytes":1073741824,"failure":null},"standby":null},
          {"id":2,"state":"draining","isLive":true,"isReachable":true,"isDraining":true,"isLeaving":false,"isStopping":false,"rack":null,
           "dataCenter":null,"kafka":"KAFKA","akka":"b:2552","version":null,"newestLevel":4,"leaders":1,"preferredLeaders":0,"replicas":2,
           "stuck":1,"disk":null,"standby":{"secondsBehind":null,"recordsBehind":5}}],
         "partitions":{"topics":1,"all":3,"underReplicated":1,"leaderless":0,"moving":1},
         "underReplicated":[{"topic":"t","partition":0,"leader":1,"replicas":[1,2],"isr":[1],"reason":"broker 2 is down"}],
         "moves":[{"topic":"t","partition":1,"from":[2],"to":[1],"fraction":0.25,"recordsLeft":5,"secondsLeft":30}],
         "balancer":{"isEnabled":true,"state":"moving","reason":null,"movesLeft":1,"secondsLeft":60},
         "transfers":[{"topic":"t","partition":1,"from":2,"to":1,"isWaiting":false,"bytesDone":1024,"bytesTotal":4096,"secondsLeft":null}]}
        """;

    private const string StatusText = """
        cluster c1, level 4, controller 1
        1 topics, 3 partitions: 1 under-replicated, 0 without a leader, 1 being moved
        metadata: led by 1 in epoch 3, members 1, 2 (listens) lacks 7
        balancer: moving, 1 partitions left, about 60 s

        node  state               rack   leaders  preferred  replicas  disk free           version  level  kafka
        1     live                d1/r1  2        2          3         1.0 GiB of 2.0 GiB  0.3.0    4      KAFKA
        2     draining (1 stuck)  -      1        0          2         ?                   ?        4      KAFKA
        tried from this machine: 2 of 2 advertised address(es) take connections (each running node's first listener only)
        standby 2 does not have everything yet; 5 records are missing
        moving t-1: 2 -> 1, 25 %, about 30 s
        filling t-1 on 1 from 2: 1 KiB of 4 KiB
        t-0: replicas 1,2, in sync 1: broker 2 is down

        """;

    private const string Plan = """
        {"moves":[{"topic":"t","partition":0,"from":[1],"to":[2],"reason":"spread","movesReplica":true}],"stuck":[],"reason":"it is off"}
        """;

    private const string Restore = """
        {"clusterId":"old","topics":[
         {"name":"t","partitions":2,"records":9,"missing":1,"latestUpload":"2026-12-24T18:00:00+00:00"},
         {"name":"u","partitions":1,"records":0,"missing":0,"latestUpload":null}]}
        """;

    private readonly ConcurrentQueue<string> _requests = [];
    private string _status = Status;
    private string _statusOfTopic = Status;
    private int _requestDuringStart; // Counted from 1.
    private WebApplication? _node;

    private string Address => new Uri(_node!.Urls.Single()).Authority;

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        _node = builder.Build();
        _node.Run(async context =>
        {
            string asked = $"{context.Request.Method} {context.Request.Path}{context.Request.QueryString}";
            _requests.Enqueue(asked);
            bool isRefused = asked.Contains("/nodes/7/", StringComparison.Ordinal);
            if (isRefused) context.Response.StatusCode = StatusCodes.Status409Conflict;
            bool isStarting = _requests.Count == _requestDuringStart;
            if (isStarting) context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync(asked switch
            {
                _ when isStarting => """{"ok":false,"error":null,"message":"the node is starting"}""",
                "GET /cluster/status" => WithAddress(_status),
                Failures => """{"blocked":[],"letters":[],"more":0,"isIncomplete":false}""",
                "GET /cluster/status?topic=t" => _statusOfTopic,
                "POST /cluster/balance?dry-run=true" => Plan,
                _ when asked.Contains("/restore", StringComparison.Ordinal) => Restore,
                _ => $$"""{"ok":{{(isRefused ? "false" : "true")}},"error":null,"message":"Told."}""",
            });
        });
        await _node.StartAsync();
    }

    public async Task DisposeAsync() => await _node!.DisposeAsync();

    [Theory]
    [InlineData("status", "GET /cluster/status", StatusText)]
    [InlineData("demote 2 --no-wait", "POST /cluster/nodes/2/demote", "Told.\n")]
    [InlineData("demote 2 --dry-run", "POST /cluster/nodes/2/demote?dry-run=true", "Told.\n")]
    [InlineData("demote 2 --cancel", "DELETE /cluster/nodes/2/demote", "Told.\n")]
    [InlineData("demote 2 --cancel --dry-run", "DELETE /cluster/nodes/2/demote?dry-run=true", "Told.\n")]
    [InlineData("drain 2 --no-wait", "POST /cluster/nodes/2/drain", "Told.\n")]
    [InlineData("remove 2 --no-wait", "POST /cluster/nodes/2/remove", "Told.\n")]
    [InlineData("standby 2 --wait --no-wait", "POST /cluster/nodes/2/standby", "Told.\n")]
    [InlineData("standby 2 --wait=false", "POST /cluster/nodes/2/standby", "Told.\n")]
    [InlineData("drain 2 --cancel", "DELETE /cluster/nodes/2/drain", "Told.\n")]
    [InlineData("remove --cancel 2", "DELETE /cluster/nodes/2/remove", "Told.\n")]
    [InlineData("standby 2 --cancel --json", "DELETE /cluster/nodes/2/standby", "{\"ok\":true,\"error\":null,\"message\":\"Told.\"}\n")]
    [InlineData("balance --no-wait --timeout=3", "POST /cluster/balance", "Told.\n")]
    [InlineData("balance --cancel", "DELETE /cluster/moves", "Told.\n")]
    [InlineData("balance --dry-run", "POST /cluster/balance?dry-run=true", """
        t-0: 1 -> 2  (spread)
        1 partitions would move, and 0 only get another preferred leader; nothing moves now: it is off

        """)]
    [InlineData("balance --dry-run --json", "POST /cluster/balance?dry-run=true", Plan + "\n")]
    [InlineData("restore --no-wait --json", "POST /cluster/restore", null)]
    [InlineData("restore --point --no-wait", "POST /cluster/restore?point=true", null)]
    [InlineData("restore --latest --no-wait", "POST /cluster/restore?latest=true", null)]
    [InlineData("restore --force --no-wait", "POST /cluster/restore?force=true", null)]
    [InlineData("restore --from s3://b/a&b --dry-run", "POST /cluster/restore/trial?from=s3%3A%2F%2Fb%2Fa%26b&dry-run=true", null)]
    [InlineData("restore --dry-run", "POST /cluster/restore?dry-run=true", """
        The object store has these topics of the cluster old:

          t, 2 partitions: 9 records, the last ones copied at 2026-12-24 18:00:00 UTC; 1 more are missing
          u, 1 partitions: no records in the store: it was empty, or they are lost

        There is no restore point, so transactions may come back in part, and groups may skip work.
        Later records are lost. Transactions that were still open are aborted.

        """)]
    [InlineData("add", "GET /cluster/status", """
        On the new machine, with a folder and addresses of its own:

          chronik --node-id 3 --data DIR --kafka HOST:9092 --akka HOST:2552 --seed a:2552 --seed b:2552


        """)]
    [InlineData("add 9 --json", "GET /cluster/status", """
        {"ok":true,"error":null,"message":"chronik --node-id 9 --data DIR --kafka HOST:9092 --akka HOST:2552 --seed a:2552 --seed b:2552"}

        """)]
    public async Task A_command_asks_the_node_and_prints_its_answer(string command, string request, string? output)
    {
        (int code, string printed, string errors) = await RunAsync(command);
        Assert.Equal((0, ""), (code, errors));
        Assert.Equal(request, Assert.Single(_requests, asked => asked != Failures));
        if (output is not null) Assert.Equal(WithAddress(output), printed);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_command_follows_an_operation_for_as_long_as_it_may()
    {
        (int code, string output, _) = await FollowAsync("cluster", "drain 2 --timeout 0.1");
        Assert.Equal(3, code);
        Assert.StartsWith(
            "Told.\nbroker 2: 2 replicas and 1 leaders left, 0 of 2 moved, 1 under way (t-1 25 %), about 60 s\n", output,
            StringComparison.Ordinal);
        Assert.EndsWith(
            "\nnot done in 0.1 s; it continues; chronik cluster drain 2 --cancel cancels it\n", output, StringComparison.Ordinal);
        (code, output, _) = await FollowAsync("cluster", "balance --timeout 0.1 --json");
        Assert.Equal(3, code);
        Assert.Contains(
            "{\"ended\":false,\"exitCode\":null,\"message\":\"moving: 1 partitions left, 1 under way (t-1 25 %), about 60 s\"}\n",
            output, StringComparison.Ordinal);
        Assert.EndsWith(
            ",\"exitCode\":3,\"message\":\"not done in 0.1 s; it continues; chronik cluster balance --cancel cancels it\"}\n", output,
            StringComparison.Ordinal);
        (_, output, _) = await FollowAsync("cluster", "add 5 --wait --timeout 0.1");
        Assert.Contains("waiting for broker 5", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3, 0, "60", 0, "t is restored and serves clients")]
    [InlineData(3, 1, "0.1", 3, "restoring t")]
    [InlineData(0, 0, "60", 3, "it was cancelled: t is deleted")]
    public async Task A_topic_is_restored_when_it_exists_and_has_leaders(int all, int leaderless, string timeout, int code, string said)
    {
        _statusOfTopic = Status.Replace("\"all\":3", $"\"all\":{all}", StringComparison.Ordinal)
            .Replace("\"leaderless\":0", $"\"leaderless\":{leaderless}", StringComparison.Ordinal);
        (int exit, string output, _) = await FollowAsync("topic", $"restore old --as t --timeout {timeout}");
        Assert.Equal(code, exit);
        Assert.Contains(said, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_keeps_following_while_its_node_starts_again()
    {
        _requestDuringStart = 2;
        (int code, string output, string errors) = await RunAsync("restore --no-wait=false");
        Assert.Equal((0, ""), (code, errors));
        Assert.EndsWith("the node is starting\nall partitions are restored and serve clients\n", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "\"0.4.0\"", "is up to date")]
    [InlineData(1, "\"0.4.0\"", "may be behind; some partitions have no leader that answers")]
    [InlineData(0, "null", "may be behind; some partitions have no leader that answers")]
    public async Task A_backup_is_up_to_date_only_if_all_leaders_say_so(int leaderless, string versionOfLeader, string state)
    {
        _status = Status.Insert(1, """ "backup":{"store":"/b","secondsBehind":0,"pendingBytes":0,"lostObjects":0,"problem":null},""")
            .Replace("\"leaderless\":0", $"\"leaderless\":{leaderless}", StringComparison.Ordinal)
            .Replace("\"version\":null", $"\"version\":{versionOfLeader}", StringComparison.Ordinal);
        Assert.Contains($"backup: /b {state}\n", (await RunAsync("status")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("drain 2")]
    [InlineData("remove 2")]
    [InlineData("restore")]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_status_of_a_starting_node_does_not_mean_done(string command)
    {
        JsonNode status = JsonNode.Parse(Status)!;
        status["nodes"]!.AsArray().RemoveAt(1);
        status["isStarting"] = true;
        _status = status.ToJsonString();
        (int code, string output, _) = await FollowAsync("cluster", $"{command} --timeout 0.1");
        Assert.Equal(3, code);
        Assert.Contains("the node is starting", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 0, "replicas are balanced")]
    [InlineData(1, 3, "nothing is moved")]
    public async Task Balancing_is_done_when_a_balancer_that_is_off_has_no_moves_left(int movesLeft, int code, string said)
    {
        JsonNode status = JsonNode.Parse(Status)!;
        status["moves"] = new JsonArray();
        status["balancer"]!["state"] = "off";
        status["balancer"]!["movesLeft"] = movesLeft;
        _status = status.ToJsonString();
        (int exit, string output, _) = await FollowAsync("cluster", "balance");
        Assert.Equal(code, exit);
        Assert.Contains(said, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_status_of_a_starting_node_says_that_it_may_be_incomplete()
    {
        _status = Status.Insert(1, "\"isStarting\":true,");
        Assert.Contains("node 1 is starting, and may not know all", (await RunAsync("status")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Waiting_for_a_running_node_prints_no_command_to_start_it()
    {
        _status = Status.Replace("\"state\":\"moving\"", "\"state\":\"balanced\"", StringComparison.Ordinal);
        Assert.Equal(
            (0, "broker 1 is in the cluster already\nbroker 1 has 3 replicas and leads 2; replicas and leaders are balanced\n", ""),
            await RunAsync("add 1 --wait"));
        Assert.Contains("\"chronik --node-id 1 ", (await RunAsync("add 1 --wait --json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_is_an_error()
    {
        Assert.Equal((1, "", "chronik: Told.\n"), await RunAsync("drain 7"));
        Assert.Equal((1, "", "chronik: broker 2 is in the cluster already\n"), await RunAsync("add 2"));
    }

    [Theory]
    [InlineData(2, "")]
    [InlineData(0, "--help")]
    [InlineData(0, "-h")]
    [InlineData(0, "drain --help")]
    public async Task The_help_lists_the_options(int code, string command)
    {
        string[] args = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        (int exit, string output, _) = await ClusterShell.RunAsync(args);
        Assert.Equal(code, exit);
        string[] named = ["drain", "--http", "--command-config", "--no-wait", "--timeout", "--json"];
        foreach (string word in named) Assert.Contains(word, output, StringComparison.Ordinal);
    }

    /// <summary>The status tries the nodes' addresses, so they must be this test's own.</summary>
    private string WithAddress(string text) => text.Replace("KAFKA", Address, StringComparison.Ordinal);

    private Task<(int Code, string Output, string Errors)> RunAsync(string command) =>
        ClusterShell.RunAsync([.. command.Split(' '), "--http", Address]);

    /// <summary>With a short timeout, the node has only 1 s for each answer. If it needs longer, the command is repeated.</summary>
    private Task<(int Code, string Output, string Errors)> FollowAsync(string command, string arguments) => Eventually.GetAsync(
        () => ClusterShell.RunAsync(command, [.. arguments.Split(' '), "--http", Address], default),
        result => !(result.Output + result.Errors).Contains("does not answer", StringComparison.Ordinal));
}
