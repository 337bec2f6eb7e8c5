using System.Diagnostics;
using System.Runtime.Serialization;

namespace Chronik.Hosting;

/// <summary>Asks a <see cref="ChronikProducer{T}"/> to write a record.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">
/// Records with the same key go to the same partition: see <see cref="ChronikProducerOptions.Partitioner"/>. Null means any partition.
/// </param>
/// <param name="Value">The record's value. Null deletes the key from a compacted topic.</param>
public sealed record Produce<T>(string? Key, T? Value) : IProduce<T>
    where T : class
{
    /// <summary>The record's headers, in order.</summary>
    public IReadOnlyList<RecordHeader> Headers { get; init => field = value.ToArray(); } = [];

    /// <summary>The record's time, from 1970 on, in whole milliseconds; null for the time of writing.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The record's partition, from 0 on; null lets the key choose it.</summary>
    public int? Partition { get; init; }

    /// <summary>When the broker copies the record to the topic's schedule.target. Fails for a topic without that setting.</summary>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>Names a scheduled record. It replaces the waiting record with the same id and key.</summary>
    public string? ScheduleId { get; init; }

    /// <summary>Cancels the waiting record with this id and the same key. The cancellation itself is not delivered.</summary>
    public string? CancelScheduleId { get; init; }

    /// <summary>The parent of the producer's span. By default, Activity.Current when this message is created.</summary>
    [IgnoreDataMember]
    public ActivityContext TraceContext { get; init; } = ActorTraces.Current;

    /// <summary>Compares all but the trace.</summary>
    public bool Equals(Produce<T>? other) => other is not null && Partition == other.Partition
        && (DeliverAt, ScheduleId, CancelScheduleId) == (other.DeliverAt, other.ScheduleId, other.CancelScheduleId)
        && (Key, Value, Timestamp).Equals((other.Key, other.Value, other.Timestamp)) && Headers.SequenceEqual(other.Headers);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Key, Value);

    ValueTask<byte[]?> IProduce<T>.SerializeAsync(RecordFormat format, RecordContext part) =>
        part.IsKey ? format.WriteAsync<string>(Key, part) : format.WriteAsync<T>(Value, part);
}

/// <summary>A <see cref="Produce{T}"/> with a typed key. The same producer takes both.</summary>
/// <typeparam name="TKey">The type of the key. It is converted like a value.</typeparam>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">
/// Records with the same key go to the same partition: see <see cref="ChronikProducerOptions.Partitioner"/>. Null means any partition.
/// </param>
/// <param name="Value">The record's value. Null deletes the key from a compacted topic.</param>
public sealed record Produce<TKey, T>(TKey? Key, T? Value) : IProduce<T>
    where T : class
{
    /// <summary>The record's headers, in order.</summary>
    public IReadOnlyList<RecordHeader> Headers { get; init => field = value.ToArray(); } = [];

    /// <summary>The record's time, from 1970 on, in whole milliseconds; null for the time of writing.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The record's partition, from 0 on; null lets the key choose it.</summary>
    public int? Partition { get; init; }

    /// <summary>When the broker copies the record to the topic's schedule.target. Fails for a topic without that setting.</summary>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>Names a scheduled record. It replaces the waiting record with the same id and key.</summary>
    public string? ScheduleId { get; init; }

    /// <summary>Cancels the waiting record with this id and the same key. The cancellation itself is not delivered.</summary>
    public string? CancelScheduleId { get; init; }

    /// <summary>The parent of the producer's span. By default, Activity.Current when this message is created.</summary>
    [IgnoreDataMember]
    public ActivityContext TraceContext { get; init; } = ActorTraces.Current;

    /// <summary>Compares all but the trace.</summary>
    public bool Equals(Produce<TKey, T>? other) => other is not null && Partition == other.Partition
        && (DeliverAt, ScheduleId, CancelScheduleId) == (other.DeliverAt, other.ScheduleId, other.CancelScheduleId)
        && (Key, Value, Timestamp).Equals((other.Key, other.Value, other.Timestamp)) && Headers.SequenceEqual(other.Headers);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Key, Value);

    ValueTask<byte[]?> IProduce<T>.SerializeAsync(RecordFormat format, RecordContext part) =>
        part.IsKey ? format.WriteAsync<TKey>(Key, part) : format.WriteAsync<T>(Value, part);
}
