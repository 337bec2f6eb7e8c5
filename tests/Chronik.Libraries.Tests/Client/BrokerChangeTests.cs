using Chronik.Model;

namespace Chronik.Client.Tests;

/// <summary>A broker that is cut off from the others still answers, so only the client can end its wait.</summary>
public sealed class BrokerChangeTests
{
    private const string CutOff = "a:1";
    private const string Healthy = "b:1";

    [Fact]
    public async Task Another_broker_is_asked_when_the_first_knows_no_coordinator()
    {
        using KafkaCluster cluster = new(new TwoBrokers(), Eventually.Timeout, CancellationToken.None);
        Assert.Equal(Healthy, await cluster.FindCoordinatorAsync("workers"));
    }

    [Fact]
    public async Task A_broker_stays_the_last_choice_when_several_partitions_give_up_on_it()
    {
        using KafkaCluster cluster = new(new TwoBrokers(), Eventually.Timeout, CancellationToken.None);
        Assert.Equal(CutOff, (await cluster.AnyBrokerAsync()).Address);
        cluster.ChangeBroker();
        cluster.ChangeBroker();
        Assert.Equal(Healthy, (await cluster.AnyBrokerAsync()).Address);
    }

    /// <summary>Both give the same answer to every request after the greeting: that to FindCoordinator, in version 2.</summary>
    private sealed class TwoBrokers : IDialer
    {
        private const int Answers = 10_000;

        public IEnumerable<string> First => [CutOff, Healthy];

        public string AdviceForFirst => "";

        public string AdviceForNamed => "";

        public string AddressOf(int id, string host, int port) => $"{host}:{port}";

        public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
        {
            KafkaError error = address == CutOff ? KafkaError.CoordinatorNotAvailable : KafkaError.None;
            byte[] answer =
            [
                0, 0, 0, 23, 0, 0, 0, 0, 0, 0, 0, 0, // The size, the correlation id and the throttle time.
                0, (byte)error, 0, 0, // An error without a message.
                0, 0, 0, 2, 0, 1, (byte)'b', 0, 0, 0, 1, // Node 2 at b:1.
            ];
            byte[] versions = [0, 0, 0, 16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 10, 0, 2, 0, 2]; // One API: FindCoordinator 2.
            MemoryStream answers = new([.. versions, .. Enumerable.Repeat(answer, Answers).SelectMany(bytes => bytes)]);
            return Task.FromResult(new ClientConnection(address, "test", Stream.Null, answers, timeout, stop));
        }
    }
}
