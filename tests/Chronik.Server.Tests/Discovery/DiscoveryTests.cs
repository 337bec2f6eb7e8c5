using Chronik.Server.Configuration;
using Chronik.Server.Discovery;
using Microsoft.Extensions.Logging;

namespace Chronik.Server.Tests.Discovery;

public sealed class DiscoveryTests
{
    private readonly List<string> _log = [];
    private readonly List<string> _found = [];

    [KnotFact]
    [Trait("Tier", "2")]
    public async Task Nodes_find_each_other_through_a_real_server_whose_records_change()
    {
        using KnotServer dns = new();
        await dns.SetAsync();
        await using TestCluster cluster = new() { NamesSeeds = false };
        StringWriter text = new();
        TextWriter log = TextWriter.Synchronized(text);
        (string, string)[] discovery =
            [("chronik.discovery", KnotServer.Name), ("chronik.discovery-dns", $"{dns.Endpoint}")];
        for (int id = 1; id <= 3; id++)
            await cluster.BeginAsync(id, 3, id == 1 ? log : null, more: discovery);
        await Eventually.TrueAsync(() => Log().Contains("Non-Existent Domain", StringComparison.Ordinal));
        Assert.All(cluster.Hosts, host => Assert.False(host.Ready.IsCompleted));

        string[] nodes = [.. cluster.Hosts.Select(host => $"127.0.0.1:{host.AkkaPort}")];
        await dns.SetAsync(nodes[0], nodes[1]); // The third node finds the others.
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => cluster[1].Node!.Metadata.LiveCount == 3);

