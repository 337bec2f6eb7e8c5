using Akka.Event;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Deletes objects from the store. A store that refuses this, maybe forever, must not stop uploads. So after a failure, deletions pause for
/// a while.
/// </summary>
internal sealed class StoreDeletions(TimeProvider time, TimeSpan pauseAfterFailure, ILoggingAdapter logger)
{
    private long? _failedAt;
    private string? _problem; // The logged problem, until it is solved.

    public bool MayTry => _failedAt is not { } at || time.GetElapsedTime(at) >= pauseAfterFailure;

    /// <summary>False when the deletion failed, or when deletions pause.</summary>
    public bool Try(Action delete)
    {
        if (!MayTry) return false;
        try
        {
            delete();
            if (_problem is not null) logger.Info("the object store deletes objects again");
            _failedAt = null;
            _problem = null;
            return true;
        }
        catch (Exception refused) when (refused is ObjectStoreException or InvalidDataException)
        {
            _failedAt = time.GetTimestamp();
            if (refused.Message == _problem) return false;
            _problem = refused.Message;
            logger.Warning("the object store did not delete objects that are no longer needed, retrying later: {0}", _problem);
            return false;
        }
    }
}
