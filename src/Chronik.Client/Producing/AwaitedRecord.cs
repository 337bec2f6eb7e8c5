using System.Diagnostics;

namespace Chronik.Client;

/// <summary>A record of a <see cref="ChronikClient"/>, whose answer completes a task.</summary>
internal sealed class AwaitedRecord(string topic, SendOptions options, ClientTelemetry telemetry, CancellationToken cancel) : PendingRecord
{
    private readonly TaskCompletionSource<RecordPosition> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenRegistration _cancellation;
    private TopicWriter? _writer;

    public override bool IsCancelled => _answer.Task.IsCanceled;

    protected override long? ExpectedVersion { get; } = options.ExpectedVersion;

    public Task<RecordPosition> SendAsync<T>(T? value, ClientValues values, TopicWriter writer, Traces traces)
    {
        try
        {
            Schedule = Scheduling.Of(options.DeliverAt, options.ScheduleId, options.CancelledId);
            KeyValuePair<string, byte[]?>[] headers = Begin(traces, Activity.Current?.Context ?? default, options.CopyHeaders());
            SetRecord(options.KeyBytes, values.Write(value), headers, timestamp: null);
        }
        catch (Exception e)
        {
            Fail(new(WriteFailureKind.Refused, $"{topic}: a value of the type {typeof(T)} cannot be sent: {e.Message}") { Cause = e });
            return _answer.Task;
        }

        _writer = writer;
        _cancellation = cancel.UnsafeRegister(static (record, token) => ((AwaitedRecord)record!).Cancel(token), this);
        writer.Add(this);
        return _answer.Task;
    }

    protected override Exception ExceptionOf(WriteFailure failure)
    {
        if (failure.Conflict is { } conflict && ExpectedVersion is { } expected)
            return new VersionConflictException(topic, RecordText.Of(Record.Key!.Value.Span), expected, conflict.Actual);
        string outcome = failure.MayBeWritten ? "The record may be written or not." : "The record is not written.";
        return new ChronikException($"{outcome} {failure.Problem}", failure.Cause)
        {
            IsTransient = failure.IsTransient,
            MayBeWritten = failure.MayBeWritten,
        };
    }

    protected override void OnWritten(int partition, long offset)
    {
        End(errorType: null);
        _answer.TrySetResult(new(partition, offset));
    }

    protected override void OnFailed(Exception reason, string errorType)
    {
        End(errorType);
        _answer.TrySetException(reason);
    }

    private void Cancel(CancellationToken token)
    {
        if (_answer.TrySetCanceled(token)) _writer!.OnCancelled();
    }

    private void End(string? errorType)
    {
        _cancellation.Unregister();
        telemetry.OnSendEnded(topic, ArrivedAt, errorType);
    }
}
