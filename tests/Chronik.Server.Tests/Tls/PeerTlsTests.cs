using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Tls;

/// <summary>TLS between nodes.</summary>
public sealed class PeerTlsTests : IDisposable
{
    private const int Nodes = 3;

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-peers-").FullName;
    private readonly TestAuthority _authority = new("nodes");
    private readonly TestCluster _cluster = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, Nodes + 1).Select(_ => FreePort.Next())];

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_running_cluster_changes_from_plain_text_to_TLS_one_node_at_a_time()
    {
        await using TestCluster cluster = _cluster;
        for (int id = 1; id <= Nodes; id++) await cluster.BeginAsync(id, Nodes, more: Settings(id, "off"));
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        StringWriter log = new();
        foreach (string mode in (string[])["accept", "send", "require"])
        {
            for (int id = 1; id <= Nodes; id++)
            {
                await cluster.StopAsync(id);
                ChronikHost again = await cluster.BeginAsync(
                    id, Nodes, progress: id == 1 ? TextWriter.Synchronized(log) : null, more: Settings(id, mode));
                await again.Ready.WaitAsync(Eventually.Timeout);
                await Eventually.TrueAsync(
                    () => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == Nodes && host.Node.Controller.IsSome));

                // All three nodes must hear of the topic, and each has a replica.
                string topic = $"{mode}-{id}";
                await TestCluster.CreateTopicAsync(again.Node!, topic, partitions: 1, replicas: Nodes);
                await Eventually.TrueAsync(() => cluster.Hosts.All(host =>
                    host.Node!.Metadata.Topics.TryGetValue(topic, out TopicImage? image)
                    && host.Node.Locate(image.Id, 0) is { Leader.IsSome: true, Isr.Count: Nodes }));
            }
        }

        // Nodes without TLS, or with a certificate of another authority or host, are refused.
        await RefusedAsync("does not use TLS", ("chronik.cluster.tls", "off"));
        using TestAuthority foreign = new("foreign");
        await RefusedAsync("its certificate CN=stranger is refused", Certificate("stranger", foreign, "127.0.0.1"));
        await RefusedAsync("its certificate CN=elsewhere does not name 127.0.0.1", Certificate("elsewhere", _authority, "10.9.8.7"));

        async Task RefusedAsync(string reason, (string, string) setting)
        {
            await cluster.BeginAsync(4, Nodes, folder: reason, more: [.. Settings(4, "require"), setting]);
            await Eventually.TrueAsync(() => Read(log).Contains(reason, StringComparison.Ordinal));
            await cluster.StopAsync(4);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Brokers_forward_requests_to_each_other_over_TLS()
    {
        await using TestCluster cluster = _cluster;
        (string, string)[] more =
        [
            ("chronik.kafka.listeners", "[\"SSL://127.0.0.1:0\"]"), ("chronik.gateway.forward", "true"),
            ("chronik.broker.inter.broker.listener.name", "SSL"), ("chronik.broker.ssl.client.auth", "required"),
        ];
        for (int id = 1; id <= 2; id++) await cluster.BeginAsync(id, 2, more: [.. Settings(id, "require"), .. more]);
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == 2));
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", partitions: 2, replicas: 1);
        using X509Certificate2 own = _authority.SignForClient("CN=client");
        SslStreamCertificateContext shown = SslStreamCertificateContext.Create(own, _authority.Chain, offline: true);
        using KafkaClient client = await KafkaClient.ConnectAsync(cluster[1].KafkaEndpoints[0], async plain =>
        {
            SslStream tls = new(plain);
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "127.0.0.1",
                ClientCertificateContext = shown,
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate?.Subject == "CN=node1",
            });
            return tls;
        });

        // One of the partitions is on the other node.
        for (int partition = 0; partition < 2; partition++)
        {
            await Eventually.TrueAsync(async () =>
            {
                ProduceRequest produce = KafkaClient.Produce("t", KafkaClient.Batch("a"), partition: partition);
                return (await client.CallAsync(produce, 9)).Responses[0].PartitionResponses[0].ErrorCode == 0;
            });
        }

        Assert.Equal([1, 2], cluster[1].Node!.Metadata.Topics["t"].Partitions.Select(one => one.Replicas[0].Value).Order());
    }

    [Fact]
    public void Missing_TLS_settings_stop_the_start()
    {
        (string, string) host = ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1");
        Assert.Contains(
            "enable-ssl has no effect: set chronik.cluster.tls", Refusal(host, ("akka.remote.dot-netty.tcp.enable-ssl", "true")),
            StringComparison.Ordinal);
        Assert.Contains(
            "chronik.cluster.tls = accept needs a certificate", Refusal(host, ("chronik.cluster.tls", "accept")), StringComparison.Ordinal);
        Assert.Contains(
            "needs the authority of the nodes' certificates",
            Refusal(host, ("chronik.cluster.tls", "accept"), Certificate("node", _authority, "127.0.0.1")), StringComparison.Ordinal);
        Assert.Contains("must be off, accept, send or require", Refusal(("chronik.cluster.tls", "on")), StringComparison.Ordinal);

        static string Refusal(params (string, string)[] values) =>
            Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;
    }

    private static string Read(StringWriter log)
    {
        // TextWriter.Synchronized locks itself, not the inner writer. A torn read is repeated.
        try
        {
            return log.ToString();
        }
        catch (ArgumentOutOfRangeException)
        {
            return "";
        }
    }

    private (string Key, string Value) Certificate(string name, TestAuthority authority, params string[] hosts)
    {
        using X509Certificate2 certificate = authority.Sign($"CN={name}", hosts);
        string file = Path.Combine(_folder, $"{name}.pem");
        File.WriteAllText(file, authority.Pem(certificate));
        return ("chronik.broker.ssl.keystore.location", file);
    }

    private (string Key, string Value)[] Settings(int id, string mode)
    {
        string authority = Path.Combine(_folder, "authority.pem");
        File.WriteAllText(authority, _authority.Root);
        return
        [
            TestCluster.AkkaAt(_ports[id - 1]),
            TestCluster.SeedAt(id == 1 ? _ports[1] : _ports[0]),
            ("chronik.cluster.tls", mode),
            ("chronik.broker.ssl.truststore.location", authority),
            Certificate($"node{id}", _authority, "127.0.0.1"),
        ];
    }
}
