using System.Security.Cryptography;
using System.Text;
using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Server.Configuration;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Tls;

/// <summary>Nodes that share a secret.</summary>
public sealed class ClusterSecretTests
{
    private const int Nodes = 2;

    private static readonly string Old = RandomNumberGenerator.GetHexString(64);
    private static readonly string New = RandomNumberGenerator.GetHexString(64);

    private readonly int[] _ports = [.. Enumerable.Range(0, Nodes + 1).Select(_ => FreePort.Next())];

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_running_cluster_gets_a_secret_and_changes_it_one_node_at_a_time_and_then_refuses_strangers()
    {
        using SecretFile old = new(Old), added = new($"{Old}\n{New}\n"), swapped = new($"{New}\r\n{Old}\r\n"), last = new(New);
        await using TestCluster cluster = new();
        for (int id = 1; id <= Nodes; id++) await cluster.BeginAsync(id, Nodes, more: Settings(id, file: null));
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        (SecretFile File, string Mode)[] steps = [(old, "accept"), (old, "send"), (added, ""), (swapped, ""), (last, "")];
        foreach ((int step, (SecretFile file, string mode)) in steps.Index())
        {
            for (int id = 1; id <= Nodes; id++)
            {
                await cluster.StopAsync(id);
                ChronikHost again = await cluster.BeginAsync(id, Nodes, more: Settings(id, file, mode));
                await again.Ready.WaitAsync(Eventually.Timeout);
                await Eventually.TrueAsync(
                    () => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == Nodes && host.Node.Controller.IsSome));
                string topic = $"t{step}-{id}";
                await TestCluster.CreateTopicAsync(again.Node!, topic, partitions: 1, replicas: Nodes);
                await Eventually.TrueAsync(() => cluster.Hosts.All(host =>
                    host.Node!.Metadata.Topics.TryGetValue(topic, out TopicImage? image)
                    && host.Node.Locate(image.Id, 0) is { Leader.IsSome: true, Isr.Count: Nodes }));
            }
        }

        const string NoSecret = "the connecting node does not use TLS: it needs the cluster's chronik.cluster.secret-file";
        const string OtherSecret = "is refused: it does not have the secret in chronik.cluster.secret-file";
        await RefusedAsync(file: null, NoSecret, NoSecret);
        await RefusedAsync(old, ofSeed: "", OtherSecret); // The stranger ends the handshake first.

        // This stranger accepts the cluster's key, so only the cluster's own check keeps it out.
        await RefusedAsync(added, OtherSecret, ofStranger: null);
        Assert.Equal(Nodes, cluster[1].Node!.Metadata.Brokers.Count);

        async Task RefusedAsync(SecretFile? file, string ofSeed, string? ofStranger)
        {
            StringWriter seed = new(), own = new();
            await cluster.StopAsync(1); // A node logs each reason once an hour.
            ChronikHost again = await cluster.BeginAsync(1, Nodes, new LockedWriter(seed), more: Settings(1, last));
            await again.Ready.WaitAsync(Eventually.Timeout);
            ChronikHost stranger = await cluster.BeginAsync(3, Nodes, new LockedWriter(own), $"{Guid.NewGuid()}", Settings(3, file));
            await Eventually.TrueAsync(() => Has(seed, "The node at") && Has(seed, ofSeed));

            // The line that the stranger repeats while it waits has the cause, too.
            if (ofStranger is not null)
                await Eventually.TrueAsync(() => Has(own, ofStranger) && Has(own, $"no other node found yet; 127.0.0.1:{_ports[0]} "));
            Assert.True(Has(seed, "with TLS, admits nodes with the cluster's secret"));
            Assert.Empty(stranger.Node!.Metadata.Topics);
            await cluster.StopAsync(3);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("short")]
    [InlineData("#the-secret-of-the-cluster-in-production\n0123456789abcdef0123456789abcdef")]
    [InlineData("-----BEGIN ENCRYPTED PRIVATE KEY-----")]
    public void A_file_with_a_line_that_others_could_guess_stops_the_start(string content)
    {
        using SecretFile file = new(content);
        string refusal = Assert.Throws<ChronikStartException>(() => Load(file.Name)).Message;
        Assert.StartsWith($"{ClusterSecret.Key} = {file.Name}: each line must be a secret of at least 32", refusal);
    }

    [Fact]
    public void A_secret_is_required_of_other_nodes_and_may_be_saved_as_Windows_saves_text()
    {
        using SecretFile file = new("");
        File.WriteAllText(file.Name, $"{Old} \r\n", Encoding.Unicode);
        Assert.Equal(PeerTlsMode.Require, Load(file.Name).Cluster!.TlsMode);
        Assert.StartsWith(ClusterSecret.Key, Assert.Throws<ChronikStartException>(() => Load(file.Name + ".missing")).Message);
        Assert.Contains("a single node", Assert.Single(ChronikOptions.Load((ClusterSecret.Key, file.Name)).Warnings));
    }

    private static bool Has(StringWriter log, string text)
    {
        lock (log) return log.ToString().Contains(text, StringComparison.Ordinal);
    }

    private static ChronikOptions Load(string file) =>
        ChronikOptions.Load(("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"), (ClusterSecret.Key, file));

    private (string Key, string Value)[] Settings(int id, SecretFile? file, string mode = "") =>
    [
        TestCluster.AkkaAt(_ports[id - 1]),
        TestCluster.SeedAt(id == 1 ? _ports[1] : _ports[0]),
        ("chronik.cluster.tls", mode),
        (ClusterSecret.Key, file?.Name ?? ""),
    ];
}
