using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>
/// Lives through the table of docs/operate/restore.md, and runs its commands as they are printed. It waits for two watches of 30 s.
/// </summary>
[Trait("Tier", "3")]
public sealed class BadDayTests : IDisposable
{
    private const string Records = "tea\nrye\n";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-bad-days-").FullName;
    private readonly List<string> _rows =
    [
        .. File.ReadLines(Path.Combine(Shell.Repository, "docs/operate/restore.md"))
            .TakeWhile(line => !line.StartsWith("##", StringComparison.Ordinal))
            .Where(line => line.StartsWith('|') && line.Contains("`chronik ", StringComparison.Ordinal)),
    ];

    private string Store => Directory.CreateDirectory(Path.Combine(_folder, "store")).FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [LinuxFact]
    public async Task Each_bad_day_ends_well()
    {
        await using (TestCluster cluster = await BackedUpCluster.StartAsync(3, Store))
        {
            await MakeMistakesAsync(cluster.Nodes[0]);
            await LoseDisksAsync(cluster);
        }

        await using (TestCluster fresh = await BackedUpCluster.StartAsync(1, Store))
        {
            await FollowAsync("All disks are lost", fresh.Nodes[0]);
            Assert.Equal(Records + "after the take-over\n", await fresh.Nodes[0].RunAsync("consume rescued"));
        }

        await LosePasswordAsync();
        Assert.Empty(_rows);
    }

    private async Task MakeMistakesAsync(NodeProcess node)
    {
        await node.RunAsync($"topic create orders -r 1 -c retention.ms=-1 -c message.timestamp.after.max.ms={long.MaxValue}");
        await node.RunAsync("produce orders --json", """{"value":"tea","timestamp":1801404000000}""" + "\n"); // 2027-01-31T14:00Z
        await node.RunAsync("produce orders --json", """{"value":"rye","timestamp":1801404600000}""" + "\n");
        await FollowAsync("garbage", node);
        Assert.Equal("tea\n", await node.RunAsync("consume orders-clean"));

        await node.RunAsync("topic empty orders");
        await FollowAsync("was emptied", node);
        Assert.Equal(Records, await node.RunAsync("consume orders-back"));

        await node.RunAsync("topic delete orders");
        await FollowAsync("was deleted", node);
        Assert.Equal(Records, await node.RunAsync("consume orders"));

        await node.CopiedAsync();
        Directory.Delete(Path.Combine(Store, "topics"), recursive: true);
        InvalidOperationException fault = await Assert.ThrowsAsync<InvalidOperationException>(() => node.RunAsync("cluster verify"));
        Assert.Contains("exit code 1\norders-0: the store lacks", fault.Message, StringComparison.Ordinal);
        await node.CopiedAsync();
        await FollowAsync("missing or damaged", node);
    }

    private async Task LoseDisksAsync(TestCluster cluster)
    {
        NodeProcess lost = cluster[(await cluster.Client.LeaderAsync("orders", 0)).Leader];
        NodeProcess left = cluster.Nodes.First(node => node != lost);
        lost.Kill(); // It has the only replica.
        await Eventually.TrueAsync(async () => (await left.RunAsync("cluster status")).Contains(" down "), "the node is down");
        await FollowAsync("lost their majority", left);
        Assert.Equal(Records, await left.RunAsync("consume orders"));
        await left.CopiedAsync();

        foreach (NodeProcess node in cluster.Nodes) node.Kill();
        await FollowAsync("one node is left", left);
        NodePlace place = TestCluster.OnLoopback();
        string[] alone = ["--bootstrap-expect", "1", "--seed", $"{place.Host}:{place.AkkaPort}", .. BackedUpCluster.SettingsOf(Store)];
        NodeProcess survivor = cluster.Add(left.Id.Value, place, arguments: alone);
        survivor.Start();
        await survivor.ReadyAsync();
        await survivor.CopiedAsync();

        // The survivor may lack this topic, but the store keeps its records.
        await survivor.RunAsync("topic restore orders-back --as rescued");
        await survivor.RunAsync("produce rescued", "after the take-over\n");
        await survivor.CopiedAsync();
    }

    private async Task LosePasswordAsync()
    {
        string Password(string name) => Path.Combine(_folder, $"{name}.password");
        foreach (string name in (string[])["lost", "new"]) await File.WriteAllTextAsync(Password(name), $"the-{name}-password");
        NodePlace place = TestCluster.OnLoopback() with { LoginPort = FreePort.Next() };
        await using TestCluster cluster = new(
            1, _ => place, "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.super.users=User:admin",
            "--set", $"chronik.admin-password-file={Password("lost")}");
        NodeProcess usual = cluster.Nodes[0];
        await cluster.StartAllAsync();
        await usual.StopAsync();

        NodeProcess open = cluster.Add(1, place with { LoginPort = null }, arguments: ["--bootstrap-expect", "1", "--seed", usual.Akka]);
        open.Start();
        await open.ReadyAsync();
        await FollowAsync("password is lost", open);
        await open.StopAsync();

        usual.Start();
        await usual.ReadyAsync();
        using HttpClient http = new();
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("admin:the-new-password"u8));
        string status = await http.GetStringAsync(new Uri($"http://{usual.HttpAddress}/cluster/status"));
        Assert.Contains("clusterId", status, StringComparison.Ordinal);
    }

    private async Task FollowAsync(string day, NodeProcess node)
    {
        string row = _rows.Single(one => one.Split('|')[1].Contains(day, StringComparison.Ordinal));
        _rows.Remove(row);
        foreach (Match command in Regex.Matches(row, "`chronik ([^`]+)`"))
        {
            string[] words = command.Groups[1].Value
                .Replace("PORT", $"{node.Kafka.Port}")
                .Replace("OPTIONS", $"--node-id {node.Id} --data {node.Data}")
                .Split(' ');
            await Shell.RunAsync("env", ["-C", _folder, $"CHRONIK_BROKERS={node.Kafka.Host}:{node.Kafka.Port}", Shell.Chronik, .. words]);
        }
    }
}
