using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>A record as the application gets it.</summary>
/// <param name="Message">A Received, or an <see cref="Unreadable"/>.</param>
/// <param name="Failure">Why the message is unreadable; null if it is not.</param>
internal readonly record struct ReadMessage(object Message, Activity? Span, Exception? Failure)
{
    /// <summary>Stands for a record that was resent for other groups.</summary>
    public static readonly ReadMessage ForOthers = new(new object(), Span: null, Failure: null);

    /// <summary>True if the record counts as done without the application: it is for other groups, or has a sibling of the type.</summary>
    public bool IsSkipped => Failure is SiblingException || ReferenceEquals(Message, ForOthers.Message);
}

/// <summary>Turns records into the application's messages, and starts their spans. Thread-safe.</summary>
internal sealed class MessageReader
{
    private readonly string _topic;
    private readonly string _group;
    private readonly MessageFactory _messages;
    private readonly RecordFormat _format;
    private readonly Traces _traces;
    private readonly SiblingLog _siblings;

    public MessageReader(string topic, string group, MessageFactory messages, RecordFormat format, Traces traces, Action<string> inform)
    {
        _siblings = new SiblingLog($"group {group}", topic, inform);
        (_topic, _group, _messages, _format, _traces) = (topic, group, messages, format, traces);
        messages.Validate(format);
    }

    public MessageReader(ActorSystem system, string topic, string group, MessageFactory messages)
        : this(
            topic, group, messages, new RecordFormat(system), ActorTraces.Of(system.ChronikBootstrapServers(), topic, group),
            fact => system.Log.Escaping().Info("{0}", fact))
    {
    }

    /// <inheritdoc cref="ShareOptions.DerivedType"/>
    public string? DerivedType => _messages.DerivedNameOf(_format);

    /// <summary>Also reports a type that cannot be read, because a parent does not hear of a child that fails to start.</summary>
    public static MessageReader ForActor(ActorSystem system, string topic, string group, MessageFactory messages, ReadProblems problems)
    {
        try
        {
            return new(system, topic, group, messages);
        }
        catch (ChronikStartException e)
        {
            problems.Report(e);
            throw;
        }
    }

    /// <summary>Completes at once, unless a serializer awaits. Never fails.</summary>
    public async ValueTask<ReadMessage> ReadAsync(ReadRecord record, int? deliveryCount = null)
    {
        if (ResentHeader.IsForOthers(record, _topic, _group)) return ReadMessage.ForOthers;
        List<RecordHeader> headers = new(record.Headers.Length);
        foreach ((string name, byte[]? value) in ResentHeader.Remove(record.Headers)) headers.Add(new RecordHeader(name, value));
        Activity? span = _traces.StartProcess(record, out ActivityContext trace);
        try
        {
            MessageParts parts = new(_topic, record, headers, deliveryCount, trace);
            return new ReadMessage(await _messages.CreateAsync(_format, parts).ConfigureAwait(false), span, Failure: null);
        }
        catch (Exception e)
        {
            if (e is SiblingException sibling) _siblings.Add(sibling);
            Traces.EndSpan(span, e is SiblingException ? null : SpanError.Of(e));
            return new ReadMessage(new Unreadable(_topic, record.Partition, record.Offset, record.Value, e.Message), span, e);
        }
    }
}
