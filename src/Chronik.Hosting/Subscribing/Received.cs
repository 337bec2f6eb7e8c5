using System.Diagnostics;
using System.Runtime.Serialization;

namespace Chronik.Hosting;

/// <summary>A record of a subscription. Answer with its <see cref="Ack"/> when you have processed it.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
/// <param name="Key">The key as text; null if the record has none. If it is not UTF-8: U+FDD0 and its hexadecimal digits.</param>
/// <param name="Value">The value; null if the record deletes its key.</param>
public sealed record Received<T>(string Topic, int Partition, long Offset, string? Key, T? Value)
    where T : class
{
    /// <summary>The answer that requests the next record.</summary>
    public Ack Ack => new(Partition, Offset);

    /// <summary>Only in a share group: the answer that has the record delivered again.</summary>
    public RetryRecord Retry => new(Partition, Offset);

    /// <summary>Only in a share group: the answer that gives up. The record goes to the group's dead-letter topic, if it has one.</summary>
    public RejectRecord Reject => new(Partition, Offset);

    /// <summary>How often a share group has delivered the record, from 1 on; null in a consumer group.</summary>
    public int? DeliveryCount { get; init; }

    /// <summary>The key as it was written.</summary>
    public byte[]? KeyBytes { get; init; }

    /// <summary>The record's headers, in order.</summary>
    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>The record's time; null if it has no valid one.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The parent for your own spans, and for records that follow from this one. Default if nothing listens to traces.</summary>
    [IgnoreDataMember]
    public ActivityContext TraceContext { get; init; }

    /// <summary>Compares position, key and value, so that a test need not know the time or the headers of a trace.</summary>
    public bool Equals(Received<T>? other) => other is not null
        && (Topic, Partition, Offset, Key, Value).Equals((other.Topic, other.Partition, other.Offset, other.Key, other.Value));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Topic, Partition, Offset);
}

/// <summary>A <see cref="Received{T}"/> with a typed key.</summary>
/// <typeparam name="TKey">The type of the key. It is converted like a value.</typeparam>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
/// <param name="Key">The key; null if the record has none.</param>
/// <param name="Value">The value; null if the record deletes its key.</param>
public sealed record Received<TKey, T>(string Topic, int Partition, long Offset, TKey? Key, T? Value)
    where T : class
{
    /// <summary>The answer that requests the next record.</summary>
    public Ack Ack => new(Partition, Offset);

    /// <summary>Only in a share group: the answer that has the record delivered again.</summary>
    public RetryRecord Retry => new(Partition, Offset);

    /// <summary>Only in a share group: the answer that gives up. The record goes to the group's dead-letter topic, if it has one.</summary>
    public RejectRecord Reject => new(Partition, Offset);

    /// <summary>How often a share group has delivered the record, from 1 on; null in a consumer group.</summary>
    public int? DeliveryCount { get; init; }

    /// <summary>The key as it was written.</summary>
    public byte[]? KeyBytes { get; init; }

    /// <summary>The record's headers, in order.</summary>
    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>The record's time; null if it has no valid one.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The parent for your own spans, and for records that follow from this one. Default if nothing listens to traces.</summary>
    [IgnoreDataMember]
    public ActivityContext TraceContext { get; init; }

    /// <summary>Compares position, key and value, so that a test need not know the time or the headers of a trace.</summary>
    public bool Equals(Received<TKey, T>? other) => other is not null
        && (Topic, Partition, Offset, Key, Value).Equals((other.Topic, other.Partition, other.Offset, other.Key, other.Value));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Topic, Partition, Offset);
}
