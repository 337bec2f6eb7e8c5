using System.Net;
using Chronik.Gateway;
using Chronik.Gateway.Tests;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Tls;

/// <summary>Named listeners: which settings are accepted, and that each client gets the addresses of its own listener.</summary>
public sealed class ListenerTests
{
    private const string Listeners = "chronik.kafka.listeners";
    private const string Advertise = "chronik.kafka.advertise";
    private const string Forward = "chronik.gateway.forward";
    private const string Map = "chronik.broker.listener.security.protocol.map";

    [Fact]
    public async Task Each_client_gets_the_addresses_of_its_own_listener()
    {
        await using TestCluster cluster = new();
        ChronikHost host = await cluster.StartAloneAsync(
        [
            (Listeners, "[\"127.0.0.1:0\", \"inside://127.0.0.1:0\", \"OUTSIDE://127.0.0.1:0\"]"),
            (Map, "INSIDE:PLAINTEXT, outside:PLAINTEXT"), (Advertise, "[\"OUTSIDE://kafka1.example:9094\"]"),
        ]);
        IReadOnlyList<IPEndPoint> at = host.KafkaEndpoints;
        Assert.Equal(("127.0.0.1", at[0].Port), await AskAsync(at[0]));
        Assert.Equal(("127.0.0.1", at[1].Port), await AskAsync(at[1]));
        Assert.Equal(("kafka1.example", 9094), await AskAsync(at[2]));
        Assert.Equal(["PLAINTEXT", "INSIDE", "OUTSIDE"], host.Node!.Metadata.Brokers.Values.Single().Endpoints.Select(e => e.Listener));
    }

    [Theory]
    [InlineData("INSIDE is no protocol", Listeners, "[\"INSIDE://127.0.0.1:0\"]")]
    [InlineData("give each listener a name of its own", Listeners, "A://127.0.0.1:0,A://127.0.0.1:0", Map, "A:PLAINTEXT")]
    [InlineData("needs a certificate", Listeners, "SASL_SSL://127.0.0.1:0")]
    [InlineData("is not NAME:PROTOCOL", Map, "A=PLAINTEXT")]
    [InlineData("no client can connect to 0.0.0.0", Advertise, "0.0.0.0:9092")]
    [InlineData("no client can connect to ::", Advertise, "[::]:9092")]
    [InlineData("there is no listener OUTSIDE", Advertise, "OUTSIDE://kafka1.example:9092")]
    [InlineData("is none of the names", "chronik.broker.inter.broker.listener.name", "NODES")]
    [InlineData("there is no listener PLAINTEXT", Listeners, "A://127.0.0.1:0", Map, "A:PLAINTEXT", Forward, "true")]
    public void Contradictory_listener_settings_are_refused(string refusal, params string[] settings)
    {
        IEnumerable<(string, string)> values = settings.Chunk(2).Select(pair => (pair[0], pair[1]));
        Assert.Contains(refusal, Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Kafkas_formats_of_listeners_are_accepted()
    {
        ChronikOptions options = ChronikOptions.Load(
            (Listeners, "PLAINTEXT://127.0.0.1:9092,NODES://:9095"), (Map, "NODES:PLAINTEXT"),
            (Advertise, "PLAINTEXT://[::1]:1,NODES://b.example:2"), ("chronik.broker.inter.broker.listener.name", "nodes"));
        Assert.Equal(("::1", 1), (options.Gateway.AdvertisedHost, options.Gateway.AdvertisedPort));
        Assert.Equal("NODES", options.Gateway.InterBrokerListener);
        ListenerInfo nodes = new("NODES", ListenerProtocol.Plaintext) { AdvertisedHost = "b.example", AdvertisedPort = 2 };
        Assert.Equal(nodes, options.Kafka[1].Info);
        Assert.Equal("PLAINTEXT://[::1]:1,NODES://b.example:2", options.Broker.Find("advertised.listeners"));
        Assert.Equal("PLAINTEXT://127.0.0.1:9092,NODES://:9095", options.Broker.Find("listeners"));
    }

    /// <summary>The address in every answer.</summary>
    private static async Task<(string, int)> AskAsync(IPEndPoint at)
    {
        using KafkaClient client = await KafkaClient.ConnectAsync(at);
        MetadataResponse metadata = await client.CallAsync(new MetadataRequest { Topics = [] }, 9);
        DescribeClusterResponse cluster = await client.CallAsync(new DescribeClusterRequest { EndpointType = 1 }, 1);
        FindCoordinatorResponse.Coordinator coordinator = new() { ErrorCode = -1 };
        await Eventually.TrueAsync(async () => (coordinator =
            (await client.CallAsync(new FindCoordinatorRequest { CoordinatorKeys = ["g"] }, 4)).Coordinators[0]).ErrorCode == 0);
        return Assert.Single(new HashSet<(string, int)>
        {
            (metadata.Brokers[0].Host, metadata.Brokers[0].Port),
            (cluster.Brokers[0].Host, cluster.Brokers[0].Port),
            (coordinator.Host, coordinator.Port),
        });
    }
}
