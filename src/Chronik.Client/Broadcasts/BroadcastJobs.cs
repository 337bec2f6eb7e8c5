using System.Diagnostics;
using Chronik.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>Gives the records of a broadcast to its handler, and tries again after a failure. Only one call may run at a time.</summary>
/// <param name="read">Deserializes a record for an attempt, and returns the call of the handler.</param>
/// <param name="unread">Null if the handler keeps no state, so that a skipped record leaves nothing wrong.</param>
internal sealed class BroadcastJobs(
    string topic, Func<ReadRecord, int, Func<CancellationToken, Task>> read, UnreadKeys? unread, Traces traces, ClientTelemetry telemetry,
    ILogger log)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LongJob = TimeSpan.FromMinutes(1);

    private readonly LogLimiter _unreadableLines = new(TimeProvider.System, TimeSpan.FromSeconds(20));
    private readonly SiblingLog _siblings = new("broadcast", topic, log.Inform);
    private volatile ReadRecord? _running;
    private volatile string? _whyRetrying;
    private long _began;
    private long _unreadableCount;

    /// <summary>Null while records get handled, and the handler lacks none. Thread-safe.</summary>
    public string? Problem => _whyRetrying ?? WhyHeldUp() ?? WhyIncomplete;

    public string? WhyIncomplete => unread?.Problem;

    /// <summary>Returns when the record is handled or skipped.</summary>
    public async ValueTask HandleAsync(ReadRecord record, CancellationToken stop, CancellationToken abort)
    {
        if (ResentHeader.IsForOthers(record, topic, group: null)) return;
        for (int attempt = 1; await TryAsync(record, attempt, abort) is { } failure; attempt++)
        {
            stop.ThrowIfCancellationRequested();
            _whyRetrying = $"attempt {attempt} at {NameOf(record)} has failed, and all later records wait: {failure.Message}";
            log.LogWarning(failure, "The broadcast tries again: {Problem}", _whyRetrying);
            await Task.Delay(ExponentialBackoff.After(attempt, RetryTimeout.Backoff, LongestPause), stop);
        }

        _whyRetrying = null;
    }

    /// <summary>Returns the failure if the record needs another attempt.</summary>
    private async ValueTask<Exception?> TryAsync(ReadRecord record, int attempt, CancellationToken abort)
    {
        Volatile.Write(ref _began, Stopwatch.GetTimestamp());
        _running = record;
        Activity? span = Activity.Current = traces.StartProcess(record, out _);
        Func<CancellationToken, Task>? handle = null;
        Exception? failure = null;
        try
        {
            handle = read(record, attempt);
            await handle(abort);
        }
        catch (SiblingException sibling) when (handle is null)
        {
            _siblings.Add(sibling);
        }
        catch (Exception e)
        {
            failure = e;
        }

        _running = null;
        Traces.EndSpan(span, failure is null ? null : SpanError.Of(failure));
        telemetry.OnJobEnded(topic, group: null, _began, failure);
        if (failure is not (null or RejectRecordException))
        {
            if (handle is not null || ValueFormat.MayBeTemporary(failure)) return failure;
            OnUnreadable(record, failure);
            return null;
        }

        if (failure is not null) log.LogWarning("The broadcast skips {Record}: {Cause}", NameOf(record), failure.Message);
        if (failure is not null || handle is not null) unread?.Remove(record); // A sibling replaces no value of this type.
        return null;
    }

    // If such a record blocked, the broadcast could never reach the record that replaces it.
    private void OnUnreadable(ReadRecord record, Exception failure)
    {
        string problem = $"{NameOf(record)} cannot be read: {failure.Message}";
        unread?.Add(record, problem);
        _unreadableCount++;
        if (_unreadableLines.Allows())
            log.LogError(failure, "The broadcast has skipped unreadable records, {Count} so far: {Problem}", _unreadableCount, problem);
    }

    private string? WhyHeldUp() => _running is { } record && Stopwatch.GetElapsedTime(Volatile.Read(ref _began)) > LongJob
        ? $"the handler has had {NameOf(record)} for more than {LongJob.TotalSeconds} s, and all later records wait"
        : null;

    private string NameOf(ReadRecord record) => $"offset {record.Offset} of {topic}-{record.Partition}";
}
