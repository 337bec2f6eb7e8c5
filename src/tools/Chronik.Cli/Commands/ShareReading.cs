using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Reads a topic as a member of a share group. Prints each record, and then accepts, rejects or releases it.</summary>
/// <remarks>The member fetches in the background. Each record that the broker has locked for this member is one of its jobs.</remarks>
internal sealed class ShareReading(Session session, string topic, RecordOutput output, JobAnswer answer) : IReadProblems
{
    private const int RecordsAtOnce = 100;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly RetryTimeout _retries = session.Cluster.NewRetryTimeout();
    private readonly RecordBatchBuilder _batch = new();
    private volatile Exception? _failure;
    private bool _hasPrinted;

    /// <summary>With --release, records stay locked until the member leaves. Otherwise the broker would redeliver them at once.</summary>
    private bool IsPeeking => answer == JobAnswer.Return;

    /// <param name="maxRecords">How many records to print; null for all.</param>
    /// <param name="isEndless">Whether to wait when the group has no record for this member.</param>
    public async Task RunAsync(string group, bool configuresGroup, long? maxRecords, bool isEndless)
    {
        if (IsPeeking && (isEndless || maxRecords is not (> 0 and <= int.MaxValue)))
            throw CommandException.Usage("--release holds the records until the end: limit them with -n, and leave out --follow");
        await session.Cluster.TopicAsync(topic);
        int recordsAtOnce = IsPeeking ? (int)maxRecords!.Value : RecordsAtOnce;
        ShareOptions options =
            new(topic, group, recordsAtOnce, ShareOptions.DefaultMaxLockTime) { MaxTotal = maxRecords, ConfiguresGroup = configuresGroup };
        QueueMember member = new(session.Dialer, options, this, session.Timeout);
        try
        {
            await ReadAsync(member, isEndless);
        }
        finally
        {
            await member.StopAsync();
        }

        if (!_hasPrinted && !isEndless && !output.HasEnough) session.PrintNote($"{group} has no record at the moment.");
    }

    private async Task ReadAsync(QueueMember member, bool isEndless)
    {
        while (!output.HasEnough && !session.Stop.IsCancellationRequested)
        {
            if (_failure is { } failure) throw failure;
            bool isDrained = member.IsDrained; // Read before TryTake, so that a record that arrives in between is not missed.
            if (isDrained) ResetRetries();
            if (member.TryTake(out Task changed) is { } job)
            {
                Print(job.Record);
                if (!IsPeeking) member.Jobs.FinishJob(job, answer);
                ResetRetries();
            }
            else if (isDrained && !isEndless) return;
            else await changed.WaitAsync(CheckInterval, session.Stop).Quietly();
        }
    }

    // The printer takes only records within a Kafka batch, so this builds a batch of one record.
    private void Print(ReadRecord record)
    {
        _batch.Clear();
        _batch.BaseOffset = new KafkaOffset(record.Offset);
        byte[] bytes = _batch.Add(record.Timestamp, record.Key, record.Value, record.Headers).Build();
        foreach (RecordView view in new RecordBatchView(bytes).Records()) output.PrintIfMatching(topic, record.Partition, view);
        output.Flush();
        _hasPrinted = true;
    }

    public void Warn(string problem) => session.Terminal.Errors.WriteLine($"chronik: {problem}");

    private void ResetRetries()
    {
        lock (_retries) _retries.Reset();
    }

    /// <summary>Stores a failure that is permanent or has lasted too long. <see cref="ReadAsync"/> then throws it.</summary>
    public void Report(Exception failure)
    {
        bool hasTimedOut = failure is ClientException { IsTemporary: true };
        lock (_retries)
        {
            if (hasTimedOut || !failure.IsRetriable() || !_retries.AllowsRetry()) _failure ??= failure;
        }
    }
}
