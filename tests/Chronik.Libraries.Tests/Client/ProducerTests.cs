using Chronik.Admin;
using Chronik.Cli;
using Chronik.Protocol.Compression;
using Chronik.Testing;

namespace Chronik.Client.Tests;

public sealed class ProducerTests
{
    private static readonly NewRecord Small = new(Key: null, new byte[] { 1 }, Headers: [], Timestamp: null);

    [Fact]
    public async Task Records_are_in_doubt_when_a_leader_refuses_the_client_during_a_flush()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        using SocketDialer sockets = new(broker.BootstrapServers, security: null);
        RefusingDialer dialer = new(sockets);
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        Producer producer = await Producer.OpenAsync(cluster, await cluster.TopicAsync("orders", [0]), CompressionType.None);
        await producer.AddAsync(Small, partition: 0);

        dialer.Refuses = true;
        await Assert.ThrowsAsync<ClientException>(producer.FlushAsync);
        Assert.Equal((0, 1), (producer.Written, producer.RecordsInDoubt));
    }

    private sealed class RefusingDialer(IDialer inner) : IDialer
    {
        public bool Refuses { get; set; }

        public IEnumerable<string> First => inner.First;

        public string AdviceForFirst => inner.AdviceForFirst;

        public string AdviceForNamed => inner.AdviceForNamed;

        public string AddressOf(int id, string host, int port) => inner.AddressOf(id, host, port);

        public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop) =>
            Refuses ? throw new ClientException("the login is refused") : inner.OpenAsync(address, timeout, stop);
    }
}
