using System.Globalization;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Where the record of a dead letter was written.</summary>
internal sealed record LetterOrigin(string Topic, int Partition, long Offset)
{
    public override string ToString() => $"{Topic}-{Partition}@{Offset}";
}

/// <summary>What the headers of a dead letter say. Any producer can write to its topic, so each of them may be missing.</summary>
/// <param name="Timestamp">In milliseconds since 1970.</param>
/// <param name="HasCopy">True if the letter has the record's key, value and headers.</param>
internal sealed record DeadLetter(
    int Partition, long Offset, long Timestamp, LetterOrigin? Origin, string? Group, long? Deliveries, string? Cause, bool HasCopy)
{
    public static DeadLetter Read(int partition, in RecordView record) => new(
        partition, record.Offset.Value, record.Timestamp, OriginOf(record), record.HeaderText(DeadLetterHeaders.Group),
        NumberOf(record, DeadLetterHeaders.DeliveryCount), record.HeaderText(DeadLetterHeaders.Message),
        record.HeaderText(DeadLetterHeaders.Copied) == "true");

    private static LetterOrigin? OriginOf(in RecordView record) =>
        record.HeaderText(DeadLetterHeaders.Topic) is { Length: > 0 } topic
        && NumberOf(record, DeadLetterHeaders.Partition) is <= int.MaxValue and long partition
        && NumberOf(record, DeadLetterHeaders.Offset) is { } offset
            ? new LetterOrigin(topic, (int)partition, offset)
            : null;

    private static long? NumberOf(in RecordView record, string header) =>
        long.TryParse(record.HeaderText(header), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
