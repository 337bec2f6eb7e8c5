using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Liveness;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Raft;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>The allocations of the whole process count, so no other test may run meanwhile.</summary>
[CollectionDefinition(nameof(ReplicatedBytesTests), DisableParallelization = true)]
public sealed class ReplicatedBytesRunAlone;

/// <summary>What batches cost in memory on their way from one hub to another, through Akka.Remote and a socket.</summary>
[Collection(nameof(ReplicatedBytesTests))]
public sealed class ReplicatedBytesTests : IAsyncLifetime
{
    private const int BatchBytes = 16 << 10;
    private const int BatchesPerAppend = 15; // Nearly the most that Raft puts into a message.

    private static readonly PartitionId Partition = new(new TopicId(Guid.NewGuid()), 0);

    private readonly Channel<PeerMessage> _received = Channel.CreateUnbounded<PeerMessage>();
    private readonly Node _leader = new(1);
    private readonly Node _follower = new(2);

    public async Task InitializeAsync()
    {
        _follower.Hub.Register(Partition, _follower.System.ActorOf(Props.Create(() => new Replica(_received))), [_leader.Hub.Self]);
        _leader.Connect(_follower);
        _follower.Connect(_leader);
        await Eventually.TrueAsync(() => _leader.Hub.IsAlive(_follower.Hub.Self) && _follower.Hub.IsAlive(_leader.Hub.Self));
    }

    public Task DisposeAsync() => Task.WhenAll(_leader.StopAsync(), _follower.StopAsync());

    [Fact]
    public async Task Both_nodes_together_allocate_less_than_a_tenth_of_the_replicated_bytes()
    {
        // Pools that fill, pings and the test runner add to some appends. A copy of the batches would add to all.
        long[] allocated = new long[200];
        for (int i = 0; i < allocated.Length; i++)
        {
            long before = GC.GetTotalAllocatedBytes(precise: true);
            await ReplicateAsync((byte)i);
            allocated[i] = GC.GetTotalAllocatedBytes(precise: true) - before;
        }

        long median = allocated.Order().ElementAt(allocated.Length / 2);
        Assert.InRange(median, 0, BatchesPerAppend * BatchBytes / 10);
        await Eventually.TrueAsync(() => _leader.Buffers.LentBytes == 0 && _follower.Buffers.LentBytes == 0);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task All_buffers_return_when_the_connection_is_lost_while_batches_are_on_their_way()
    {
        await ReplicateAsync(1);
        for (int i = 0; i < 100; i++)
        {
            if (i == 50) BrokenLinks.Of(_leader.System).Break($"{_follower.Address.Host}:{_follower.Address.Port}");
            Send(0);
        }

        await Eventually.TrueAsync(() =>
        {
            while (_received.Reader.TryRead(out PeerMessage? late)) late.Release();
            return _leader.Buffers.LentBytes == 0 && _follower.Buffers.LentBytes == 0;
        });
    }

    private async Task ReplicateAsync(byte content)
    {
        await Eventually.TrueAsync(() => Send(content)); // The send window may be full until the next ping.
        PeerMessage received = await _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
        Assert.Equal(BatchesPerAppend, received.Message.Entries!.Count);
        Assert.True(received.Message.Entries.All(entry => entry.Payload.Span.Count(content) == BatchBytes));
        received.Release();
    }

    private bool Send(byte content)
    {
        PooledBuffer request = _leader.Buffers.Rent(BatchesPerAppend * BatchBytes);
        request.Span.Fill(content);
        LogEntry[] entries = new LogEntry[BatchesPerAppend];
        for (int i = 0; i < entries.Length; i++)
        {
            BufferSlice batch = request.Slice(i * BatchBytes, BatchBytes);
            entries[i] = new LogEntry(new LogIndex(i + 1), new Term(1), EntryKind.Batch, new KafkaOffset(i + 1), batch);
        }

        RaftMessage append = new()
        {
            Kind = MessageKind.Append,
            From = _leader.Hub.Self,
            To = _follower.Hub.Self,
            Term = new Term(1),
            Entries = entries,
        };
        bool isSent = _leader.Hub.Send(_follower.Hub.Self, Partition, append);
        request.Release();
        return isSent;
    }

    private sealed class Node
    {
        public Node(int id)
        {
            // A slow machine must not end the contact. Frames that Akka.Remote has dropped are revoked after this time, too.
            LivenessOptions liveness = LivenessOptions.Default with { SilenceTimeout = TimeSpan.FromSeconds(5) };
            Hub = new PeerHub(new NodeId(id), Guid.NewGuid(), TimeProvider.System, Buffers, new PeerOptions { Liveness = liveness });
            Hub.SetClusterId("test");
            System.ActorOf(Props.Create(() => new PeersActor(Hub)), PeersActor.Name);
        }

        public ActorSystem System { get; } = ActorSystem.Create("chronik", ConfigurationFactory.ParseString("""
            akka {
              stdout-loglevel = OFF
              loglevel = OFF
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            """).WithFallback(ChronikNode.DefaultConfig()));

        public BufferPool Buffers { get; } = new();

        public PeerHub Hub { get; }

        public Address Address => ((ExtendedActorSystem)System).Provider.DefaultAddress;

        public void Connect(Node other) =>
            Hub.Connect(other.Hub.Self, other.Hub.Directory, Reach(other, PeersActor.ControlName), Reach(other, PeersActor.BulkName));

        public Task StopAsync()
        {
            Hub.Dispose();
            return System.Terminate();
        }

        private IActorRef Reach(Node other, string lane) =>
            ((ExtendedActorSystem)System).Provider.ResolveActorRef($"{other.Address}/user/{PeersActor.Name}/{lane}");
    }

    private sealed class Replica : ReceiveActor
    {
        public Replica(Channel<PeerMessage> received) => Receive<PeerMessage>(message => received.Writer.TryWrite(message));
    }
}
