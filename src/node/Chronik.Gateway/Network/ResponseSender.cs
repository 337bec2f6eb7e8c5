using System.Net.Sockets;
using Chronik.Protocol;

namespace Chronik.Gateway.Network;

/// <summary>A piece of a response: bytes in memory, or a range of a file.</summary>
/// <param name="Bytes">Empty when there is a file.</param>
/// <param name="File">Null for bytes in memory.</param>
internal readonly record struct ResponsePart(ReadOnlyMemory<byte> Bytes, SegmentRecords? File)
{
    public ResponsePart(ReadOnlyMemory<byte> bytes)
        : this(bytes, null)
    {
    }

    public int Length => File?.Length ?? Bytes.Length;

    /// <summary>Copies only records that are neither in memory nor in a file.</summary>
    public static ResponsePart Of(ResponseChunk chunk)
    {
        switch (chunk.Records)
        {
            case null:
                return new ResponsePart(chunk.Bytes);
            case MemoryRecords memory:
                return new ResponsePart(memory.Memory);
            case SegmentRecords { Handle: not null } segment:
                return new ResponsePart(default, segment);
            default:
                byte[] copy = new byte[chunk.Length];
                chunk.Records.CopyTo(copy);
                return new ResponsePart(copy);
        }
    }
}

/// <summary>Sends responses in the order of <see cref="Enqueue"/>. All calls come from the connection actor's thread.</summary>
internal abstract class ResponseSender : IDisposable
{
    /// <summary>The buffer through which a sender passes files, and for a transport without a socket all bytes.</summary>
    public const int BufferBytes = 64 << 10;

    /// <summary>Grows as long as the client reads. A send is short, so that a slow client shows progress, too.</summary>
    public long CompletedSends { get; protected set; }

    /// <summary>True while the kernel or the transport uses the buffers of a response, so that they must stay.</summary>
    public abstract bool InFlight { get; }

    /// <summary>The response's parts must stay valid until <see cref="Pump"/> returns it.</summary>
    public abstract void Enqueue(Request response);

    /// <summary>
    /// Sends as much as possible now. Adds the responses that were sent completely since the last call to <paramref name="sent"/>.
    /// </summary>
    /// <exception cref="IOException">The client is gone, or a file cannot be read. The connection must close.</exception>
    public abstract void Pump(List<Request> sent);

    public abstract void Dispose();

    /// <summary>The sender that fits the connection's transport.</summary>
    /// <param name="progress">Called on any thread when <see cref="Pump"/> should be called again.</param>
    public static ResponseSender For(KafkaConnection connection, Action progress) => SocketOf(connection) is { } socket
        ? new SocketResponseSender(socket, connection.Services.Buffers, progress)
        : new PipeResponseSender(connection.Output, progress);

    /// <summary>The socket that responses are sent through; null when they go through the transport's pipe.</summary>
    public static Socket? SocketOf(KafkaConnection connection) =>
        OperatingSystem.IsLinux() ? connection.Socket : null; // Only Linux has this sendfile.
}
