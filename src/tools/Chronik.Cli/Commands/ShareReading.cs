using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Reads a topic as a member of a share group. Prints each record, and then accepts, rejects or releases it.</summary>
/// <remarks>A consumer fetches in the background. Each record that the broker has locked for this member is one of its jobs.</remarks>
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
        int recordsAtOnce = IsPeeking ? (int)maxRecords!.Value : RecordsAtOnce;
        ShareOptions options = new(topic, group, recordsAtOnce, ShareOptions.DefaultMaxLockTime) { MaxTotal = maxRecords };
        ShareConsumer consumer = new(session.Dialer, session.Timeout, options, Warn, OnConsumerFailure);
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
            session.PrintNote($"{group} has no record at the moment. If it is new, share.auto.offset.reset has decided where it begins.");
    }

    private async Task ReadAsync(ShareConsumer consumer, bool isEndless)
    {
        while (!output.HasEnough && !session.Stop.IsCancellationRequested)
        {
            if (_failure is { } failure) throw failure;
            bool isDrained = consumer.IsDrained; // Read before TryTake, so that a record that arrives in between is not missed.
            if (isDrained) ResetRetries();
            if (consumer.Jobs.TryTake(out Task changed) is { } job)
            {
                Print(job.Record);
                if (!IsPeeking) consumer.Jobs.FinishJob(job, answer);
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

    private void Warn(string problem) => session.Terminal.Errors.WriteLine($"chronik: {problem}");

    private void ResetRetries()
    {
        lock (_retries) _retries.Reset();
    }

    /// <summary>Stores a failure that is permanent or has lasted too long. <see cref="ReadAsync"/> then throws it.</summary>
    private void OnConsumerFailure(Exception failure)
    {
        bool hasTimedOut = failure is ClientException { IsTemporary: true };
        lock (_retries)
        {
            if (hasTimedOut || !failure.IsRetriable() || !_retries.AllowsRetry()) _failure ??= failure;
        }
    }
}
