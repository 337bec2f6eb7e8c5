using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Chronik.Protocol;

namespace Chronik.EndToEnd.Tests.Clusters.Wire;

internal readonly record struct Address(string Host, int Port);

/// <summary>
/// A connection to one broker. Several requests may be on their way; answers arrive in the same order. Every failure of the connection
/// throws a <see cref="RetryException"/>, also a timeout.
/// </summary>
internal sealed class Connection : IDisposable
{
    /// <summary>The timeout for an answer; short, so that a suspended broker is left soon.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private const int MaxFrame = 64 << 20;

    private readonly Queue<(ApiKey Api, short Version, int CorrelationId)> _asked = new();
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private int _correlationId;

    private Connection(Address address) => Address = address;

    public Address Address { get; }

    public string ClientId { get; set; } = "cluster-test";

    /// <summary>For sending a request, and for its answer.</summary>
    public TimeSpan Timeout { get; set; } = RequestTimeout;

    /// <param name="bufferBytes">The size of the socket's buffers; null lets the system choose.</param>
    public static async Task<Connection> OpenAsync(Address address, int? bufferBytes = null)
    {
        Connection connection = new(address);
        if (bufferBytes is { } bytes) connection._socket.SendBufferSize = connection._socket.ReceiveBufferSize = bytes;
        try
        {
            using CancellationTokenSource timeout = new(RequestTimeout);
            await connection._socket.ConnectAsync(IPAddress.Parse(address.Host), address.Port, timeout.Token);
            return connection;
        }
        catch (Exception e)
        {
            connection.Dispose();
            throw e is SocketException or OperationCanceledException ? new RetryException($"{address}: {e.Message}", e) : e;
        }
    }

    public async Task SendAsync(IRequestMessage message, short version)
    {
        int id = ++_correlationId;
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, message, version, id, ClientId);
        _asked.Enqueue((message.ApiKey, version, id));
        ReadOnlyMemory<byte> bytes = writer.ToArray();
        await GuardAsync(Timeout, async stop =>
        {
            while (!bytes.IsEmpty) bytes = bytes[await _socket.SendAsync(bytes, stop)..];
        });
    }

    /// <summary>The answer to the oldest open request.</summary>
    public async Task<TResponse> ReceiveAsync<TResponse>(TimeSpan? timeout = null)
        where TResponse : IResponseMessage
    {
        (ApiKey api, short version, int id) = _asked.Dequeue();
        byte[] frame = [];
        await GuardAsync(timeout ?? Timeout, async stop =>
        {
            int size = BinaryPrimitives.ReadInt32BigEndian(await ReadAsync(4, stop));
            if (size is < 4 or > MaxFrame) throw new IOException($"an answer of {size} bytes: this is no broker");
            frame = await ReadAsync(size, stop);
        });
        return (TResponse)Decode(frame, api, version, id);
    }

    public async Task<TResponse> CallAsync<TResponse>(IRequestMessage<TResponse> message, short version, TimeSpan? timeout = null)
        where TResponse : IResponseMessage
    {
        await SendAsync(message, version);
        return await ReceiveAsync<TResponse>(timeout);
    }

    public void Dispose() => _socket.Dispose();

    private static IResponseMessage Decode(byte[] frame, ApiKey api, short version, int id)
    {
        IResponseMessage response = RequestDecoder.ReadResponse(api, version, frame, out int answered);
        Assert.Equal(id, answered);
        return response;
    }

    private async Task GuardAsync(TimeSpan timeout, Func<CancellationToken, Task> work)
    {
        using CancellationTokenSource limit = new(timeout);
        try
        {
            await work(limit.Token);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            Dispose();
            throw new RetryException($"{Address}: {e.Message}", e);
        }
    }

    private async Task<byte[]> ReadAsync(int count, CancellationToken stop)
    {
        byte[] bytes = new byte[count];
        for (int have = 0; have < count;)
        {
            int got = await _socket.ReceiveAsync(bytes.AsMemory(have), stop);
            if (got == 0) throw new IOException("the broker closed the connection");
            have += got;
        }

        return bytes;
    }
}
