using Chronik.Model;

namespace Chronik.Replication;

internal enum SnapshotPart : byte
{
    Offer = 1, // Sender: offers a snapshot.
    Ask = 2, // Receiver: asks for everything from Offset on.
    Batches = 3, // Sender: batches from that offset on, as many as fit.
    State = 4, // Sender: the rest of the replica's state. Ends the stream.
    Done = 5,
    Refused = 6,
    Manifest = 7, // Sender: announces the batches that follow, from the requested offset on.
    Received = 8, // Receiver: everything before Offset is appended.
    CleanedOffsetRequest = 9, // Leader: tombstones below Offset may go. Unless Transfer is 0: how far is your log compacted?
    CleanedOffsetReply = 10, // Member: its log is compacted up to Offset.
}

/// <param name="Index">The last entry that the snapshot covers.</param>
/// <param name="NextOffset">The log end offset after that entry.</param>
/// <param name="LogStartOffset">
/// The first offset of the sender's log when the message was made. The receiver may lack records before it, but no others.
/// </param>
internal readonly record struct SnapshotPoint(LogIndex Index, Term Term, KafkaOffset NextOffset, KafkaOffset LogStartOffset)
{
    /// <summary>
    /// Where the snapshot's batches end; its state describes them all. This is after <see cref="NextOffset"/> if the sender has committed
    /// batches whose entries it has not applied yet.
    /// </summary>
    public KafkaOffset LogEnd { get; init; } = NextOffset;
}

/// <summary>
/// A message in the transfer of a replica's state to a member that is too far behind for single entries. The receiver says where its log
/// ends, at the start and after each loss, so that an interrupted transfer continues there.
/// </summary>
internal sealed record SnapshotMessage : ISnapshotInput
{
    public required PartitionId Group { get; init; }

    public required SnapshotPart Part { get; init; }

    public NodeId From { get; init; } = NodeId.None;

    public required long Transfer { get; init; }

    /// <summary>Where the receiver's log ends, or where the batches begin.</summary>
    public KafkaOffset Offset { get; init; }

    public SnapshotPoint Point { get; init; }

    /// <summary>
    /// A CRC-32C. For batches: of all batches since the manifest, uncompressed, including these. For the state: of all those batches and
    /// the state. For a manifest: of the manifest alone.
    /// </summary>
    public uint Checksum { get; init; }

    /// <summary>The size of the decompressed payload (zstd); 0 if it is not compressed.</summary>
    public int RawBytes { get; init; }

    /// <summary>Batches, the state or a manifest. The receiver of the message owns one reference.</summary>
    public BufferSlice Payload { get; init; }

    /// <summary>True if the message carries data of the replica.</summary>
    public bool IsBulk => Part is SnapshotPart.Manifest or SnapshotPart.Batches or SnapshotPart.State;

    public void Release() => Payload.Release();
}
