using Akka.Event;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Finds out whether a log is intact after all, because the disk's errors have passed. Thread-safe.</summary>
/// <remarks>
/// The logs take turns, because a failing disk may hold each read for long, and must not take all threads. Checks of whole logs have
/// their own queue, so that a long one does not delay the repair of a log whose reads still fail. The metadata's log is short, and the
/// whole node needs it, so it does not join that queue.
/// </remarks>
internal sealed class ReadRetries(TimeProvider time, ILoggingAdapter logger)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private Task _lastRetry = Task.CompletedTask;
    private Task _lastCheck = Task.CompletedTask;

    public async Task<LogCondition> RunAsync(TopicPartition name, PartitionLog damaged)
    {
        if (!damaged.FailedReads.Exist) return LogCondition.Damaged; // It has wrong bytes, which no retry cures.
        try
        {
            if (!await Enqueue(ref _lastRetry, damaged.FailedReads.Retry).ConfigureAwait(false)) return LogCondition.Damaged;
            ref Task queue = ref damaged.Group == PartitionId.Metadata ? ref _lastRetry : ref _lastCheck;
            return await Enqueue(ref queue, () => Check(name, damaged)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            logger.Warning(failure, "{0} could not be checked for damage: {1}", name, failure.Message);
            damaged.FailedReads.KeepForRetry();
            return LogCondition.Unknown;
        }
    }

    private Task<T> Enqueue<T>(ref Task last, Func<T> work)
    {
        lock (_lock)
        {
            Task<T> next = last.ContinueWith(_ => work(), default, TaskContinuationOptions.LongRunning, TaskScheduler.Default);
            last = next;
            return next;
        }
    }

    /// <summary>Pauses after each piece for as long as it took, which leaves half of the disk's time to the clients.</summary>
    private LogCondition Check(TopicPartition name, PartitionLog log)
    {
        long pieceBegan = time.GetTimestamp();
        LogLimiter progress = LogLimiter.ForProgress(time, ProgressInterval);
        return log.FailedReads.CheckLog(bytes =>
        {
            TimeSpan took = time.GetElapsedTime(pieceBegan);
            Thread.Sleep(took < LongestPause ? took : LongestPause);
            pieceBegan = time.GetTimestamp();
            if (!progress.Allows()) return;
            logger.Info("{0} is being checked after a read error: {1} of {2} MiB are intact", name, bytes >> 20, log.SizeBytes >> 20);
        });
    }
}
