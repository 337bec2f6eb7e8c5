using System.Net;
using System.Net.Sockets;
using Chronik.Cli.Tests;

namespace Chronik.Client.Tests;

public sealed class BootstrapTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_server_that_is_no_broker_is_skipped()
    {
        using TcpListener web = new(IPAddress.Loopback, 0);
        web.Start();
        Task<Socket> visit = web.AcceptSocketAsync();
        Task answering = AnswerAsync();
        ExternalDialer dialer = new($"{web.LocalEndpoint},{broker.Broker.BootstrapServers}", new ChronikClientOptions());

        while (!visit.IsCompleted) // The order of the servers is random.
        {
            using KafkaCluster cluster = new(dialer, Eventually.Timeout, default);
            Assert.Single(await cluster.BrokerIdsAsync());
        }

        await answering;
        (await visit).Dispose();

        async Task AnswerAsync() => await (await visit).SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
    }

    [Theory]
    [InlineData("certificate,away", typeof(ConnectionLostException))] // The one that is away may come back.
    [InlineData("certificate,certificate", typeof(ClientException))]
    [InlineData("away,login", typeof(ClientException))]
    public async Task A_refusal_is_final_only_if_no_other_server_can_cure_it(string servers, Type failure)
    {
        using KafkaCluster cluster = new(new FailingDialer(servers.Split(',')), Eventually.Timeout, default);
        await Assert.ThrowsAsync(failure, cluster.AnyBrokerAsync);
    }

    private sealed class FailingDialer(string[] faults) : IDialer
    {
        public IEnumerable<string> First => faults.Select((fault, i) => $"{fault}:{i}");

        public string AdviceForFirst => "";

        public string AdviceForNamed => "";

        public string AddressOf(int id, string host, int port) => "";

        public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop) => address.Split(':')[0] switch
        {
            "away" => throw new ConnectionLostException(null, address),
            string fault => throw new ClientException(address) { IsWrongLogin = fault == "login" },
        };
    }
}
