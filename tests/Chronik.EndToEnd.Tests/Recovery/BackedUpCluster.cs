using System.Text.Json.Nodes;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Starts clusters with an object store, and runs commands on them.</summary>
internal static class BackedUpCluster
{
    public static string[] SettingsOf(string store) =>
    [
        "--set", $"chronik.remote.store={store}", "--set", "chronik.remote.upload-interval=500ms",
        "--set", "chronik.broker.offsets.topic.num.partitions=2", "--set", "chronik.broker.transaction.state.log.num.partitions=1",
        "--set", "chronik.kafka.acls=log",
    ];

    public static async Task<TestCluster> StartAsync(int nodes, string store)
    {
        TestCluster cluster = new(nodes, _ => TestCluster.OnLoopback() with { RegistryPort = FreePort.Next() }, SettingsOf(store));
        await cluster.StartAllAsync();
        return cluster;
    }

    /// <param name="command">The words after "chronik".</param>
    public static Task<string> RunAsync(this NodeProcess node, string command, string? input = null) =>
        Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", $"{node.Kafka.Host}:{node.Kafka.Port}"], input);

    /// <summary>Does what `chronik cluster backup` does, without the time that a program needs to start.</summary>
    public static async Task BackUpAsync(this NodeProcess node)
    {
        using HttpClient http = new() { Timeout = Eventually.Timeout };
        using HttpResponseMessage answer = await http.PostAsync(new Uri($"http://{node.HttpAddress}/cluster/backup"), content: null);
        string lines = await answer.Content.ReadAsStringAsync();
        JsonNode result = JsonNode.Parse(lines.TrimEnd().Split('\n')[^1])!;
        Assert.True((bool?)result["ended"] == true && result["fault"] is null, lines);
    }

    /// <summary>Waits until the store has all earlier changes.</summary>
    public static async Task CopiedAsync(this NodeProcess node)
    {
        using HttpClient http = new();
        await Eventually.TrueAsync(async () =>
        {
            JsonNode backup = JsonNode.Parse(await http.GetStringAsync(new Uri($"http://{node.HttpAddress}/cluster/status")))!["backup"]!;
            return (string?)backup["state"] == "UpToDate";
        }, "everything is copied");
    }
}
