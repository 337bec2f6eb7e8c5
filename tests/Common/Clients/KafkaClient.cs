using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Gateway.Tests;

/// <summary>A client that sends exactly the bytes of a test.</summary>
internal sealed class KafkaClient : IDisposable
{
    private const string UsualId = "test";

    private readonly Queue<(ApiKey Api, short Version, int CorrelationId)> _asked = new();
    private int _correlationId;

    private KafkaClient(Socket socket, Stream? stream) => (Socket, Stream) = (socket, stream);

    public Socket Socket { get; }

    public string ClientId { get; set; } = UsualId;

    /// <summary>The stream of the connection, such as TLS; null for the plain socket.</summary>
    public Stream? Stream { get; }

    /// <param name="endpoint">The server's address.</param>
    /// <param name="secure">Adds TLS to the connection; null for a plain one.</param>
    public static async Task<KafkaClient> ConnectAsync(IPEndPoint endpoint, Func<Stream, Task<Stream>>? secure = null)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(endpoint);
        return new KafkaClient(socket, secure is null ? null : await secure(new NetworkStream(socket, ownsSocket: true)));
    }

    public static byte[] Frame(
        short api, short version, int correlationId, Action<KafkaWriter> body, short headerVersion = 1, string clientId = UsualId)
    {
        using KafkaWriter writer = new();
        int start = writer.BeginFrame();
        writer.WriteInt16(api);
        writer.WriteInt16(version);
        writer.WriteInt32(correlationId);
        writer.WriteNullableString(clientId, false, nullable: true, "ClientId");
        if (headerVersion == 2) writer.WriteUnsignedVarint(0);
        body(writer);
        writer.EndFrame(start);
        return writer.ToArray();
    }

    /// <summary>A request, with additional bytes after its last field.</summary>
    public static byte[] Frame(IRequestMessage message, short version, int correlationId, int surplus = 0, string clientId = UsualId)
    {
        short headerVersion = ApiCatalog.Get(message.ApiKey).RequestHeaderVersion(version);
        return Frame((short)message.ApiKey, version, correlationId, Write, headerVersion, clientId);

        void Write(KafkaWriter writer)
        {
            message.Write(writer, version);
            for (int i = 0; i < surplus; i++) writer.WriteInt8(0);
        }
    }

    public static byte[] Batch(params string[] values)
    {
        RecordBatchBuilder builder = new();
        foreach (string value in values) builder.Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));
        return builder.Build();
    }

    public static ProduceRequest Produce(string topic, byte[] records, short acks = -1, int partition = 0) => new()
    {
        Acks = acks,
        TimeoutMs = (int)Eventually.Timeout.TotalMilliseconds,
        TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = new MemoryRecords(records) }] }],
    };

    public static FetchRequest Fetch(
        string topic, long offset, int maxWaitMs = 0, int minBytes = 1, int partitionMaxBytes = 1 << 20) => new()
        {
            MaxWaitMs = maxWaitMs,
            MinBytes = minBytes,
            Topics = [new() { Topic = topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = partitionMaxBytes }] }],
        };

    public async Task SendRawAsync(ReadOnlyMemory<byte> bytes)
    {
        if (Stream is not null) await Stream.WriteAsync(bytes);
        else while (!bytes.IsEmpty) bytes = bytes[await Socket.SendAsync(bytes)..];
    }

    /// <summary>Sends a request without waiting for the answer.</summary>
    public Task SendAsync(IRequestMessage message, short version, bool expectsAnswer = true, int surplus = 0)
    {
        int id = ++_correlationId;
        if (expectsAnswer) _asked.Enqueue((message.ApiKey, version, id));
        return SendRawAsync(Frame(message, version, id, surplus, ClientId));
    }

    /// <summary>The next response, which must belong to the oldest open request.</summary>
    public async Task<TResponse> ReceiveAsync<TResponse>()
        where TResponse : IResponseMessage
    {
        (ApiKey api, short version, int id) = _asked.Dequeue();
        byte[] frame = await ReceiveFrameAsync() ?? throw new IOException("the broker closed the connection");
        return (TResponse)Decode(frame, api, version, id);
    }

    public async Task<TResponse> CallAsync<TResponse>(IRequestMessage<TResponse> message, short version)
        where TResponse : IResponseMessage
    {
        await SendAsync(message, version);
        return await ReceiveAsync<TResponse>();
    }

    /// <summary>The next frame without its size; null when the broker has closed the connection.</summary>
    public async Task<byte[]?> ReceiveFrameAsync()
    {
        byte[]? size = await ReceiveBytesAsync(4);
        return size is null ? null : await ReceiveBytesAsync(BinaryPrimitives.ReadInt32BigEndian(size));
    }

    /// <summary>Waits until the broker closes the connection; fails if it sends data instead.</summary>
    public async Task AssertClosedAsync()
    {
        byte[]? answer = await ReceiveBytesAsync(1);
        Assert.True(answer is null, "the broker answered instead of closing the connection");
    }

    public async Task<byte[]?> ReceiveBytesAsync(int count)
    {
        byte[] bytes = new byte[count];
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        int have = 0;
        try
        {
            while (have < count)
            {
                Memory<byte> into = bytes.AsMemory(have);
                int got = Stream is null ? await Socket.ReceiveAsync(into, timeout.Token) : await Stream.ReadAsync(into, timeout.Token);
                if (got == 0) return have == 0 ? null : throw new IOException("the broker closed the connection within a frame");
                have += got;
            }
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
        {
            return null;
        }

        return bytes;
    }

    public void Dispose() => Socket.Dispose();

    private static IResponseMessage Decode(byte[] frame, ApiKey api, short version, int id)
    {
        IResponseMessage response = RequestDecoder.ReadResponse(api, version, frame, out int answered);
        Assert.Equal(id, answered);
        return response;
    }
}
