using System.Diagnostics;
using System.Globalization;

namespace Chronik.Client;

/// <summary>
/// The spans of records, with OpenTelemetry's names for messaging. A span outlives the message that starts it, so it never stays in
/// Activity.Current. Without a listener there are no spans and no headers.
/// </summary>
/// <param name="servers">The bootstrap servers. Spans name the first.</param>
/// <param name="group">Null for a producer, and for a broadcast.</param>
internal sealed class Traces(ActivitySource source, string servers, string topic, string? group = null)
{
    private const string ParentHeader = "traceparent";
    private const string StateHeader = "tracestate";
    private const string PartitionTag = "messaging.destination.partition.id";

    private readonly (string Host, int Port) _server = BrokerSocket.Parse(BrokerSocket.Split(servers)[0]);

    /// <summary>Starts a producer's span, and replaces the trace in the headers with it.</summary>
    /// <param name="parent">The sender's span; default to continue the trace in the headers, if they have one.</param>
    public Activity? StartSend(ActivityContext parent, int? partition, ref KeyValuePair<string, byte[]?>[] headers)
    {
        if (!source.HasListeners()) return null;
        Activity? span = Start("send", ActivityKind.Producer, partition, parent == default ? ContextOf(headers) : parent);
        ActivityContext context = span?.Context ?? parent; // Consumers must also learn that a trace is not sampled.
        if (context.TraceId == default) return span;
        string id = $"00-{context.TraceId}-{context.SpanId}-{(int)context.TraceFlags:x2}";
        headers = [.. headers.Where(header => header.Key is not (ParentHeader or StateHeader)), TextHeaders.Of(ParentHeader, id)];
        if (context.TraceState is { Length: > 0 } state) headers = [.. headers, TextHeaders.Of(StateHeader, state)];
        return span;
    }

    /// <summary>Starts a consumer's span.</summary>
    /// <param name="context">The parent for the application's spans.</param>
    public Activity? StartProcess(ReadRecord record, out ActivityContext context)
    {
        context = default;
        if (!source.HasListeners()) return null;
        ActivityContext parent = ContextOf(record.Headers);
        Activity? span = Start("process", ActivityKind.Consumer, record.Partition, parent);
        SetPosition(span, record.Partition, record.Offset);
        if (record.Value is null) SetTombstone(span);
        context = span?.Context ?? parent;
        return span;
    }

    public static void SetPosition(Activity? span, int partition, long offset) =>
        span?.SetTag(PartitionTag, partition.ToString(CultureInfo.InvariantCulture)).SetTag("messaging.kafka.offset", offset);

    public static void SetTombstone(Activity? span) => span?.SetTag("messaging.kafka.message.tombstone", true);

    public static void EndSpan(Activity? span, SpanError? error = null)
    {
        if (span is null or { IsStopped: true }) return;
        if (error is not null) span.SetStatus(ActivityStatusCode.Error, error.Text).SetTag("error.type", error.Type);
        Activity? current = Activity.Current;
        span.Stop();
        Restore(current);
    }

    // A sampler sees only the tags with which a span starts.
    private Activity? Start(string operation, ActivityKind kind, int? partition, ActivityContext parent)
    {
        ActivityTagsCollection tags = new()
        {
            ["messaging.system"] = "kafka",
            ["messaging.operation.name"] = operation,
            ["messaging.operation.type"] = operation,
            ["messaging.destination.name"] = topic,
            ["messaging.consumer.group.name"] = group,
            [PartitionTag] = partition?.ToString(CultureInfo.InvariantCulture),
            ["server.address"] = _server.Host,
            ["server.port"] = _server.Port,
        };
        Activity? current = Activity.Current;
        Activity.Current = null; // A span left on the caller's thread is not the record's parent.
        Activity? span = source.StartActivity($"{operation} {topic}", kind, parent, tags);
        Restore(current);
        return span;
    }

    private static void Restore(Activity? current) => Activity.Current = current is { IsStopped: false } ? current : null;

    private static ActivityContext ContextOf(KeyValuePair<string, byte[]?>[] headers)
    {
        string? parent = TextHeaders.Find(headers, ParentHeader);
        string? state = TextHeaders.Find(headers, StateHeader);
        return ActivityContext.TryParse(parent, state, isRemote: true, out ActivityContext context) ? context : default;
    }
}
