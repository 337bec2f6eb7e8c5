using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Replication;

/// <summary>
/// This node cannot look into a stored batch. That stops an index or a sender, but not the replica: consumers still get it.
/// </summary>
internal sealed class UnreadableRecordsException(KafkaOffset batch, Exception cause)
    : Exception($"the batch at offset {batch} cannot be read: {cause.Message}", cause)
{
    /// <summary>True if the reader may have stopped in the middle of a change.</summary>
    public bool IsOutOfMemory => InnerException is OutOfMemoryException;

    public static bool IsCause(Exception failure) => failure is ProtocolException or InvalidDataException or OutOfMemoryException;
}