        // Another node knows only the third one. The others stay, although DNS no longer names them.
        await dns.SetAsync(nodes[2]);
        ChronikHost fourth = await cluster.BeginAsync(9, 3, more: discovery);
        await fourth.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == 4));
        await Eventually.TrueAsync(() => Log().Contains($"DNS names {nodes[2]}", StringComparison.Ordinal));
        await dns.SetAsync();
        await Eventually.TrueAsync(() => Log().Contains($"the last answer, {nodes[2]}", StringComparison.Ordinal));
        Assert.Equal(4, cluster[1].Node!.Metadata.LiveCount);

        string Log()
        {
            lock (log) return text.ToString();
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Unusable_DNS_answers_are_explained()
    {
        using DnsAnswerer dns = new();
        SrvLookup lookup = new(new DiscoverySettings(KnotServer.Name, dns.Endpoint));
        (string, ushort, int) node = ("n1.c1.test", 4055, 30);
        await FailsAsync("Non-Existent Domain", query => DnsAnswerer.Response(query, code: 3));
        await FailsAsync("Server Failure", query => DnsAnswerer.Response(query, code: 2));
        await FailsAsync("there are no SRV records", query => DnsAnswerer.Response(query, code: 0));
        await FailsAsync("name no host and port", query => DnsAnswerer.Response(query, 0, (".", 4055, 30)));
        await FailsAsync("name no host and port", query => DnsAnswerer.Response(query, 0, ("n1.c1.test", 0, 30), ("a b", 1, 30)));
        await FailsAsync("", query => DnsAnswerer.Response(query, 0, node, node)[..^20]);
        await FailsAsync("", query => query[..5]);
        await FailsAsync("no DNS server answers within 2 s", _ => null);

        dns.Answer = query => DnsAnswerer.Response(query, 0, ("n2.c1.test", 4055, 90), node, node, (".", 0, 60));
        SrvAnswer answer = await lookup.AskAsync(CancellationToken.None);
        Assert.Equal(["n1.c1.test:4055", "n2.c1.test:4055"], answer.Nodes);
        Assert.Equal((TimeSpan.FromSeconds(30), null), (answer.Ttl, answer.Problem));

        async Task FailsAsync(string words, Func<byte[], byte[]?> answers)
        {
            dns.Answer = answers;
            SrvAnswer failed = await lookup.AskAsync(CancellationToken.None);
            Assert.Empty(failed.Nodes);
            Assert.Contains(words, failed.Problem, StringComparison.Ordinal);
            Assert.DoesNotContain("\n", failed.Problem, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void DNS_records_are_refreshed_when_they_expire_and_each_problem_is_logged_once()
    {
        NodeDiscovery discovery = Discovery(hasSeeds: true);
        SrvAnswer failed = new([], TimeSpan.Zero, "no answer");
        Assert.Equal([1, 2, 4, 8, 16, 30, 30], Enumerable.Range(0, 7).Select(_ => discovery.HandleAnswer(failed).TotalSeconds));
        Assert.Equal(
            "chronik.discovery = _chronik._tcp.c1.test: no answer; the node uses its seed nodes, and keeps asking", Assert.Single(_log));
        Assert.Empty(_found);
        discovery.HandleAnswer(failed with { Problem = "another problem" });
        Assert.Contains("another problem", _log[1], StringComparison.Ordinal);
        _log.RemoveAt(1);

        Assert.Equal(90, discovery.HandleAnswer(Answer(90, "a:1", "b:2")).TotalSeconds);
        Assert.Equal(1, discovery.HandleAnswer(Answer(0, "a:1", "b:2")).TotalSeconds);
        Assert.Equal("chronik.discovery = _chronik._tcp.c1.test: DNS names a:1, b:2", _log[1]);
        Assert.Equal(1, discovery.HandleAnswer(failed).TotalSeconds);
        Assert.EndsWith("its seed nodes and the last answer, a:1, b:2, and keeps asking", _log[2], StringComparison.Ordinal);
        discovery.HandleAnswer(Answer(5, "b:2"));
        discovery.HandleAnswer(Answer(5, "b:2"));
        Assert.Equal(4, _log.Count);
        Assert.Equal("akka.tcp://chronik@b:2", _found[^1]);
    }

    [Fact]
    public void A_node_without_seed_nodes_reports_its_discovery()
    {
        NodeDiscovery discovery = Discovery(hasSeeds: false);
        SrvAnswer failed = new([], TimeSpan.Zero, "no answer");
        discovery.HandleAnswer(failed);
        Assert.EndsWith("no answer; the node knows no other nodes, and keeps asking", _log[0], StringComparison.Ordinal);
        discovery.HandleAnswer(Answer(90, "a:1"));
        discovery.HandleAnswer(failed);
        Assert.EndsWith("no answer; the node uses the last answer, a:1, and keeps asking", _log[2], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kafka.example")]
    [InlineData("_chronik._udp.kafka.example")]
    [InlineData("_chronik._tcp")]
    [InlineData("_._tcp.kafka.example")]
    [InlineData("_chronik._tcp.kafka..example")]
    [InlineData("_chronik._tcp.kafka example")]
    [InlineData("http://_chronik._tcp.kafka.example")]
    public void A_name_that_is_no_SRV_name_is_refused(string name) =>
        Assert.Contains($"chronik.discovery = {name}: must be the name of SRV records", Refused(("chronik.discovery", name)));

    [Fact]
    public void Discovery_needs_settings_that_DNS_does_not_contain()
    {
        (string, string) name = ("chronik.discovery", "_chronik._tcp.kafka.example.");
        (string, string) one = ("chronik.cluster.bootstrap-expect", "1");
        (string, string) three = ("chronik.cluster.bootstrap-expect", "3");
        (string, string) host = ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1");
        (string, string) seeds = ("akka.cluster.seed-nodes", "[\"akka.tcp://chronik@127.0.0.1:1\"]");
        Assert.Contains("needs chronik.cluster.bootstrap-expect", Refused(name, host));
        Assert.Contains("at least 2", Refused(name, host, one));
        Assert.Contains("chronik.discovery = _chronik._tcp.kafka.example says that there are other nodes", Refused(name, three));
        Assert.NotNull(ChronikOptions.Load(name, host, one, seeds).Cluster!.Discovery);
        foreach (string server in (string[])["127.0.0.1", "dns.example:53", ":53", "127.0.0.1:0"])
            Assert.Contains($"chronik.discovery-dns = {server}: ", Refused(name, host, three, ("chronik.discovery-dns", server)));
        ChronikOptions options = ChronikOptions.Load(name, host, three, ("chronik.discovery-dns", "127.0.0.1:5353"));
        DiscoverySettings settings = options.Cluster!.Discovery!;
        Assert.Equal(("_chronik._tcp.kafka.example", "127.0.0.1:5353"), (settings.Name, $"{settings.Server}"));
    }

    private NodeDiscovery Discovery(bool hasSeeds) => new(
        new DiscoverySettings(KnotServer.Name, null), hasSeeds, _ => throw new NotSupportedException(),
        nodes => _found.Add(string.Join(' ', nodes)), new Lines(_log), TimeProvider.System);

    private static SrvAnswer Answer(int seconds, params string[] nodes) => new(nodes, TimeSpan.FromSeconds(seconds), null);

    private static string Refused(params (string, string)[] values) =>
        Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;

    private sealed class Lines(List<string> lines) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            lines.Add(formatter(state, exception));
    }
}
