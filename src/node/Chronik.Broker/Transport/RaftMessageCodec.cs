using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Broker.Transport;

/// <summary>
/// The format of a Raft message in a frame. The receiver and the first index of the entries are not written: they follow from the rest.
/// </summary>
internal static class RaftMessageCodec
{
    // Group, kind and flags, sender, the seven numbers from Term to Hint, and the number of entries.
    private const int FixedBytes = FrameFormat.GroupBytes + 2 + sizeof(int) + (7 * sizeof(long)) + sizeof(int);
    private const int EntryBytes = 1 + (2 * sizeof(long)) + sizeof(int); // Kind, term and next offset, payload length.

    public static int Bytes(in RaftMessage message)
    {
        int bytes = FixedBytes;
        if (message.Entries is not { } entries) return bytes;
        for (int i = 0; i < entries.Count; i++) bytes += EntryBytes + entries[i].Payload.Length;
        return bytes;
    }

    public static void Write(ref FrameWriter writer, PartitionId partitionId, in RaftMessage message)
    {
        writer.Group(partitionId);
        writer.Byte((byte)message.Kind);
        writer.Byte((byte)message.Flags);
        writer.Int(message.From.Value);
        writer.Long(message.Term.Value);
        writer.Long(message.Index.Value);
        writer.Long(message.LogTerm.Value);
        writer.Long(message.Commit.Value);
        writer.Long(message.NextOffset.Value);
        writer.Long((long)message.Round);
        writer.Long(message.Hint.Value);
        IReadOnlyList<LogEntry> entries = message.Entries ?? [];
        writer.Int(entries.Count);
        for (int i = 0; i < entries.Count; i++)
        {
            LogEntry entry = entries[i];
            writer.Byte((byte)entry.Kind);
            writer.Long(entry.Term.Value);
            writer.Long(entry.NextOffset.Value);
            writer.Int(entry.Payload.Length);
            writer.Payload(entry.Payload);
        }
    }

    /// <summary>
    /// Reads a message for this node. Its entries are parts of the frame, each retained for the receiver. False, without a retained part,
    /// when the message is damaged or of an unknown kind.
    /// </summary>
    /// <param name="reader">Must begin at the message, and end with it.</param>
    /// <param name="to">This node.</param>
    /// <param name="frame">The frame of the message.</param>
    /// <param name="position">Position of the reader's start in the frame.</param>
    /// <param name="partitionId">The group.</param>
    /// <param name="message">The message.</param>
    public static bool TryRead(
        ref FrameReader reader, NodeId to, ReceivedFrame frame, int position, out PartitionId partitionId, out RaftMessage message)
    {
        partitionId = reader.Group();
        MessageKind kind = (MessageKind)reader.Byte();
        MessageFlags flags = (MessageFlags)reader.Byte();
        message = new RaftMessage
        {
            Kind = kind,
            Flags = flags,
            From = new NodeId(reader.Int()),
            To = to,
            Term = new Term(reader.Long()),
            Index = new LogIndex(reader.Long()),
            LogTerm = new Term(reader.Long()),
            Commit = new LogIndex(reader.Long()),
            NextOffset = new KafkaOffset(reader.Long()),
            Round = (ulong)reader.Long(),
            Hint = new LogIndex(reader.Long()),
        };
        int count = reader.Count(EntryBytes);
        if (count > 0) message = message with { Entries = ReadEntries(ref reader, count, message.Index, frame, position) };
        if (!reader.Failed && reader.Left == 0 && Enum.IsDefined(kind) && IsValid(message)) return true;
        new Outgoing(partitionId, message, null).Release();
        return false;
    }

    private static LogEntry[] ReadEntries(ref FrameReader reader, int count, LogIndex previousIndex, ReceivedFrame frame, int position)
    {
        LogEntry[] entries = new LogEntry[count];
        for (int i = 0; i < count && !reader.Failed; i++)
        {
            EntryKind kind = (EntryKind)reader.Byte();
            Term term = new(reader.Long());
            KafkaOffset next = new(reader.Long());
            int length = reader.Int();
            int at = position + reader.Position;
            if (reader.Take(length).Length != length) break;
            BufferSlice payload = length == 0 ? BufferSlice.Empty : frame.Slice(at, length);
            payload.Retain();
            entries[i] = new LogEntry(previousIndex + i + 1, term, kind, next, payload);
        }

        return entries;
    }

    /// <summary>Checks the rules that every Raft message keeps. The core relies on them.</summary>
    private static bool IsValid(in RaftMessage message)
    {
        bool hasNegativeTerm = message.Term < Term.Zero || message.LogTerm < Term.Zero;
        bool hasNegativeIndex = message.Index < LogIndex.Zero || message.Commit < LogIndex.Zero || message.Hint < LogIndex.Zero;
        if (hasNegativeTerm || hasNegativeIndex || message.LogTerm > message.Term) return false;
        if (message.Entries is not { } entries) return true;
        Term term = message.LogTerm;
        foreach (LogEntry entry in entries)
        {
            if (entry.Term < term || entry.Term > message.Term || entry.NextOffset < KafkaOffset.Zero || !Enum.IsDefined(entry.Kind))
                return false;
            term = entry.Term;
        }

        return message.Kind == MessageKind.Append;
    }
}
