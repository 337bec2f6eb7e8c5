using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Chronik.Gateway.Access;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Sessions;
using Chronik.Gateway.Tls;
using Chronik.Gateway.Transport;
using Chronik.Model;
using Chronik.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Gateway.Network;

/// <summary>
/// One client's connection: the reader that splits the stream into requests, and the state that it shares with the connection actor.
/// </summary>
/// <remarks>
/// <code>
///   socket --> Kestrel's pipe --> reader: length checked, memory taken, body copied once --> Request --> connection actor
///   socket &lt;------------------------------ ResponseSender &lt;------------------------------ response --'
/// </code>
/// The reader's last message to the actor is always <see cref="InputEnded"/>, so the actor sees every request that was read.
/// </remarks>
internal sealed class KafkaConnection
{
    private const int LengthPrefixBytes = 4;

    // Key, version and correlation id: the start of every request.
    private const int RequestHeaderMinimum = 8;
    private const int FirstBlockBytes = 64 << 10;
    private const int ShortRequestBytes = 4 << 10; // While it waits, such a request keeps a block of this size in the transport, too.
    private const int GrowthFactor = 4;
    private const int UsualRequestBytesMax = 1 << 20; // The default limit of Kafka's clients.

    private readonly ConnectionContext _context;
    private readonly TaskCompletionSource<IActorRef> _actor = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _closing = new();
    private Forwarder? _forwarder;
    private OrderedWork? _waitingProduces;
    private PooledBuffer? _body;
    private MemoryLease? _bodyMemory;
    private MemoryLease? _overdrawn;
    private volatile bool _waitsForMemory;
    private long _arrivingSinceMs;
    private int _requestBytes; // The length of the request that is arriving; 0 between requests.
    private int _receivedBytes;
    private long _lastActivityMs = Environment.TickCount64;
    private long _pausedUntil; // The end of a quota's pause, as a timestamp of GatewayServices.Time; 0 if there never was one.

    public KafkaConnection(long id, ConnectionContext context, GatewayServices services)
    {
        Id = id;
        _context = context;
        Services = services;
        Listener = context.Features.Get<ListenerInfo>() ?? ListenerInfo.Plaintext;
        Tls = context.Features.Get<ITlsConnectionFeature>() as TlsSession;
        Client = Identify(context);
        if (Listener.Login is { } options) Login = new ClientLogin(this, options);

        // Writing directly to the socket would bypass TLS.
        if (context.Features.Get<ITlsConnectionFeature>() is null) Socket = context.Features.Get<IConnectionSocketFeature>()?.Socket;
        Gate = new InFlightGate(services.Limits.MaxInFlightRequestsPerConnection, services.Limits.MaxInFlightBytesPerConnection);
        Quota = new ConnectionQuota(this);
        StaleAnswers = new StaleAnswers(this);
    }

    /// <summary>Unique on this node.</summary>
    public long Id { get; }

    public GatewayServices Services { get; }

    /// <summary>The listener that the client has connected to.</summary>
    public ListenerInfo Listener { get; }

    /// <summary>The client's certificate and its name; null without TLS.</summary>
    public TlsSession? Tls { get; }

    /// <summary>
    /// The identity of the client: <see cref="Principal.Anonymous"/> until a certificate or a login says more. Set it on the connection
    /// actor's thread, before the next request starts.
    /// </summary>
    public Principal Principal
    {
        get => Client.Principal;
        set => Client = Client with { Principal = value };
    }

    /// <summary>The client's identity and address, which decide what it may do.</summary>
    public Client Client { get; private set; }

    /// <summary>The client's library, as it calls itself; empty before the client has asked for the API versions.</summary>
    public (string Name, string Version) Software { get; set; } = ("", "");

    /// <summary>True if the console acts for one of its users here.</summary>
    public bool IsOfConsole => _context.Features.Get<InProcess>()?.Caller is not null;

    /// <summary>Whether secrets may be sent here: nothing on the way can read them.</summary>
    /// <remarks>Kafka's tools use the advertised address also on the broker's machine. Both ends then have the same address.</remarks>
    public bool IsPrivate => Tls is not null || Client.Principal == InProcess.Principal || IsFromThisMachine;

    private bool IsFromThisMachine =>
        Remote is IPEndPoint { Address: { } from } && (IPAddress.IsLoopback(from) || from.Equals((Local as IPEndPoint)?.Address));

    /// <summary>Why no request of the client is served; null for a client that is served.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The client's login; null on a listener without logins.</summary>
    public ClientLogin? Login { get; }

    /// <summary>Null when the transport has no socket. Responses then go through the transport's pipe.</summary>
    public Socket? Socket { get; }

