using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;

namespace Chronik.Broker.Transport;

/// <summary>
/// Carries Akka.Remote's messages between nodes over plain TCP or TLS connections. Replaces Akka.Remote's own transport
/// (akka.remote.dot-netty.tcp.transport-class), and reads the same keys.
/// </summary>
internal sealed class PeerTransport : Akka.Remote.Transport.Transport
{
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(1);

    // A process that ends loses all its connections within this time. If a peer closed a connection longer before its last one ended, it
    // had only replaced that connection, so the close is no sign that its process has ended.
    internal static readonly TimeSpan EndsWithin = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource<IAssociationEventListener> _upstream = new();
    private readonly List<(PeerConnection Connection, string Node)> _connections = []; // With the other node's public address.
    private readonly Dictionary<string, long> _closedAt = []; // When each peer last closed a connection. A new connection resets it.
    private readonly CancellationTokenSource _ending = new();
    private readonly ILoggingAdapter _log;
    private readonly RejectedPeerLog _rejectedPeers;
    private readonly BrokenLinks _broken;
    private readonly BareFrames _bare;
    private readonly FrameBuffers _buffers;
    private readonly TimeSpan _connectionTimeout;
    private readonly PeerTls? _tls;
    private TaskCompletionSource _greeted = new(); // Completes, and is replaced, when another node connects.
    private Address _self = null!;
    private Socket? _listener;

