using System.Buffers;
using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>Pings on their way through a relay. Each is a whole frame, so its receiver checks it like one that came directly.</summary>
/// <param name="Pings">For each ping: the id of its receiver, the length of its frame, and the frame.</param>
internal sealed record RelayedPings(byte[] Pings) : IPeerRecord
{
    public FrameRecord Kind => FrameRecord.RelayedPings;

    public int Bytes => Pings.Length;

    public void Write(ref FrameWriter writer) => writer.Bytes(Pings);
}

/// <summary>Gathers relayed pings, and sends those for the same node in one frame. Thread-safe.</summary>
/// <remarks>
/// <code>
///   node 1 -- [for 2, for 3, for 4] -->|        |-- [from 2, from 3, from 4] --> node 1
///   node 2 -- [for 1, for 3, for 4] -->| node 4 |-- [from 1, from 3, from 4] --> node 2
///   node 3 -- [for 1, for 2, for 4] -->|        |-- [from 1, from 2, from 4] --> node 3
/// </code>
/// </remarks>
internal sealed class PingRelay(PeerHub hub)
{
    private const int WaitsPerRound = 10; // All nodes ping at the same time, so their frames arrive within a tenth of a round.

    private readonly Lock _lock = new();
    private readonly Dictionary<int, ArrayBufferWriter<byte>> _waiting = []; // By the id of the next node.
    private bool _isTimed;

    /// <summary>Adds a ping for the next frame to a node. Call <see cref="Send"/> after the last ping of the round.</summary>
    public void Add(NodeId next, NodeId receiver, ReadOnlySpan<byte> frame)
    {
        int bytes = (2 * sizeof(int)) + frame.Length;
        lock (_lock)
        {
            ArrayBufferWriter<byte> pings = CollectionsMarshal.GetValueRefOrAddDefault(_waiting, next.Value, out _) ??= new();
            FrameWriter writer = new(pings.GetSpan(bytes));
            writer.Int(receiver.Value);
            writer.Int(frame.Length);
            writer.Bytes(frame);
            pings.Advance(bytes);
        }
    }

    /// <summary>This node is the relay: sends a ping to its receiver, once the pings of the other nodes have had time to arrive.</summary>
    public void PassOn(NodeId receiver, ReadOnlySpan<byte> frame)
    {
        if (hub.LinkTo(receiver) is null) return;
        Add(receiver, receiver, frame);
        if (!Interlocked.Exchange(ref _isTimed, true)) hub.RunAfter(hub.Options.PingInterval / WaitsPerRound, Send);
    }

    public void Send()
    {
        Volatile.Write(ref _isTimed, false); // First: a ping that is too late for these frames must start the timer again.
        List<(int Next, RelayedPings Pings)> frames = [];
        lock (_lock)
        {
            foreach ((int next, ArrayBufferWriter<byte> pings) in _waiting)
            {
                if (pings.WrittenCount == 0) continue;
                frames.Add((next, new RelayedPings(pings.WrittenSpan.ToArray())));
                pings.ResetWrittenCount();
            }
        }

        foreach ((int next, RelayedPings pings) in frames) hub.LinkTo(new NodeId(next))?.SendPings(pings);
    }
}
