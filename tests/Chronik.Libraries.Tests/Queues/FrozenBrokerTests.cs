using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Chronik.Server.Tests.Queues;
using Chronik.Testing;

namespace Chronik.Client.Tests;

[Trait("Tier", "2")]
public sealed class FrozenBrokerTests
{
    private const string Jobs = TestWorker.Jobs;

    [Fact]
    public async Task A_lock_reaches_its_next_leader_while_heartbeats_and_lookups_get_no_answer()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync(Jobs);
        await cluster.ProduceAsync(Jobs, null, "long");
        int leader = await cluster.LeaderOfAsync(Jobs);
        string[] servers = cluster.BootstrapServers.Split(',');
        FreezingDialer dialer = new(servers[leader - 1], servers);
        await using TestWorker busy = await TestWorker.JoinAsync(cluster.BootstrapServers, maxJobs: 1, dialer);
        Job job = await busy.NextAsync();
        ShareLeaderReader? former = job.Lock.ConfirmedBy;

        // The commit of another answer also takes the lock into the log.
        await cluster.ProduceAsync(Jobs, null, "short");
        await TestWorker.RunAsync(cluster.BootstrapServers, $"consume {Jobs} --share-group {Jobs} -n 1 --follow");
        dialer.Freeze();
        await cluster.LoseNodeAsync(leader);

        await Eventually.TrueAsync(() => job.Lock.ConfirmedBy != former || job.LockLost.IsCancellationRequested);
        await busy.FinishAsync(job);
    }

    /// <summary>After the freeze, all earlier connections are silent. So is each new one to the frozen broker, which comes first.</summary>
    private sealed class FreezingDialer(string frozen, string[] servers) : IDialer
    {
        private readonly ConcurrentBag<FreezingStream> _streams = [];
        private volatile bool _isFrozen;

        public IEnumerable<string> First => servers.OrderBy(address => address != frozen);

        public string AdviceForFirst => "";

        public string AdviceForNamed => "";

        public string AddressOf(int id, string host, int port) => $"{IPAddress.Loopback}:{port}";

        public void Freeze()
        {
            _isFrozen = true;
            foreach (FreezingStream stream in _streams) stream.IsFrozen = true;
        }

        public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
        {
            if (_isFrozen && address == frozen) await Task.Delay(Timeout.Infinite, stop); // As in a handshake of TLS.
            Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(IPEndPoint.Parse(address), stop);
            FreezingStream opened = new(socket);
            _streams.Add(opened);
            return new ClientConnection(address, "worker", opened, opened, timeout, stop);
        }
    }

    private sealed class FreezingStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public bool IsFrozen { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            IsFrozen ? new(Task.Delay(Timeout.Infinite, cancellationToken)) : base.WriteAsync(buffer, cancellationToken);
    }
}