    public PeerTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = "tcp";
        MaximumPayloadBytes = config.GetByteSize("maximum-frame-size") ?? 0;
        _connectionTimeout = config.GetTimeSpan("connection-timeout");
        _log = Logging.GetLogger(system, this);
        _rejectedPeers = new RejectedPeerLog(_log);
        SideFrames.Enable(system);
        _tls = system.Settings.Setup.Get<PeerTls>() is { HasValue: true } given ? given.Value : null;
        _bare = BareFrames.Of(system);
        _buffers = FrameBuffers.Of(system);
        _broken = BrokenLinks.Of(system);
        _broken.Broken += Disconnect;
    }

    internal TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Opens the port. Connections wait until Akka.Remote is ready.</summary>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        string host = Config.GetString("hostname") is { Length: > 0 } given ? given : "0.0.0.0";
        int port = Config.GetInt("port");
        try
        {
            if (!IPAddress.TryParse(host, out IPAddress? address))
            {
                IPAddress[] found = await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);
                address = Array.Find(found, each => each.AddressFamily == AddressFamily.InterNetwork) ?? found[0];
            }

            _listener = PeerSocket.Listen(address, port, Config.GetInt("backlog"));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new RemoteTransportException($"Cannot listen on {host}:{port}: {e.Message}", e);
        }

        string publicHost = Config.GetString("public-hostname") is { Length: > 0 } known ? known : host;
        int publicPort = Config.GetInt("public-port");
        if (publicPort <= 0) publicPort = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        if (publicHost.Contains(':')) publicHost = $"[{publicHost.Trim('[', ']')}]";
        _self = new Address(SchemeIdentifier, System.Name, publicHost, publicPort);
        _ = AcceptAsync(_listener);
        return (_self, _upstream);
    }

    public override bool IsResponsibleFor(Address remote) => true;

    /// <summary>
    /// Opens a connection to another node. While the node refuses connections, this method retries, and Akka.Remote keeps the messages. So
    /// nodes that start together find each other, even if one is slower.
    /// </summary>
    /// <exception cref="InvalidAssociationException">The node cannot be reached, or refuses this one.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        string endpoint = HostPort(remoteAddress);
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token);
        timeout.CancelAfter(_connectionTimeout);
        PeerSocket? socket = null;
        string? refusal = null;
        try
        {
            socket = await ConnectWithRetriesAsync(remoteAddress, timeout.Token).ConfigureAwait(false);
            if (_tls is not null) await _tls.SecureAsync(socket, remoteAddress.Host.Trim('[', ']'), timeout.Token).ConfigureAwait(false);
            await new Greeting(HostPort(_self), endpoint).SendAsync(socket).ConfigureAwait(false);
            Greeting answer = await Greeting.ReceiveAsync(socket, timeout.Token).ConfigureAwait(false)
                ?? throw new PeerRejectedException("closed the connection without an answer: it is not a Chronik node, or it is stopping");
            if (answer.Text.Length > 0) throw new PeerRejectedException($"refuses the connection: {answer.Text}");
            PeerConnection connection = AddConnection(remoteAddress, endpoint, socket);
            _bare.Add(endpoint, connection.WriteBare);
            return connection;
        }
        catch (Exception e)
        {
            socket?.Dispose();
            if (e is PeerRejectedException rejected)
            {
                refusal = rejected.Message;
                _rejectedPeers.Report(endpoint, refusal);
            }

            throw new InvalidAssociationException(e is OperationCanceledException
                ? $"{endpoint} does not answer within {_connectionTimeout.TotalSeconds} s"
                : $"{endpoint}: {e.Message}");
        }
        finally
        {
            System.EventStream.Publish(new NodeDialed(endpoint, refusal));
        }
    }

    /// <summary>Closes all connections. Akka.Remote has already flushed them.</summary>
    public override async Task<bool> Shutdown()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        _listener?.Dispose();
        List<PeerConnection> open;
        lock (_connections) open = [.. _connections.Select(opened => opened.Connection)];
        foreach (PeerConnection connection in open) connection.Disassociate("the system stops", _log);
        await Task.WhenAll(open.Select(connection => connection.Sent)).WaitAsync(_connectionTimeout).ConfigureAwait(false);
        return true;
    }

    private static string HostPort(Address address) => $"{address.Host}:{address.Port}";

    /// <summary>Tries seldom, because a node may be down for days. The pause ends early when any peer connects to this node.</summary>
    private async Task<PeerSocket> ConnectWithRetriesAsync(Address peer, CancellationToken cancellation)
    {
        for (TimeSpan wait = FirstRetry; ; wait = LongestRetry)
        {
            Task greeted = Volatile.Read(ref _greeted).Task;
            SocketException failure;
            try
            {
                return await ConnectAsync(peer, cancellation).ConfigureAwait(false);
            }
            catch (SocketException e)
            {
                failure = e;
            }

            await Task.WhenAny(Task.Delay(wait, cancellation), greeted).ConfigureAwait(false);
            if (cancellation.IsCancellationRequested) throw failure;
        }
    }

    private Task<PeerSocket> ConnectAsync(Address node, CancellationToken cancellation) => _broken.Has(HostPort(node))
        ? Task.FromException<PeerSocket>(new SocketException((int)SocketError.HostUnreachable))
        : PeerSocket.ConnectAsync(node.Host.Trim('[', ']'), node.Port!.Value, Config, cancellation);

    private void Disconnect(string node)
    {
        List<PeerConnection> open;
        lock (_connections) open = [.. _connections.Where(opened => opened.Node == node).Select(opened => opened.Connection)];
        foreach (PeerConnection connection in open) connection.Disassociate("the link is broken", _log);
    }

    private PeerConnection AddConnection(Address peer, string node, PeerSocket socket)
    {
        string tooLarge = $"sent a message that is larger than the {MaximumPayloadBytes} bytes that this node accepts, so it was dropped: "
            + "set chronik.gateway.max-request-bytes to the same value on all nodes";
        ConnectionSetup setup = new(MaximumPayloadBytes, _bare, _buffers);
        PeerConnection connection = new(_self, peer, socket, setup, () => _rejectedPeers.Report(node, tooLarge), OnConnectionEnded);
        lock (_connections)
        {
            _connections.Add((connection, node));
            _closedAt.Remove(node);
        }

        if (_broken.Has(node)) connection.Disassociate("the link is broken", _log);
        return connection;
    }

    private void OnConnectionEnded(PeerConnection connection, Exception? failure)
    {
        string node;
        bool isLast;
        bool wasClosed;
        lock (_connections)
        {
            int at = _connections.FindIndex(opened => ReferenceEquals(opened.Connection, connection));
            node = _connections[at].Node;
            _connections.RemoveAt(at);
            isLast = !_connections.Exists(opened => opened.Node == node);
            long now = Time.GetTimestamp();
            // Without a failure, the connection was closed in order, and not reset.
            if (failure is null) _closedAt[node] = now;
            wasClosed = isLast && _closedAt.Remove(node, out long closedAt) && Time.GetElapsedTime(closedAt, now) <= EndsWithin;
        }

        _bare.Remove(node, connection.WriteBare);
        if (isLast && Address.TryParse($"akka.{SchemeIdentifier}://{System.Name}@{node}", out Address address))
        {
            System.EventStream.Publish(new NodeDisconnected(address));
            if (wasClosed) _ = AskWhetherItEndedAsync(address);
        }

        if (failure is InvalidDataException) _log.Error("The connection to {0} is closed: {1}", connection.RemoteAddress, failure.Message);
    }

    /// <summary>
    /// Finds out whether a node's process has ended. Then its operating system closes the connections and refuses new ones. A firewall can
    /// also refuse and reset connections, but it never closes one. So a node whose connections were all reset may still run.
    /// </summary>
    private async Task AskWhetherItEndedAsync(Address node)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token);
        timeout.CancelAfter(_connectionTimeout);
        try
        {
            // The proof is a refused connection, which the first catch handles. After a reset, the port may have closed just now, so
            // connect once more.
            if (!await IsResetAsync(node, timeout.Token).ConfigureAwait(false)) return;
            using PeerSocket second = await ConnectAsync(node, timeout.Token).ConfigureAwait(false);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            System.EventStream.Publish(new NodeEnded(node));
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The node is unreachable, or has kept the connection: its process may still run.
        }
    }

    /// <summary>
    /// Connects to a node, and sends nothing. The system closes the sockets of an ending process one by one, so its port may still take
    /// this connection. Closing the port then resets it.
    /// </summary>
    /// <exception cref="OperationCanceledException">The connection has lasted for <see cref="EndsWithin"/>.</exception>
    private async Task<bool> IsResetAsync(Address node, CancellationToken cancellation)
    {
        try
        {
            using PeerSocket socket = await ConnectAsync(node, cancellation).ConfigureAwait(false);
            using CancellationTokenSource wait = new(EndsWithin, Time);
            await socket.PeekAsync(wait.Token).ConfigureAwait(false);
            return false;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            return true;
        }
    }

    private async Task AcceptAsync(Socket listener)
    {
        IAssociationEventListener upstream = await _upstream.Task.ConfigureAwait(false);
        await AcceptAsync(
            () => PeerSocket.AcceptAsync(listener, Config, _ending.Token), socket => _ = GreetAsync(socket, upstream), _log)
            .ConfigureAwait(false);
    }

    /// <summary>Accepts connections until cancelled. Logs only the first of several failures in a row.</summary>
    internal static async Task AcceptAsync(Func<Task<PeerSocket>> accept, Action<PeerSocket> accepted, ILoggingAdapter log)
    {
        bool isFailing = false;
        while (true)
        {
            try
            {
                accepted(await accept().ConfigureAwait(false));
                isFailing = false;
            }
            catch (SocketException e)
            {
                // The connection was closed before it was accepted, or the process has no file handles left.
                if (!isFailing) log.Warning("Cannot accept connections of other nodes: {0}", e.Message);
                isFailing = true;
                await Task.Delay(TimeSpan.FromMilliseconds(100)).ConfigureAwait(false);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task GreetAsync(PeerSocket socket, IAssociationEventListener upstream)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token);
        timeout.CancelAfter(_connectionTimeout);
        string endpoint = socket.RemoteEnd;
        try
        {
            await PeerTls.AcceptAsync(_tls, socket, timeout.Token).ConfigureAwait(false);
            Greeting? greeting = await Greeting.ReceiveAsync(socket, timeout.Token).ConfigureAwait(false);
            if (greeting is null)
            {
                socket.Dispose(); // A port check: it connects and sends nothing.
                return;
            }

            string self = HostPort(_self);
            // The text of a greeting is the address that the peer wants to reach. The text of the answer is the refusal, or empty.
            string refusal = _tls?.FindRefusal(socket, greeting.From)
                ?? (greeting.Text == self ? "" : $"it looks for {greeting.Text}, this is {self}");
            await new Greeting(self, refusal).SendAsync(socket).ConfigureAwait(false);

            // A stranger chooses the name in its greeting, so the log has its real address.
            string? name = _tls is not null && socket.Certificate is null ? null : greeting.From;
            if (refusal.Length > 0) throw new PeerRejectedException($"is refused: {refusal}") { Node = name };
            IPEndPoint from = IPEndPoint.Parse(endpoint);
            Address peer = new(SchemeIdentifier, System.Name, $"{from.Address}", from.Port);
            upstream.Notify(new InboundAssociation(AddConnection(peer, greeting.From, socket)));
            Interlocked.Exchange(ref _greeted, new TaskCompletionSource()).SetResult();
        }
        catch (Exception e)
        {
            if (e is PeerRejectedException rejected)
            {
                _rejectedPeers.Report(rejected.Node ?? endpoint, rejected.Message);
                // A node of an old release recognises this answer as another version, and logs that.
                await new Greeting(HostPort(_self), "").SendAsync(socket)
                    .ContinueWith(_ => { }, TaskScheduler.Default).ConfigureAwait(false);
            }

            socket.Dispose();
        }
    }
}

/// <summary>
/// On the event stream: the last connection to a node has ended. <c>MembershipActor</c> tells bootstrap, which disconnects the node from
/// the <see cref="PeerHub"/>.
/// </summary>
internal sealed record NodeDisconnected(Address Node);

/// <summary>
/// On the event stream, after <see cref="NodeDisconnected"/>: the node's process has ended. Takes the same way to
/// <see cref="PeerHub.OnProcessEnded"/>.
/// </summary>
internal sealed record NodeEnded(Address Node);

/// <summary>On the event stream: an attempt to connect to a node has ended. Bootstrap names the last refusal while it waits.</summary>
/// <param name="Node">As HOST:PORT.</param>
/// <param name="Refusal">Why one of the two has refused the other; null if they are connected, or if the node has not answered.</param>
internal sealed record NodeDialed(string Node, string? Refusal);
