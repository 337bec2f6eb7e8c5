using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Transport;

/// <summary>One message (a step) of sending a snapshot, between nodes and on its way to the replica.</summary>
internal sealed record PeerSnapshot(SnapshotMessage Message) : IPeerRecord, IRefusable
{
    // The fields in the order of Write, without the payload.
    private const int FixedBytes = FrameFormat.GroupBytes + 1 + (7 * sizeof(long)) + (3 * sizeof(int));

    public FrameRecord Kind => FrameRecord.SnapshotStep;

    /// <summary>Restoring a replica must not delay clients. All bulk steps let other messages pass, so the steps stay in order.</summary>
    public bool YieldsToOthers => Message.IsBulk;

    public BufferSlice Payload => Message.Payload;

    public int Bytes => FixedBytes + Payload.Length;

    public void Write(ref FrameWriter writer)
    {
        writer.Group(Message.Group);
        writer.Byte((byte)Message.Part);
        writer.Long(Message.Transfer);
        writer.Long(Message.Offset.Value);
        writer.Long(Message.Point.Index.Value);
        writer.Long(Message.Point.Term.Value);
        writer.Long(Message.Point.NextOffset.Value);
        writer.Long(Message.Point.LogStartOffset.Value);
        writer.Long(Message.Point.LogEnd.Value);
        writer.Int((int)Message.Checksum);
        writer.Int(Message.RawBytes);
        writer.Int(Payload.Length);
        writer.Payload(Payload);
    }

    /// <summary>The payload is a retained part of the frame. Null when the record is damaged.</summary>
    public static PeerSnapshot? Read(ref FrameReader reader, NodeId from, ReceivedFrame frame, int position)
    {
        SnapshotMessage message = new()
        {
            Group = reader.Group(),
            Part = (SnapshotPart)reader.Byte(),
            From = from,
            Transfer = reader.Long(),
            Offset = new KafkaOffset(reader.Long()),
            Point = new SnapshotPoint(
                new LogIndex(reader.Long()), new Term(reader.Long()), new KafkaOffset(reader.Long()), new KafkaOffset(reader.Long()))
            {
                LogEnd = new KafkaOffset(reader.Long()),
            },
            Checksum = (uint)reader.Int(),
            RawBytes = reader.Int(),
        };
        int length = reader.Int();
        int at = position + reader.Position;
        reader.Take(length);
        if (reader.Failed || reader.Left > 0 || !IsValid(message)) return null;
        if (length == 0) return new PeerSnapshot(message);
        BufferSlice payload = frame.Slice(at, length);
        payload.Retain();
        return new PeerSnapshot(message with { Payload = payload });
    }

    public void Release() => Message.Release();

    void IRefusable.Refuse() => Release();

    private static bool IsValid(SnapshotMessage message)
    {
        if (!Enum.IsDefined(message.Part) || message.Offset < KafkaOffset.Zero || message.RawBytes < 0) return false;
        SnapshotPoint point = message.Point;
        if (point.Index < LogIndex.Zero || point.Term < Term.Zero) return false;
        return IsInLog(point.NextOffset) && IsInLog(point.LogStartOffset);

        bool IsInLog(KafkaOffset offset) => offset >= KafkaOffset.Zero && offset <= point.LogEnd;
    }
}
