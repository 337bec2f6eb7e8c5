using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Spaces out the purges of a node's WAL, because each costs a checkpoint of all busy partitions. One thread.</summary>
/// <remarks>A purge deletes all present files of the WAL, so that no erased record stays in them.</remarks>
internal sealed class WalPurges(NodeStorage storage, TimeProvider time)
{
    private const int PurgesPerErasure = 16;
    private const int QuickSteps = 8; // A purge that needs more steps waits for something, such as a leader, and is retried less often.

    private long? _beganAt;
    private long _steps;

    /// <param name="eraseMs">The shortest key.erase.ms on this node.</param>
    public void Step(long eraseMs)
    {
        if (MayBegin(eraseMs) && storage.Wal.TryBeginPurge())
        {
            _beganAt = time.GetTimestamp();
            _steps = 0;
        }

        _steps++;
        if (_steps < QuickSteps || _steps % QuickSteps == 0) storage.ContinuePurge();
    }

    /// <summary>At most <see cref="PurgesPerErasure"/> purges begin within key.erase.ms.</summary>
    private bool MayBegin(long eraseMs)
    {
        if (_beganAt is not { } beganAt) return true;
        return time.GetElapsedTime(beganAt).TotalMilliseconds * PurgesPerErasure >= eraseMs;
    }
}
