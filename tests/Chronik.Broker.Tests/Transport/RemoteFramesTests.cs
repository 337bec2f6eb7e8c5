using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Chronik.Broker.Transport;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>Frames on their way through Akka.Remote. The transport relies on Akka.Remote to write on the thread that serializes.</summary>
public sealed class RemoteFramesTests : IAsyncLifetime
{
    private readonly ActorSystem _one = Start();
    private readonly ActorSystem _two = Start();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_one.Terminate(), _two.Terminate());

    [Fact]
    public async Task Frames_travel_beside_the_envelopes_of_Akka_Remote()
    {
        const int Count = 500;
        BufferPool buffers = new();
        Channel<PeerFrame> received = Channel.CreateUnbounded<PeerFrame>();
        _two.ActorOf(Props.Create(() => new Inbox(received)), "inbox");
        Address there = ((ExtendedActorSystem)_two).Provider.DefaultAddress;
        IActorRef inbox = ((ExtendedActorSystem)_one).Provider.ResolveActorRef($"{there}/user/inbox");
        for (int i = 0; i < Count; i++)
        {
            byte[] frame = new byte[FrameFormat.HeaderBytes + (i * 100)];
            FrameFormat.Seal(frame, new FrameHeader { Lane = PeerLane.Bulk, Sender = i });
            inbox.Tell(Frames.Lend(frame, buffers));
        }

        for (int i = 0; i < Count; i++)
        {
            PeerFrame frame = await received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
            Assert.True(FrameFormat.TryOpen(frame.Bytes, out FrameHeader header));
            Assert.Equal(i, header.Sender);
        }

        Assert.False(SideFrames.IsFutile);
        await Eventually.TrueAsync(() => buffers.LentBytes == 0);
    }

    [Fact]
    public async Task A_node_answers_over_a_connection_of_its_own()
    {
        TaskCompletionSource opened = new();
        _two.EventStream.Subscribe(_two.ActorOf(Props.Create(() => new Listener(opened))), typeof(AssociatedEvent));
        _two.ActorOf(Props.Create(() => new Echo()), "echo");
        Address there = ((ExtendedActorSystem)_two).Provider.DefaultAddress;
        object answer = await _one.ActorSelection($"{there}/user/echo").Ask<object>(new Identify("you"), Eventually.Timeout);
        Assert.IsType<ActorIdentity>(answer);
        await opened.Task.WaitAsync(Eventually.Timeout);
    }

    private static ActorSystem Start() => ActorSystem.Create("chronik", ConfigurationFactory.ParseString("""
        akka {
          stdout-loglevel = OFF
          loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """).WithFallback(ChronikNode.DefaultConfig()));

    private sealed class Echo : ReceiveActor;

    /// <summary>Waits for a connection that this system has opened.</summary>
    private sealed class Listener : ReceiveActor
    {
        public Listener(TaskCompletionSource opened) => Receive<AssociatedEvent>(made => !made.IsInbound, _ => opened.TrySetResult());
    }

    private sealed class Inbox : ReceiveActor
    {
        public Inbox(Channel<PeerFrame> received) =>
            Receive<FrameTicket>(ticket => received.Writer.TryWrite(new PeerFrame(Frames.Collect(ticket)!)));
    }
}
