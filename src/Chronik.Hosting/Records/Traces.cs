using System.Diagnostics;
using System.Globalization;

namespace Chronik.Hosting;

/// <summary>
/// The spans of records, with OpenTelemetry's names for messaging. A span outlives the message that starts it, so it never stays in
/// Activity.Current. Without a listener there are no spans and no headers.
/// </summary>
internal static class Traces
{
    private const string ParentHeader = "traceparent";
    private const string StateHeader = "tracestate";

    private static readonly ActivitySource Source = new("Chronik.Hosting");

    public static ActivityContext Current => Source.HasListeners() ? Activity.Current?.Context ?? default : default;

    /// <summary>Starts a producer's span, and replaces the trace in the headers with it.</summary>
    /// <param name="parent">The sender's span; default to continue the trace in the headers, if they have one.</param>
    public static Activity? StartSend(string topic, ActivityContext parent, ref IReadOnlyList<RecordHeader> headers)
    {
        if (!Source.HasListeners()) return null;
        Activity? span = Start("send", ActivityKind.Producer, topic, parent == default ? ContextOf(headers) : parent);
        ActivityContext context = span?.Context ?? parent; // Consumers must also learn that a trace is not sampled.
        if (context.TraceId == default) return span;
        List<RecordHeader> traced = [.. headers.Where(header => header.Name is not (ParentHeader or StateHeader))];
        traced.Add(RecordHeader.Of(ParentHeader, $"00-{context.TraceId}-{context.SpanId}-{(int)context.TraceFlags:x2}"));
        if (context.TraceState is { Length: > 0 } state) traced.Add(RecordHeader.Of(StateHeader, state));
        headers = traced;
        return span;
    }

    /// <summary>Starts a consumer's span.</summary>
    /// <param name="context">The parent for the application's spans.</param>
    public static Activity? StartProcess(string topic, string group, ReadRecord record, out ActivityContext context)
    {
        context = default;
        if (!Source.HasListeners()) return null;
        ActivityContext parent = ContextOf(record.Headers);
        Activity? span = Start("process", ActivityKind.Consumer, topic, parent)?.SetTag("messaging.consumer.group.name", group);
        SetPosition(span, record.Partition, record.Offset);
        context = span?.Context ?? parent;
        return span;
    }

    public static void SetPosition(Activity? span, int partition, long offset) => span
        ?.SetTag("messaging.destination.partition.id", partition.ToString(CultureInfo.InvariantCulture))
        .SetTag("messaging.kafka.offset", offset);

    public static void End(Activity? span, string? error = null)
    {
        if (span is null or { IsStopped: true }) return;
        if (error is not null) span.SetStatus(ActivityStatusCode.Error, error);
        Activity? current = Activity.Current;
        span.Stop();
        Restore(current);
    }

    private static Activity? Start(string operation, ActivityKind kind, string topic, ActivityContext parent)
    {
        Activity? current = Activity.Current;
        Activity.Current = null; // A span left on the actor's thread is not the record's parent.
        Activity? span = Source.StartActivity($"{operation} {topic}", kind, parent)
            ?.SetTag("messaging.system", "kafka")
            .SetTag("messaging.operation.name", operation)
            .SetTag("messaging.operation.type", operation)
            .SetTag("messaging.destination.name", topic);
        Restore(current);
        return span;
    }

    private static void Restore(Activity? current) => Activity.Current = current is { IsStopped: false } ? current : null;

    private static ActivityContext ContextOf(IReadOnlyList<RecordHeader> headers)
    {
        string? parent = headers.LastOrDefault(header => header.Name == ParentHeader)?.Text;
        string? state = headers.LastOrDefault(header => header.Name == StateHeader)?.Text;
        return ActivityContext.TryParse(parent, state, isRemote: true, out ActivityContext context) ? context : default;
    }
}
