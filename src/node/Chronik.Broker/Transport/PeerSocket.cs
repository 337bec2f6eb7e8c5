using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;

namespace Chronik.Broker.Transport;

/// <summary>A TCP connection between nodes, with or without TLS.</summary>
internal sealed class PeerSocket : IDisposable
{
    private const int UnsentBytes = 256 << 10; // More than this waits in the queue, where heartbeats can overtake it.

    private static readonly TimeSpan NearConnectTime = TimeSpan.FromMilliseconds(10); // A node that connects faster counts as near.

    private const int GatheredBytes = 64 << 10;

    private readonly Socket _socket;
    private readonly GatheredSend _send = new(); // Holds no resource between sends.
    private SslStream? _tls;
    private byte[]? _gathered; // TLS only: small parts, copied together.

    private PeerSocket(Socket socket, Config tcp)
    {
        _socket = socket;
        socket.NoDelay = tcp.GetBoolean("tcp-nodelay", true);
        int receiveBytes = SizeOf(tcp, "receive-buffer-size");
        if (receiveBytes > 0) socket.ReceiveBufferSize = receiveBytes;
    }

    /// <summary>The address of the other end, for log messages.</summary>
    public string RemoteEnd => _socket.RemoteEndPoint is IPEndPoint { Address.IsIPv4MappedToIPv6: true } end
        ? $"{end.Address.MapToIPv4()}:{end.Port}"
        : $"{_socket.RemoteEndPoint}";

    /// <summary>Opens a connection. Resolves the host name each time, and tries each of its addresses.</summary>
    /// <exception cref="SocketException">The host is unknown, or refuses the connection.</exception>
    public static async Task<PeerSocket> ConnectAsync(string host, int port, Config tcp, CancellationToken cancellation)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            PeerSocket opened = new(socket, tcp);
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(host, cancellation).ConfigureAwait(false);
            long began = Stopwatch.GetTimestamp();
            await socket.ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
            opened.LimitSending(Stopwatch.GetElapsedTime(began) < NearConnectTime, tcp);
            return opened;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Opens the port. Connections wait until they are accepted.</summary>
    /// <exception cref="SocketException">The address does not belong to this machine, or the port is taken.</exception>
    public static Socket Listen(IPAddress address, int port, int backlog)
    {
        Socket listener = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Equals(IPAddress.IPv6Any)) listener.DualMode = true;
            listener.Bind(new IPEndPoint(address, port));
            listener.Listen(backlog);
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    public static async Task<PeerSocket> AcceptAsync(Socket listener, Config tcp, CancellationToken cancellation) =>
        new(await listener.AcceptAsync(cancellation).ConfigureAwait(false), tcp);

    /// <summary>Writes everything, in one system call if possible. One call at a time.</summary>
    public async Task SendAsync(IList<ArraySegment<byte>> parts)
    {
        if (_tls is null) await _send.SendAsync(_socket, parts).ConfigureAwait(false);
        else await SendAsync(_tls, parts).ConfigureAwait(false);
    }

    /// <summary>Waits for data; 0 when the other end has finished sending.</summary>
    public ValueTask<int> ReceiveAsync(Memory<byte> into, CancellationToken cancellation = default) =>
        _tls is null ? _socket.ReceiveAsync(into, SocketFlags.None, cancellation) : ReceiveAsync(_tls, into, cancellation);

    /// <summary>Waits for the first byte without consuming it; -1 when the other end closes first.</summary>
    public async Task<int> PeekAsync(CancellationToken cancellation)
    {
        byte[] first = new byte[1];
        return await _socket.ReceiveAsync(first, SocketFlags.Peek, cancellation).ConfigureAwait(false) == 0 ? -1 : first[0];
    }

    /// <summary>Encrypts everything after this handshake.</summary>
    public async Task SecureAsync(Func<SslStream, Task> handshake)
    {
        SslStream tls = new(new NetworkStream(_socket, ownsSocket: false));
        await handshake(tls).ConfigureAwait(false);
        _gathered = new byte[GatheredBytes];
        _tls = tls;
    }

    /// <summary>The other end's certificate, already checked; null without TLS.</summary>
    public X509Certificate2? Certificate => _tls?.RemoteCertificate as X509Certificate2;

    public void EndSending()
    {
        if (_tls is null) Shutdown();
        // Shutting down the socket at once would cut off the TLS message that closes the connection.
        else _ = _tls.ShutdownAsync().ContinueWith(_ => Shutdown(), TaskScheduler.Default);
    }

    public void Dispose()
    {
        _socket.Dispose();
        _tls?.Dispose();
    }

    private void Shutdown()
    {
        try
        {
            _socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection is already closed.
        }
    }

    /// <summary>Copies small parts together, because each write makes at least one TLS record.</summary>
    private async Task SendAsync(SslStream tls, IList<ArraySegment<byte>> parts)
    {
        int gathered = 0;
        foreach (ArraySegment<byte> part in parts)
        {
            for (int done = 0; done < part.Count;)
            {
                int count = Math.Min(part.Count - done, GatheredBytes - gathered);
                part.AsSpan(done, count).CopyTo(_gathered.AsSpan(gathered));
                done += count;
                gathered += count;
                if (gathered < GatheredBytes) continue;
                await tls.WriteAsync(_gathered).ConfigureAwait(false);
                gathered = 0;
            }
        }

        if (gathered > 0) await tls.WriteAsync(_gathered.AsMemory(0, gathered)).ConfigureAwait(false);
    }

    private static async ValueTask<int> ReceiveAsync(SslStream tls, Memory<byte> into, CancellationToken cancellation)
    {
        try
        {
            return await tls.ReadAsync(into, cancellation).ConfigureAwait(false);
        }
        catch (IOException e) when (e.InnerException is null)
        {
            return 0; // The other end's process ended in the middle of a TLS record.
        }
    }

    /// <summary>
    /// Limits unsent data, because heartbeats wait behind it. For a near node, the send buffer is small. For a distant node it must be
    /// large: 256 KB at 100 ms would allow only 2 MB/s. There the system chooses the buffer, and only data that has not left is limited.
    /// </summary>
    private void LimitSending(bool isNear, Config tcp)
    {
        int sendBytes = isNear ? SizeOf(tcp, "send-buffer-size") : 0;
        if (sendBytes > 0) _socket.SendBufferSize = sendBytes;
        else _socket.LimitUnsent(UnsentBytes);
    }

    private static int SizeOf(Config tcp, string key) => (int)Math.Min(tcp.GetByteSize(key) ?? 0, int.MaxValue);
}
