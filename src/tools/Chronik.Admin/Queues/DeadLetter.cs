using System.Globalization;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Where the record of a dead letter was written.</summary>
internal sealed record LetterOrigin(string Topic, int Partition, long Offset)
{
    public override string ToString() => $"{Topic}-{Partition}@{Offset}";
}

/// <summary>What the headers of a dead letter say. Any producer can write to its topic, so each of them may be missing.</summary>
/// <remarks>
/// A dead letter reports a record that could not be processed, its origin, and may contain a copy of that record. Brokers write letters for
/// share groups. Subscriptions of Chronik.Hosting write their own, with other header names.
/// </remarks>
/// <param name="Timestamp">In milliseconds since 1970.</param>
/// <param name="HasCopy">True if the letter has the record's key and value.</param>
internal sealed record DeadLetter(
    int Partition, long Offset, long Timestamp, LetterOrigin? Origin, string? Group, long? Deliveries, string? Cause, bool HasCopy)
{
    /// <summary>True if the letter was sent back or dismissed. Only lists set this.</summary>
    public bool IsHandled { get; init; }

    /// <summary>The type and the message of the handler's exception. Only Chronik's own member of a share group reports it.</summary>
    public string? Exception { get; init; }

    /// <summary>True if the copy has all headers. Kafka copies none, and a subscription leaves out Chronik's own.</summary>
    internal bool IsWhole { get; private init; }

    internal bool IsOfSubscription { get; private init; }

    /// <summary>Null if the letter does not name the id of its origin.</summary>
    internal string? TopicId { get; private init; }

    public static DeadLetter Read(int partition, in RecordView record)
    {
        LetterOrigin? origin = OriginOf(record, DeadLetterHeaders.Topic, DeadLetterHeaders.Partition, DeadLetterHeaders.Offset);
        if (origin is null && ReadOfSubscription(partition, record) is { } letter) return letter;
        string? cause = record.HeaderText(DeadLetterHeaders.Message);
        if (record.HeaderText(DeadLetterHeaders.Remark) is { } remark) cause = $"{cause} {remark}";

        // Kafka does not say whether it has copied the record. A letter without a copy has neither key nor value.
        string? copied = record.HeaderText(DeadLetterHeaders.Copied);
        bool hasContent = !record.IsKeyNull || !record.IsValueNull;
        bool hasCopy = copied is null ? origin is not null && hasContent : copied == "true";
        string? group = record.HeaderText(DeadLetterHeaders.Group);
        long? deliveries = NumberOf(record, DeadLetterHeaders.DeliveryCount);
        return new(partition, record.Offset.Value, record.Timestamp, origin, group, deliveries, cause, hasCopy)
        {
            Exception = record.HeaderText(DeadLetterHeaders.Exception),
            IsWhole = copied == "true",
            TopicId = record.HeaderText(DeadLetterHeaders.TopicId),
        };
    }

    private static DeadLetter? ReadOfSubscription(int partition, in RecordView record)
    {
        LetterOrigin? origin = OriginOf(record, SubscriptionHeaders.Topic, SubscriptionHeaders.Partition, SubscriptionHeaders.Offset);
        return origin is null ? null : new(
            partition, record.Offset.Value, record.Timestamp, origin, record.HeaderText(SubscriptionHeaders.Group),
            NumberOf(record, SubscriptionHeaders.Attempts), record.HeaderText(SubscriptionHeaders.Error), HasCopy: true)
        {
            IsOfSubscription = true,
        };
    }

    private static LetterOrigin? OriginOf(in RecordView record, string topicHeader, string partitionHeader, string offsetHeader)
    {
        if (record.HeaderText(topicHeader) is not { Length: > 0 } topic) return null;
        if (NumberOf(record, partitionHeader) is not { } partition || partition > int.MaxValue) return null;
        if (NumberOf(record, offsetHeader) is not { } offset) return null;
        return new LetterOrigin(topic, (int)partition, offset);
    }

    private static long? NumberOf(in RecordView record, string header) =>
        long.TryParse(record.HeaderText(header), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
