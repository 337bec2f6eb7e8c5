using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using Chronik.Model;
using Google.Protobuf;

namespace Chronik.Broker.Transport;

/// <summary>
/// Sends a frame beside the envelope that Akka.Remote makes for its message; inside, the frame would be copied eight times. The serializer
/// offers the frame and returns a ticket. Akka.Remote puts the ticket into the envelope and passes that to the connection on the same
/// thread, so the connection can take the frame. The receiving connection writes the frame's place on the ticket, and the actor
/// that gets the ticket collects the frame.
/// </summary>
/// <remarks>A ticket is a placeholder of 16 bytes. A frame's place is the number of its connection, and its own number there.</remarks>
internal static class SideFrames
{
    /// <summary>The content of a ticket until the receiving connection writes on it.</summary>
    private static readonly byte[] BlankTicket = new Guid("b7f0c2d5-93a1-4e86-8c5d-2f61ee0a9b34").ToByteArray();

    private static readonly ConditionalWeakTable<ActorSystem, object> EnabledSystems = []; // A weak set: the values mean nothing.
    private static readonly ConcurrentDictionary<long, ArrivedFrames> Connections = new();
    private static long _lastConnectionNumber;
    private static volatile bool _isFutile;

    [ThreadStatic]
    private static LentFrame? _offered;

    /// <summary>
    /// True after an offered frame was not taken, because Akka.Remote did not write on the thread that serializes. From then on frames
    /// travel inside the envelopes, which is slower.
    /// </summary>
    public static bool IsFutile => _isFutile;

    /// <summary>Lets frames of an actor system travel beside the envelopes.</summary>
    public static void Enable(ActorSystem system) => EnabledSystems.TryAdd(system, BlankTicket);

    /// <summary>For a serializer. Returns the content for the envelope: a ticket, or the frame itself.</summary>
    public static byte[] Offer(ActorSystem system, LentFrame frame)
    {
        // No connection has taken this thread's previous offer.
        if (_offered is not null)
        {
            _offered = null;
            _isFutile = true;
        }

        if (_isFutile || !EnabledSystems.TryGetValue(system, out _)) return frame.TakeCopy();
        _offered = frame;
        return BlankTicket;
    }

    /// <summary>Claims the frame that this thread has offered for an envelope; null without one.</summary>
    public static LentFrame? Take(ByteString envelope, out int ticketAt)
    {
        ticketAt = 0;
        if (_offered is not { } frame) return null;
        _offered = null;
        ticketAt = envelope.Span.IndexOf(BlankTicket);
        return ticketAt >= 0 && frame.TryClaim() ? frame : null;
    }

    /// <summary>Adds a connection that receives frames.</summary>
    public static ArrivedFrames Open()
    {
        ArrivedFrames arrived = new(Interlocked.Increment(ref _lastConnectionNumber));
        Connections[arrived.Connection] = arrived;
        return arrived;
    }

    /// <summary>Removes a connection, and releases the frames that still wait for their tickets.</summary>
    public static void Close(ArrivedFrames arrived)
    {
        Connections.TryRemove(arrived.Connection, out _);
        arrived.Collect(long.MaxValue); // No frame has this number, so all frames are released.
    }

    /// <summary>The caller releases the frame. Null when it was lost with its connection.</summary>
    public static PooledBuffer? Collect(FrameTicket ticket) => Connections.GetValueOrDefault(ticket.Connection)?.Collect(ticket.Number);
}

/// <summary>Names a frame that has arrived beside its envelope. The connection owns the frame until it is collected.</summary>
internal sealed record FrameTicket(long Connection, long Number) : IDeadLetterSuppression
{
    public const int Bytes = 2 * sizeof(long);

    public static FrameTicket Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(long)..]));
}

/// <summary>
/// Frames that have arrived on one connection, until their tickets are read. That happens in order. So when a frame is collected, the
/// earlier ones are released: their envelopes are lost. Thread-safe.
/// </summary>
internal sealed class ArrivedFrames(long connection)
{
    private readonly Lock _lock = new();
    private readonly Queue<(long Number, PooledBuffer Frame)> _frames = new();
    private long _lastNumber;

    public long Connection => connection;

    /// <summary>Takes over a frame, and writes the numbers of the connection and of the frame on the ticket.</summary>
    public void Add(PooledBuffer frame, Span<byte> ticket)
    {
        lock (_lock)
        {
            _lastNumber++;
            _frames.Enqueue((_lastNumber, frame));
            BinaryPrimitives.WriteInt64LittleEndian(ticket, connection);
            BinaryPrimitives.WriteInt64LittleEndian(ticket[sizeof(long)..], _lastNumber);
        }
    }

    public PooledBuffer? Collect(long number)
    {
        lock (_lock)
        {
            while (_frames.TryPeek(out (long Number, PooledBuffer Frame) first) && first.Number <= number)
            {
                _frames.Dequeue();
                if (first.Number == number) return first.Frame;
                first.Frame.Release();
            }

            return null;
        }
    }
}
