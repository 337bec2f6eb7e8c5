using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Chronik.Security.Tests;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests.Logins;

/// <summary>A running cluster gets TLS, logins and ACLs, one node at a time, as docs/operate/secure-a-running-cluster.md says.</summary>
public sealed class MovingTests : IDisposable
{
    private const int Nodes = 3;

    private static readonly (string, string) Both = ("chronik.kafka.listeners", "[\"127.0.0.1:0\", \"SASL_SSL://127.0.0.1:0\"]");
    private static readonly (string, string) Admin = ("chronik.broker.super.users", "User:admin");

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-moving-").FullName;
    private readonly TestAuthority _authority = new("moving");

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_running_cluster_moves_from_plain_listeners_to_TLS_logins_and_rights()
    {
        (string, string)[] certificates = Certificates();
        await using TestCluster cluster = await TestCluster.StartAsync(Nodes);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", partitions: 1, replicas: Nodes);
        await RollAsync(Both);
        ScramCredential credential = Scram.CredentialOf(ScramMechanism.Sha512, "first", "a salt of this test"u8);
        await TestCluster.ApplyAsync(
            cluster[1].Node!,
            new AlterCredentials([new CredentialChange(new ScramUser("admin", ScramMechanism.Sha512), credential)]));
        await RollAsync(Both, ("chronik.kafka.acls", "log"), Admin, ("chronik.cluster.tls", "accept"));
        foreach (ChronikHost host in cluster.Hosts)
        {
            await ProduceAsync(host, logsIn: false, listener: 0);
            await ProduceAsync(host, logsIn: true, listener: 1);
        }

        await RollAsync(Both, ("chronik.kafka.acls", "log"), Admin, ("chronik.cluster.tls", "send"));
        await RollAsync(
            ("chronik.kafka.listeners", "SASL_SSL://127.0.0.1:0"), ("chronik.kafka.acls", "on"), Admin, ("chronik.cluster.tls", "require"));
        foreach (ChronikHost host in cluster.Hosts) await ProduceAsync(host, logsIn: true, listener: 0);

        async Task RollAsync(params (string, string)[] settings)
        {
            for (int id = 1; id <= Nodes; id++)
            {
                await cluster.StopAsync(id);
                ChronikHost again = await cluster.BeginAsync(id, Nodes, more: [.. certificates, .. settings]);
                await again.Ready.WaitAsync(Eventually.Timeout);
                await Eventually.TrueAsync(
                    () => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == Nodes && host.Node.Controller.IsSome));
            }
        }

        // The client finds the leader at an address of its own listener.
        async Task ProduceAsync(ChronikHost host, bool logsIn, int listener) => await Eventually.TrueAsync(async () =>
        {
            using KafkaClient client = await ConnectAsync(host.KafkaEndpoints[listener], logsIn);
            MetadataResponse metadata = await client.CallAsync(new MetadataRequest { Topics = [new() { Name = "t" }] }, 9);
            int leader = metadata.Topics[0].Partitions is [{ LeaderId: var id }] ? id : -1;
            if (metadata.Brokers.Find(broker => broker.NodeId == leader) is not { } at) return false;
            using KafkaClient other = await ConnectAsync(new(IPAddress.Loopback, at.Port), logsIn);
            ProduceResponse produced = await other.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a")), 9);
            return produced.Responses[0].PartitionResponses[0].ErrorCode == 0;
        });
    }

    private async Task<KafkaClient> ConnectAsync(IPEndPoint endpoint, bool logsIn)
    {
        if (!logsIn) return await KafkaClient.ConnectAsync(endpoint);
        KafkaClient client = await KafkaClient.ConnectAsync(endpoint, async plain =>
        {
            SslStream tls = new(plain);
            X509ChainPolicy trust = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            trust.CustomTrustStore.Add(_authority.RootCertificate);
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = "127.0.0.1", CertificateChainPolicy = trust });
            return tls;
        });
        Assert.Null(await client.LogInAsync(new ScramClient(ScramMechanism.Sha512, "admin", "first")));
        return client;
    }

    private (string, string)[] Certificates()
    {
        (string trusted, string own) = (Path.Combine(_folder, "authority.pem"), Path.Combine(_folder, "node.pem"));
        File.WriteAllText(trusted, _authority.Root);
        using X509Certificate2 certificate = _authority.Sign("CN=node", ["127.0.0.1"]);
        File.WriteAllText(own, _authority.Pem(certificate));
        return [("chronik.broker.ssl.truststore.location", trusted), ("chronik.broker.ssl.keystore.location", own)];
    }
}
