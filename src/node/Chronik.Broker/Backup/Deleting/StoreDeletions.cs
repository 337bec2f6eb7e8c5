using System.Collections.Concurrent;
using Akka.Event;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Deletes objects from the store. A store that refuses this, maybe for ever, must stop neither uploads nor the deletion of other objects.
/// So after a failure, only the deletions of one scope pause, such as a partition or the heartbeats. Thread-safe.
/// </summary>
internal sealed class StoreDeletions(TimeProvider time, TimeSpan pauseAfterFailure, ILoggingAdapter logger)
{
    private const int LongestPauseFactor = 64; // Thousands of partitions may ask a store that deletes nothing.

    private readonly ConcurrentDictionary<object, Failure> _failures = [];
    private string? _loggedMessage;

    public bool MayTry(object scope) =>
        !_failures.TryGetValue(scope, out Failure? failure) || time.GetElapsedTime(failure.At) >= PauseAfter(failure.Count);

    /// <summary>False when the deletion failed, or when the scope's deletions pause.</summary>
    public bool TryDelete(object scope, Action delete)
    {
        if (!MayTry(scope)) return false;
        try
        {
            delete();
            bool wasLastFailure = _failures.TryRemove(scope, out _) && _failures.IsEmpty;
            if (wasLastFailure && Interlocked.Exchange(ref _loggedMessage, null) is not null)
                logger.Info("the object store deletes objects again");
            return true;
        }
        catch (Exception refused) when (refused is ObjectStoreException or InvalidDataException)
        {
            Failure? before = _failures.GetValueOrDefault(scope);
            bool lasts = before is not null && refused is not ObjectStoreException { IsTransient: true };
            _failures[scope] = new Failure(time.GetTimestamp(), lasts ? before!.Count + 1 : 1, refused.Message);
            bool isNews =
                refused.Message != before?.Message && Interlocked.Exchange(ref _loggedMessage, refused.Message) != refused.Message;
            if (isNews)
                logger.Warning("the object store did not delete objects that are no longer needed, retrying later: {0}", refused.Message);
            return false;
        }
    }

    private TimeSpan PauseAfter(int count) => ExponentialBackoff.After(count, pauseAfterFailure, LongestPauseFactor * pauseAfterFailure);

    private sealed record Failure(long At, int Count, string Message);
}
