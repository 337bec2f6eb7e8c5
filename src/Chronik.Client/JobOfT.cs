namespace Chronik.Client;

/// <summary>A record of a queue or of a broadcast, as its handler gets it.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class Job<T>
{
    /// <summary>Creates a job for the test of a handler.</summary>
    public Job(T? value)
        : this(value, hasValue: value is not null)
    {
    }

    internal Job(T? value, bool hasValue)
    {
        Value = value!;
        HasValue = hasValue;
    }

    /// <summary>False if the sender's value was null, as in a record that deletes its key.</summary>
    public bool HasValue { get; }

    /// <summary>The value.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasValue"/> is false.</exception>
    public T Value => HasValue ? field : throw new InvalidOperationException($"The record has no value. Check {nameof(HasValue)} first.");

    /// <summary>The key, read as UTF-8; null if the record has none. Other bytes become U+FDD0 and their hexadecimal digits.</summary>
    public string? Key { get; init; }

    /// <summary>The key as it was written.</summary>
    public byte[]? KeyBytes { get => RecordText.BytesOf(Key); init => Key = RecordText.Of(value); }

    /// <summary>The headers, as text like that of a key. If the record repeats a name, this has its last value.</summary>
    public IReadOnlyDictionary<string, string> Headers { get => field ??= TextHeaders.ReadAll(HeaderBytes); init; }

    /// <summary>The headers as they were written: in order, with repeated names and null values.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> HeaderBytes { get; init; } = [];

    /// <summary>The record's time; null if it has no valid one.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The number of this attempt, from 1 on. In a broadcast, it counts only the attempts of this process.</summary>
    public int DeliveryCount { get; init; } = 1;

    /// <summary>The topic.</summary>
    public string Topic { get; init; } = "";

    /// <summary>The same in each attempt, so a handler can recognise a job that it has done.</summary>
    public RecordPosition Position { get; init; }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    internal static Job<T> Read(ClientValues values, string topic, ReadRecord record, int deliveryCount)
    {
        bool hasValue = values.TryRead(record.Value, out T? value);
        return new(value, hasValue)
        {
            Topic = topic,
            Position = new(record.Partition, record.Offset),
            Key = RecordText.Of(record.Key),
            HeaderBytes = ResentHeader.Remove(record.Headers),
            Timestamp = record.Time,
            DeliveryCount = deliveryCount,
        };
    }
}
