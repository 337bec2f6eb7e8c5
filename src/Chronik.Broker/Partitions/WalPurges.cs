using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Spaces out the purges of a node's WAL, because each costs a checkpoint of all busy partitions. One thread.</summary>
internal sealed class WalPurges(NodeStorage storage, TimeProvider time)
{
    private const int PurgesPerErasure = 16;
    private const int QuickSteps = 8; // A purge that needs more waits for something else, such as a leader.

    private long? _beganAt;
    private long _steps;

    /// <param name="eraseMs">The shortest key.erase.ms on this node.</param>
    public void Step(long eraseMs)
    {
        bool mayBegin = _beganAt is not { } began || time.GetElapsedTime(began).TotalMilliseconds * PurgesPerErasure >= eraseMs;
        if (mayBegin && storage.Wal.TryBeginPurge()) (_beganAt, _steps) = (time.GetTimestamp(), 0);
        if (++_steps < QuickSteps || _steps % QuickSteps == 0) storage.ContinuePurge();
    }
}
