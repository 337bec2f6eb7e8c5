using Chronik.Clients;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Reads a topic as a member of a share group. Answers each record after it is printed.</summary>
internal sealed class ShareReading(Session session, string topic, RecordOutput output, JobAnswer answer)
{
    private const int RecordsAtOnce = 100;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly RetryTimeout _retries = session.Cluster.NewRetryTimeout();
    private readonly RecordBatchBuilder _batch = new();
    private volatile Exception? _failure;
    private bool _hasPrinted;

    /// <summary>With --release, records stay locked until the member leaves. Otherwise the broker would redeliver them at once.</summary>
    private bool IsPeeking => answer == JobAnswer.Release;

    /// <param name="maxRecords">How many records to print; null for all.</param>
    /// <param name="isEndless">Whether to wait when the group has no record for this member.</param>
    public async Task RunAsync(string group, long? maxRecords, bool isEndless)
    {
        if (IsPeeking && (isEndless || maxRecords is not (> 0 and <= int.MaxValue)))
            throw CommandException.Usage("--release uses up one delivery of each record: limit them with -n, and leave out --follow");
        await session.Cluster.TopicAsync(topic);
        int atOnce = IsPeeking ? (int)maxRecords!.Value : RecordsAtOnce;
        ShareOptions options = new(topic, group, atOnce, ShareOptions.DefaultMaxLockTime) { MaxTotal = maxRecords };
        ShareConsumer consumer = new(session.Dialer, session.Timeout, options, Warn, Report);
        using CancellationTokenSource stop = new();
        Task running = consumer.RunAsync(stop.Token);
        try
        {
            await ReadAsync(consumer, isEndless);
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }

        if (!_hasPrinted && !isEndless && !output.HasEnough)
            session.Note($"{group} has no record at the moment. If it is new, share.auto.offset.reset has decided where it begins.");
    }

    private async Task ReadAsync(ShareConsumer consumer, bool isEndless)
    {
        while (!output.HasEnough && !session.Stop.IsCancellationRequested)
        {
            if (_failure is { } failure) throw failure;
            bool isDrained = consumer.IsDrained;
            if (isDrained) ResetRetries();
            if (consumer.Jobs.TryTake(out Task changed) is { } job)
            {
                Print(job.Record);
                if (!IsPeeking) consumer.Jobs.End(job, answer);
                ResetRetries();
            }
            else if (isDrained && !isEndless) return;
            else await changed.WaitAsync(CheckInterval, session.Stop).Quietly();
        }
    }

    // The printer reads records in Kafka's format.
    private void Print(ReadRecord record)
    {
        _batch.Clear();
        _batch.BaseOffset = new KafkaOffset(record.Offset);
        byte[] bytes = _batch.Add(record.Timestamp, record.Key, record.Value, record.Headers).Build();
        foreach (RecordView view in new RecordBatchView(bytes).Records()) output.Take(topic, record.Partition, view);
        output.Flush();
        _hasPrinted = true;
    }

    private void Warn(string problem) => session.Terminal.Errors.WriteLine($"chronik: {problem}");

    private void ResetRetries()
    {
        lock (_retries) _retries.Reset();
    }

    private void Report(Exception failure)
    {
        bool hasTimedOut = failure is ClientException { IsTemporary: true };
        lock (_retries)
        {
            if (hasTimedOut || !failure.IsRetriable() || !_retries.AllowsRetry()) _failure ??= failure;
        }
    }
}
