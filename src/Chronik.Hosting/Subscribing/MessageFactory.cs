using System.Diagnostics;

namespace Chronik.Hosting;

/// <summary>Turns records into the application's messages. Not a delegate, because Props must be serializable.</summary>
internal abstract class MessageFactory
{
    /// <summary>Returns a Received, or an <see cref="Unreadable"/>.</summary>
    public object Create(RecordFormat format, string topic, ReadRecord record, ActivityContext trace)
    {
        try
        {
            return Read(format, topic, record, trace);
        }
        catch (Exception e)
        {
            return new Unreadable(topic, record.Partition, record.Offset, record.Value, e.Message);
        }
    }

    protected abstract object Read(RecordFormat format, string topic, ReadRecord record, ActivityContext trace);
}

internal sealed class MessageFactory<T> : MessageFactory
    where T : class
{
    protected override object Read(RecordFormat format, string topic, ReadRecord record, ActivityContext trace) =>
        new Received<T>(topic, record.Partition, record.Offset, format.Read<string>(record.Key), format.Read<T>(record.Value))
        {
            Headers = record.Headers,
            Timestamp = record.Timestamp,
            DeliveryCount = record.DeliveryCount,
            TraceContext = trace,
        };
}

internal sealed class MessageFactory<TKey, T> : MessageFactory
    where T : class
{
    protected override object Read(RecordFormat format, string topic, ReadRecord record, ActivityContext trace)
    {
        TKey? key = format.Read<TKey>(record.Key);
        if (record.Key is null && key is not null) throw new FormatException("The record has no key, and the key's type cannot be null.");
        return new Received<TKey, T>(topic, record.Partition, record.Offset, key, format.Read<T>(record.Value))
        {
            Headers = record.Headers,
            Timestamp = record.Timestamp,
            DeliveryCount = record.DeliveryCount,
            TraceContext = trace,
        };
    }
}
