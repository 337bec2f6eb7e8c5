using Chronik.Broker.Liveness;
using Chronik.Model;

namespace Chronik.Broker.Transport;

internal sealed record PeerOptions
{
    public LivenessOptions Liveness { get; init; } = LivenessOptions.Default;

    /// <summary>Null for a hub that neither names nor compares election timeouts.</summary>
    public ElectionTimeouts? Timeouts { get; init; }

    /// <summary>True: a <see cref="PingTimer"/> sends the pings, in real time. False: a timer of the node's clock does.</summary>
    public bool HasPingThread { get; init; }

    /// <summary>
    /// Send window: bytes of entries and chunks that may be on their way to a peer, plus one message. Messages above it are dropped; Raft
    /// sends them again.
    /// </summary>
    public long WindowBytes { get; init; } = 16 << 20;

    /// <summary>
    /// True while many groups are awake. A frame costs Akka.Remote more than a message costs a replica, so messages then wait to share
    /// frames.
    /// </summary>
    public Func<bool> IsCrowded { get; init; } = () => false;

    public NodeMeters Meters { get; init; } = new();

    /// <summary>Largest size of a frame, unless a single message is larger.</summary>
    public int FrameBytes { get; init; } = 64 << 10;
}
