using System.Diagnostics;
using Akka.Actor;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A record as the application gets it.</summary>
/// <param name="Message">A Received, or an <see cref="Unreadable"/>.</param>
/// <param name="Failure">Why the message is unreadable; null if it is not.</param>
internal readonly record struct ReadMessage(object Message, Activity? Span, Exception? Failure);

/// <summary>Turns records into the application's messages, and starts their spans. Thread-safe.</summary>
internal sealed class MessageReader(string topic, MessageFactory messages, RecordFormat format, Traces traces)
{
    public MessageReader(ActorSystem system, string topic, string group, MessageFactory messages)
        : this(topic, messages, new RecordFormat(system), ActorTraces.Of(system.ChronikBootstrapServers(), topic, group))
    {
    }

    /// <summary>Completes at once, unless a serializer awaits. Never fails.</summary>
    public async ValueTask<ReadMessage> ReadAsync(ReadRecord record, int? deliveryCount = null)
    {
        List<RecordHeader> headers = new(record.Headers.Length);
        foreach ((string name, byte[]? value) in record.Headers) headers.Add(new RecordHeader(name, value));
        Activity? span = traces.StartProcess(record, out ActivityContext trace);
        try
        {
            MessageParts parts = new(topic, record, headers, deliveryCount, trace);
            return new ReadMessage(await messages.CreateAsync(format, parts).ConfigureAwait(false), span, Failure: null);
        }
        catch (Exception e)
        {
            Traces.EndSpan(span, SpanError.Of(e));
            return new ReadMessage(new Unreadable(topic, record.Partition, record.Offset, record.Value, e.Message), span, e);
        }
    }
}
