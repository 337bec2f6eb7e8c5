using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

internal enum BatchOutcome
{
    Written,

    /// <summary>The problem is temporary. The producer keeps the batch, and sends it again.</summary>
    Retrying,

    Refused,

    /// <summary>A temporary problem has lasted too long. The producer has dropped the batch.</summary>
    TimedOut,
}

/// <summary>The result of one attempt to write a partition's batch.</summary>
/// <param name="Count">The number of records in the batch.</param>
internal sealed record BatchResult(int Partition, int Count, BatchOutcome Outcome)
{
    /// <summary>The offset of the first written record; -1 if the broker did not name it.</summary>
    public long Offset { get; init; } = -1;

    /// <summary>The broker's error; none after a success, and if the connection was lost.</summary>
    public KafkaError Error { get; init; }

    /// <summary>The broker's message if it sent one, or why the connection was lost.</summary>
    public string? Message { get; init; }

    /// <summary>The index of the one record that has caused a refusal; null if the broker names none, or several.</summary>
    public int? BadRecord { get; init; }

    /// <summary>For a refusal: true if an earlier attempt may have written the batch.</summary>
    public bool WasSentBefore { get; init; }

    /// <summary>For a refusal: true if refused records can be sent again without being written twice.</summary>
    public bool MayResend { get; init; }

    /// <summary>True for a refusal that one record can cause.</summary>
    public bool IsAboutRecords => Outcome == BatchOutcome.Refused && Error is KafkaError.InvalidRecord or KafkaError.MessageTooLarge
        or KafkaError.RecordListTooLarge or KafkaError.InvalidTimestamp or KafkaError.PolicyViolation or KafkaError.CorruptMessage;

    /// <summary>Null unless a record was refused for its version.</summary>
    public VersionConflict? Conflict => Error == KafkaError.PolicyViolation ? VersionConflict.FindIn(Message) : null;

    public bool IsConnectionLost { get; init; }

    /// <summary>True if the batch was written, or if that cannot be ruled out.</summary>
    public bool MayBeWritten { get; init; }
}
