using Akka.Actor;
using Akka.Serialization;

namespace Chronik.Broker.Transport;

/// <summary>The two lanes to a peer. Each keeps its order; between them there is no order.</summary>
internal enum PeerLane : byte
{
    /// <summary>Votes, heartbeats, replies and pings. They never wait behind data.</summary>
    Control = 0,

    /// <summary>Entries and chunks of snapshots.</summary>
    Bulk = 1,
}

/// <summary>
/// Messages of many groups from one node to another, in the format of <see cref="FrameFormat"/>. Do not change the bytes.
/// </summary>
internal sealed record PeerFrame(byte[] Bytes);

/// <summary>
/// Passes the bytes of frames through unchanged; the receiver validates them. A <see cref="LentFrame"/> travels beside Akka.Remote's
/// envelope, and arrives as a <see cref="FrameTicket"/>.
/// </summary>
internal sealed class PeerFrameSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string FrameManifest = "raft-1";

    /// <summary>Identifies this serializer between nodes: never change it.</summary>
    public override int Identifier => 9_203;

    public override string Manifest(object o) =>
        o is PeerFrame or LentFrame ? FrameManifest : throw new ArgumentException($"{o.GetType()} is not a frame", nameof(o));

    public override byte[] ToBinary(object obj) => obj is LentFrame lent ? SideFrames.Offer(system, lent) : ((PeerFrame)obj).Bytes;

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (manifest == FrameManifest) return bytes.Length == FrameTicket.Bytes ? FrameTicket.Read(bytes) : new PeerFrame(bytes);
        throw new ArgumentException($"this version does not know frames of the kind '{manifest}', but {FrameManifest}", nameof(manifest));
    }
}