    /// <summary>For <see cref="Login"/>. Afterwards, only <see cref="RunAsync"/> reads.</summary>
    public PipeReader Input => _context.Transport.Input;

    /// <summary>For responses when there is no socket.</summary>
    public PipeWriter Output => _context.Transport.Output;

    public InFlightGate Gate { get; }

    /// <summary>The brokers as this client sees them.</summary>
    public BrokerLookup Brokers => new(Services.Node, Services.Settings, Listener, Local);

    /// <summary>For the connection actor's thread.</summary>
    public ConnectionQuota Quota { get; }

    public StaleAnswers StaleAnswers { get; }

    /// <summary>Created on first use. For the connection actor's thread.</summary>
    public Forwarder Forwarder => _forwarder ??= new Forwarder(Services, Abort);

    /// <summary>Created on first use. For the connection actor's thread.</summary>
    public ShareConfigCache ShareConfig => field ??= new ShareConfigCache(Services.Node);

    /// <summary>Produce requests that wait for a transaction coordinator or for schemas. For the connection actor's thread.</summary>
    public OrderedWork WaitingProduces => _waitingProduces ??= new OrderedWork(this);

    /// <summary>
    /// Partitions that the latest fetch left out because their leaders did not confirm in time how far they may be read; null for none. The
    /// next fetch waits for them. For the connection actor's thread.
    /// </summary>
    public HashSet<FetchKey>? UnconfirmedPartitions { get; set; }

    public EndPoint? Remote => _context.RemoteEndPoint;

    /// <summary>The address that the client has reached.</summary>
    public EndPoint? Local => _context.LocalEndPoint;

    /// <summary>The client's host as Kafka shows it in group descriptions: a slash and the address.</summary>
    public string ClientHost => Remote is IPEndPoint ip ? "/" + ip.Address : "/unknown";

    /// <summary>The time since a request arrived or was answered, or since a pause ended.</summary>
    public TimeSpan IdleTime
    {
        get
        {
            TimeSpan idle = TimeSpan.FromMilliseconds(Environment.TickCount64 - Volatile.Read(ref _lastActivityMs));
            if (Volatile.Read(ref _pausedUntil) == 0) return idle;
            TimeSpan sincePause = -PauseLeft;
            return sincePause < idle ? sincePause : idle;
        }
    }

    /// <summary>Zero or negative when the connection may be read.</summary>
    private TimeSpan PauseLeft => Services.Time.GetElapsedTime(Services.Time.GetTimestamp(), Volatile.Read(ref _pausedUntil));

    /// <summary>
    /// How long the current request has been arriving while it holds memory. Zero when no request is arriving, or when
    /// it waits for memory itself.
    /// </summary>
    public TimeSpan RequestReadTime
    {
        get
        {
            long sinceMs = Volatile.Read(ref _arrivingSinceMs);
            return sinceMs > 0 && !_waitsForMemory ? TimeSpan.FromMilliseconds(Environment.TickCount64 - sinceMs) : TimeSpan.Zero;
        }
    }

    /// <summary>Resets <see cref="IdleTime"/>.</summary>
    public void Touch() => Volatile.Write(ref _lastActivityMs, Environment.TickCount64);

    /// <summary>Sets the connection's actor, which lets the reader start.</summary>
    public void Attach(IActorRef actor) => _actor.TrySetResult(actor);

    /// <summary>The actor has stopped, and no longer uses the socket or buffers.</summary>
    public void OnActorStopped()
    {
        _forwarder?.Dispose();
        Services.ShareSessions.Close(Id, Stopping.IsCancellationRequested);
        _finished.TrySetResult();
    }

    /// <summary><see cref="ActorRefs.Nobody"/> until <see cref="Attach"/> was called.</summary>
    public IActorRef Actor => _actor.Task.IsCompletedSuccessfully ? _actor.Task.Result : ActorRefs.Nobody;

    /// <summary>Sends a message to the connection actor; safe when the actor has stopped.</summary>
    public void Post(object message) => Actor.Tell(message, ActorRefs.NoSender);

    /// <summary>
    /// Reads no other request for a while. Requests that were read before are still answered. Call on the connection actor's thread, before
    /// the answer that names the pause is sent.
    /// </summary>
    public void Pause(TimeSpan time)
    {
        TimeProvider clock = Services.Time;
        long until = clock.GetTimestamp() + (long)(time.TotalSeconds * clock.TimestampFrequency);
        if (until > _pausedUntil) Volatile.Write(ref _pausedUntil, until);
    }

    /// <summary>Stops reading. Responses that were sent still reach the client, then the connection ends.</summary>
    public void StopReading() => _closing.Cancel();

    /// <summary>Reads no more requests. The client sees a normal end of stream after the answers that are ready.</summary>
    public void CloseAfterAnswers() => _context.Transport.Input.CancelPendingRead();

