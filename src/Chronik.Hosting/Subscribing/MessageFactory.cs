using System.Diagnostics;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>Makes the application's type of message. Not a delegate, because Props must be serializable.</summary>
internal abstract class MessageFactory
{
    /// <exception cref="Exception">The key or the value cannot be read.</exception>
    public abstract ValueTask<object> CreateAsync(RecordFormat format, MessageParts parts);

    /// <summary>Throws if the key's or the value's type can never be read.</summary>
    public abstract void Validate(RecordFormat format);

    /// <inheritdoc cref="ClientValues.DerivedNameOf"/>
    public abstract string? DerivedNameOf(RecordFormat format);
}

/// <summary>A fetched record, with everything else that its message needs.</summary>
internal readonly record struct MessageParts(
    string Topic, ReadRecord Record, List<RecordHeader> Headers, int? DeliveryCount, ActivityContext Trace)
{
    public RecordContext Key => new(Topic, IsKey: true, Headers);

    public RecordContext Value => new(Topic, IsKey: false, Headers);
}

internal sealed class MessageFactory<T> : MessageFactory
    where T : class
{
    public override void Validate(RecordFormat format) => format.Validate<T>();

    public override string? DerivedNameOf(RecordFormat format) => format.DerivedNameOf<T>();

    public override async ValueTask<object> CreateAsync(RecordFormat format, MessageParts parts)
    {
        ReadRecord record = parts.Record;
        string? key = await format.ReadAsync<string>(record.Key, parts.Key).ConfigureAwait(false);
        T? value = await format.ReadAsync<T>(record.Value, parts.Value).ConfigureAwait(false);
        return new Received<T>(parts.Topic, record.Partition, record.Offset, key, value)
        {
            KeyBytes = record.Key,
            Headers = parts.Headers.ToArray(),
            Timestamp = record.Time,
            DeliveryCount = parts.DeliveryCount,
            TraceContext = parts.Trace,
        };
    }
}

internal sealed class MessageFactory<TKey, T> : MessageFactory
    where T : class
{
    public override void Validate(RecordFormat format)
    {
        format.Validate<TKey>();
        format.Validate<T>();
    }

    public override string? DerivedNameOf(RecordFormat format) => format.DerivedNameOf<T>();

    public override async ValueTask<object> CreateAsync(RecordFormat format, MessageParts parts)
    {
        ReadRecord record = parts.Record;
        TKey? key;
        try
        {
            key = await format.ReadAsync<TKey>(record.Key, parts.Key).ConfigureAwait(false);
        }
        catch (SiblingException e)
        {
            throw new FormatException($"The key has the type {e.Actual}, not {e.Wanted}."); // Only a value's type lets a reader skip.
        }

        if (record.Key is null && key is not null) throw new FormatException("The record has no key, and the key's type cannot be null.");
        T? value = await format.ReadAsync<T>(record.Value, parts.Value).ConfigureAwait(false);
        return new Received<TKey, T>(parts.Topic, record.Partition, record.Offset, key, value)
        {
            KeyBytes = record.Key,
            Headers = parts.Headers.ToArray(),
            Timestamp = record.Time,
            DeliveryCount = parts.DeliveryCount,
            TraceContext = parts.Trace,
        };
    }
}
