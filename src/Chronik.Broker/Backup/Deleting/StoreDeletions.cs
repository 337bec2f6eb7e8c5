using Akka.Event;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Deletes objects from the store. A store that refuses this, maybe forever, must not stop uploads. So after a failure, deletions pause for
/// a while. Thread-safe.
/// </summary>
internal sealed class StoreDeletions(TimeProvider time, TimeSpan pauseAfterFailure, ILoggingAdapter logger)
{
    private Failure? _failure; // Until a deletion succeeds.

    public bool MayTry => Volatile.Read(ref _failure) is not { } failure || time.GetElapsedTime(failure.At) >= pauseAfterFailure;

    /// <summary>False when the deletion failed, or when deletions pause.</summary>
    public bool TryDelete(Action delete)
    {
        if (!MayTry) return false;
        try
        {
            delete();
            if (Interlocked.Exchange(ref _failure, null) is not null) logger.Info("the object store deletes objects again");
            return true;
        }
        catch (Exception refused) when (refused is ObjectStoreException or InvalidDataException)
        {
            Failure? before = Interlocked.Exchange(ref _failure, new Failure(time.GetTimestamp(), refused.Message));
            if (refused.Message == before?.Message) return false;
            logger.Warning("the object store did not delete objects that are no longer needed, retrying later: {0}", refused.Message);
            return false;
        }
    }

    private sealed record Failure(long At, string Message);
}