    /// <summary>Ends a connection with unanswered requests, even if its actor is blocked. The client asks for the leaders again.</summary>
    public void CloseIfWaiting()
    {
        if (Gate.IsEmpty) return;
        if (Socket is null)
        {
            Abort("this node is stalled");
            return;
        }

        try
        {
            Socket.Shutdown(SocketShutdown.Both); // Closing the socket would wait for a sendfile that hangs.
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }

        StopReading();
    }

    /// <summary>Ends an idle connection. The client sees a normal end of stream, unless a request is stuck.</summary>
    public void CloseIdle()
    {
        if (Gate.IsEmpty) CloseAfterAnswers();
        else Abort($"idle for longer than {GatewayLimits.MaxIdleKey}");
    }

    /// <summary>Ends the connection at once, with requests unanswered.</summary>
    public void Abort(string reason)
    {
        Post(ConnectionAborted.Instance);
        _context.Abort(new ConnectionAbortedException(reason));
        _closing.Cancel();
    }

    /// <summary>Cancelled when the server stops.</summary>
    public CancellationToken Stopping =>
        _context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;

    /// <summary>Reads until the client closes its side or the connection is aborted. Returns when the actor has stopped, too.</summary>
    public async Task RunAsync()
    {
        // A stopping server first requests an end: requests that were read are answered, and no more are read.
        CancellationToken stopping = Stopping;
        IActorRef actor;
        try
        {
            // Do not stop waiting when the client closes its side: requests that it sent before need answers.
            actor = await _actor.Task.WaitAsync(stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // If the actor still starts, tell it that the client is gone, so that it stops.
            _ = TellLateActorAsync();
            return;
        }

        bool orderly = false;
        using CancellationTokenRegistration asked = stopping.Register(_context.Transport.Input.CancelPendingRead);
        try
        {
            orderly = await ReadAsync(actor).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ConnectionAbortedException or OperationCanceledException or SocketException)
        {
            // The client disconnected in the middle of a request, which is normal.
        }
        finally
        {
            DropBody();
            actor.Tell(orderly ? InputEnded.Orderly : InputEnded.Broken, ActorRefs.NoSender);
        }

        await _finished.Task.ConfigureAwait(false);
    }

    /// <summary>The client's identity before any login. Sets <see cref="Refusal"/> if no rule maps its certificate to a user.</summary>
    private Client Identify(ConnectionContext context)
    {
        if (context.Features.Get<InProcess>() is { } own) return own.Caller ?? InProcess.Self;
        string host = context.RemoteEndPoint is IPEndPoint { Address: { } address } ? Client.HostOf(address.GetAddressBytes()) : "unknown";

        // On a listener with logins, the login identifies the client, and the certificate's name is ignored.
        string? name = Listener.HasLogin ? null : Tls?.ClientName;
        string? user = name is not null && Listener.Names is { } rules ? rules.Map(name) : name;
        if (user is null && name is not null) Refusal = $"no rule in ssl.principal.mapping.rules has a name for its certificate {name}";
        return new Client(user is null ? Principal.Anonymous : Principal.OfUser(user), host);
    }

    private async Task TellLateActorAsync()
    {
        IActorRef actor = await _actor.Task.ConfigureAwait(false);
        actor.Tell(InputEnded.Broken, ActorRefs.NoSender);
    }

    /// <summary>Sends each complete request to the actor. Returns true if the input ended between two requests.</summary>
    private async Task<bool> ReadAsync(IActorRef actor)
    {
        PipeReader input = _context.Transport.Input;
        while (true)
        {
            ReadResult result = await input.ReadAsync(_closing.Token).ConfigureAwait(false);
            ReadOnlySequence<byte> unread = result.Buffer;
            Services.Metrics.BytesIn(unread.Length);
            while (true)
            {
                if (_requestBytes == 0)
                {
                    if (unread.Length < LengthPrefixBytes) break;
                    if (Volatile.Read(ref _pausedUntil) != 0 && PauseLeft > TimeSpan.Zero) await WaitOutPauseAsync().ConfigureAwait(false);
                    if (!TryBeginRequest(ref unread)) return false;
                    ValueTask entered = Gate.EnterAsync(_requestBytes);
                    if (!entered.IsCompleted) Services.Metrics.CountThrottle("in-flight");
                    await entered.AsTask().WaitAsync(_closing.Token).ConfigureAwait(false);
                    Volatile.Write(ref _arrivingSinceMs, Environment.TickCount64); // Waiting for the gate is not the client's fault.
                }

                if (unread.IsEmpty) break;
                if (_body is null || _receivedBytes == _body.Length) await GrowBodyAsync(unread.Length).ConfigureAwait(false);
                CopyToBody(ref unread);
                if (_receivedBytes == _requestBytes) Deliver(actor);
            }

            // An incomplete length prefix stays in the pipe until more bytes arrive. Everything else was consumed.
            input.AdvanceTo(unread.Start, unread.End);
            if (result.IsCompleted || result.IsCanceled) return _requestBytes == 0 && unread.IsEmpty;
        }
    }

    // A stopping server, or a client that is gone, does not wait for the end of the pause.
    private async Task WaitOutPauseAsync()
    {
        using CancellationTokenSource over =
            CancellationTokenSource.CreateLinkedTokenSource(_closing.Token, _context.ConnectionClosed, Stopping);
        while (!over.IsCancellationRequested)
        {
            TimeSpan left = PauseLeft;
            if (left <= TimeSpan.Zero) return;
            TimeSpan milliseconds = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
            await Task.Delay(milliseconds, Services.Time, over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Consumes the length prefix and sets _requestBytes. Logs an invalid length and returns false, which closes the connection.
    private bool TryBeginRequest(ref ReadOnlySequence<byte> unread)
    {
        Span<byte> bytes = stackalloc byte[LengthPrefixBytes];
        unread.Slice(0, LengthPrefixBytes).CopyTo(bytes);
        int size = BinaryPrimitives.ReadInt32BigEndian(bytes);
        if (size < RequestHeaderMinimum || size > Services.Limits.MaxRequestBytes)
        {
            Services.Metrics.CountError("framing");
            if (ForeignProtocol.Describe(bytes) is { } what) Log.Foreign(Services.Log, Remote, what);
            else Log.WrongSize(Services.Log, Remote, size, GatewayLimits.MaxRequestBytesKey, Services.Limits.MaxRequestBytes);
            return false;
        }

        unread = unread.Slice(LengthPrefixBytes);
        _requestBytes = size;
        Volatile.Write(ref _arrivingSinceMs, Environment.TickCount64);
        return true;
    }

    // Memory grows with the bytes that arrived, not with the announced size: first one block, then four times the bytes so far.
    private async ValueTask GrowBodyAsync(long available)
    {
        int length = (int)Math.Min(_requestBytes, Math.Max(FirstBlockBytes, GrowthFactor * (_receivedBytes + available)));
        _bodyMemory ??= Services.RequestMemory.NewLease();
        if (!_bodyMemory.TryGrowTo(BufferPool.BlockBytes(length)) && !TryOverdraw(_bodyMemory))
        {
            // A usual request waits only once, for its whole size. Otherwise halves of requests could fill the memory.
            length = Math.Min(_requestBytes, Math.Max(length, UsualRequestBytesMax));
            _waitsForMemory = true;
            Services.Metrics.CountThrottle("memory");
            await _bodyMemory.GrowToAsync(BufferPool.BlockBytes(length)).WaitAsync(_closing.Token).ConfigureAwait(false);
            // Count only the time in which the request holds memory that others need, not its own wait.
            Volatile.Write(ref _arrivingSinceMs, Environment.TickCount64);
            _waitsForMemory = false;
            if (_bodyMemory.IsReserve && _bodyMemory.TryGrowTo(BufferPool.BlockBytes(_requestBytes))) length = _requestBytes;
        }

        PooledBuffer larger = Services.Buffers.Rent(length);
        if (_body is { } smaller)
        {
            smaller.Span[.._receivedBytes].CopyTo(larger.Span);
            smaller.Release();
        }

        _body = larger;
    }

    // Each connection may have one short request above the limit, so the requests of thousands of others delay no heartbeat. The overdraft
    // has an end, because a request may outlive its connection.
    private bool TryOverdraw(MemoryLease memory)
    {
        if (_requestBytes > ShortRequestBytes || _overdrawn is { IsDisposed: false }) return false;
        if (!memory.TryOverdraw(ShortRequestBytes)) return false;
        _overdrawn = memory;
        return true;
    }

    private void CopyToBody(ref ReadOnlySequence<byte> unread)
    {
        int count = (int)Math.Min(unread.Length, _body!.Length - _receivedBytes);
        unread.Slice(0, count).CopyTo(_body.Span[_receivedBytes..]);
        _receivedBytes += count;
        unread = unread.Slice(count);
    }

    private void Deliver(IActorRef actor)
    {
        Request request = new(this, _body!, _bodyMemory!, _requestBytes);
        _body = null;
        _bodyMemory = null;
        _requestBytes = 0;
        Volatile.Write(ref _arrivingSinceMs, 0);
        _receivedBytes = 0;
        Touch();
        actor.Tell(request, ActorRefs.NoSender);
    }

    private void DropBody()
    {
        _body?.Release();
        _body = null;
        _bodyMemory?.Dispose();
    }
}
