using Akka.Actor;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Broker.Transport;

/// <summary>Decodes frames of other nodes. Messages for a replica go to its actor, the rest to the hub.</summary>
internal sealed class FrameReceiver(PeerHub hub, HostedGroups hosted)
{
    /// <summary>Takes a frame from any sender. Never throws because of its content.</summary>
    public void Receive(ReceivedFrame received)
    {
        if (AcceptHeader(received.Bytes) is not { } link) return;
        FrameReader reader = new(received.Bytes[FrameFormat.HeaderBytes..]);
        while (reader.Left > 0)
        {
            int recordAt = FrameFormat.HeaderBytes + reader.Position + FrameFormat.RecordHeaderBytes;
            FrameReader record = reader.Record(out FrameRecord kind);
            if (!reader.Failed && TryDispatch(kind, ref record, link, received, recordAt)) continue;
            hub.Meters.Refused();
            return;
        }
    }

    /// <summary>Checks a frame's header, records that the sender was heard, and returns its link; null if the frame is refused.</summary>
    private PeerLink? AcceptHeader(ReadOnlySpan<byte> frame)
    {
        if (!FrameFormat.TryOpen(frame, out FrameHeader header) || FindSender(header) is not { } link)
        {
            hub.Meters.Refused();
            return null;
        }

        link.OnFrameReceived(header, frame.Length);
        return link;
    }

    /// <summary>Null if the sender is unknown, or if the frame names another cluster or a former data directory.</summary>
    private PeerLink? FindSender(in FrameHeader header)
    {
        if (header.Cluster != hub.Cluster || header.ReceiverDirectory != hub.Directory) return null;
        PeerLink? link = hub.LinkTo(new NodeId(header.Sender));
        return link is not null && link.Directory == header.SenderDirectory ? link : null;
    }

    private bool TryDispatch(FrameRecord kind, ref FrameReader record, PeerLink link, ReceivedFrame frame, int recordAt)
    {
        switch (kind)
        {
            case FrameRecord.Raft:
                if (!RaftMessageCodec.TryRead(ref record, hub.Self, frame, recordAt, out PartitionId partitionId, out RaftMessage message))
                    return false;
                hub.Detector.OnRaftMessage(link.Contact, hub.Now); // A Raft message proves that the peer hears this node.
                PeerMessage received = new(message);
                if (message.From == link.Node && FindReceiver(partitionId) is { } member) member.Tell(received, ActorRefs.NoSender);
                else received.Release();
                return true;
            case FrameRecord.SnapshotStep:
                if (PeerSnapshot.Read(ref record, link.Node, frame, recordAt) is not { } part) return false;
                if (FindReceiver(part.Message.Group) is { } replica) replica.Tell(part, ActorRefs.NoSender);
                else part.Release();
                return true;
            case FrameRecord.Ping:
                if (Ping.Read(ref record) is not { } ping) return false;
                link.OnPing(ping);
                return true;
            case FrameRecord.Leaders:
                if (LeaderChanges.Read(ref record, link.Node) is not { } changes) return false;
                Apply(changes, link);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Null for a blocked replica. The sender repeats the dropped message.</summary>
    private IActorRef? FindReceiver(PartitionId partitionId) =>
        hosted.Find(partitionId) is { } replica && !BlockedReplica.Is(replica, hub) ? replica : null;

    private void Apply(LeaderChanges changes, PeerLink link)
    {
        if (!link.HasHeardThrough(changes.From)) return; // Earlier changes are missing. The peer repeats them, and these too.
        foreach (Announcement change in changes.Changes)
        {
            if (change.Location is { } location)
            {
                hub.Leaders.Set(change.Group, location);
                continue;
            }

            hub.Leaders.Remove(change.Group, link.Node);
            hosted.Find(change.Group)?.Tell(new LeaderGone(link.Node), ActorRefs.NoSender);
        }

        link.MarkHeardThrough(changes.Through);
    }
}
