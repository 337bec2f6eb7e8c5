using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Chronik.Broker.Transport;
using Chronik.Model;
using Google.Protobuf;

namespace Chronik.Broker.Tests.Transport;

/// <summary>A transport that the test uses directly, without Akka.Remote.</summary>
internal sealed class TransportEnd : IAssociationEventListener, IAsyncDisposable
{
    private readonly Channel<End> _accepted = Channel.CreateUnbounded<End>();
    private readonly ActorSystem _system;

    private TransportEnd(string settings)
    {
        _system = ActorSystem.Create("chronik", ConfigurationFactory.ParseString(
            $$"""
                akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }
                tcp { {{settings}} }
                """)
            .WithFallback(ConfigurationFactory.ParseString("""
                tcp { hostname = "127.0.0.1", port = 0, public-hostname = "", public-port = 0, backlog = 10, maximum-frame-size = 128 MiB
                  connection-timeout = 3s }
                """)));
        _system.EventStream.Subscribe(_system.ActorOf(Props.Create(() => new Log(Said))), typeof(Warning));
        Transport = new PeerTransport(_system, _system.Settings.Config.GetConfig("tcp"));
    }

    public PeerTransport Transport { get; }

    public BufferPool Buffers => FrameBuffers.Of(_system).Pool;

    public Address Address { get; private set; } = null!;

    /// <summary>The logged lines.</summary>
    public Channel<string> Said { get; } = Channel.CreateUnbounded<string>();

    public static async Task<TransportEnd> StartAsync(string settings = "")
    {
        TransportEnd end = new(settings);
        (end.Address, TaskCompletionSource<IAssociationEventListener> listener) = await end.Transport.Listen();
        listener.SetResult(end);
        return end;
    }

    /// <summary>Connects to another transport, and returns both ends.</summary>
    public async Task<(End From, End To)> ConnectAsync(TransportEnd other, bool reads = true) =>
        (new End(await Transport.Associate(other.Address), reads: true), await other.AcceptedAsync(reads));

    public async Task<End> AcceptedAsync(bool reads = true)
    {
        End end = await _accepted.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
        if (reads) end.Read();
        return end;
    }

    public void Notify(IAssociationEvent ev) => _accepted.Writer.TryWrite(new End(((InboundAssociation)ev).Association, reads: false));

    public async ValueTask DisposeAsync()
    {
        await Transport.Shutdown();
        await _system.Terminate();
    }

    internal sealed class End : IHandleEventListener
    {
        private readonly Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>();

        public End(AssociationHandle handle, bool reads)
        {
            Handle = handle;
            if (reads) Read();
        }

        public AssociationHandle Handle { get; }

        /// <summary>The received envelopes, with frames in the place of their envelopes. Completes when the connection ends.</summary>
        public ChannelReader<byte[]> Received => _received.Reader;

        public void Read() => Handle.ReadHandlerSource.SetResult(this);

        public bool Send(params byte[] envelope) => Handle.Write(ByteString.CopyFrom(envelope));

        /// <summary>Sends a frame beside its envelope, as Akka.Remote does: serialized, wrapped and written on one thread.</summary>
        public bool SendFrame(ActorSystem system, byte[] frame) =>
            Handle.Write(ByteString.CopyFrom([0xE0, .. SideFrames.Offer(system, Frames.Lend(frame, FrameBuffers.Of(system).Pool)), 0x0E]));

        public async Task<byte[]> NextAsync() => await _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

        public void Notify(IHandleEvent ev)
        {
            if (ev is not InboundPayload { Payload: var payload }) _received.Writer.Complete();
            else if (payload.Length == FrameTicket.Bytes + 2 && payload[0] == 0xE0)
                _received.Writer.TryWrite(Frames.Collect(FrameTicket.Read(payload.Span[1..])) ?? []);
            else _received.Writer.TryWrite(payload.ToByteArray());
        }
    }

    private sealed class Log : ReceiveActor
    {
        public Log(Channel<string> said) => Receive<Warning>(warning => said.Writer.TryWrite($"{warning.Message}"));
    }
}
