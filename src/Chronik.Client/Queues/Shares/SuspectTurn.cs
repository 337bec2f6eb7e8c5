namespace Chronik.Client;

/// <summary>Lets one queue of a process have a suspect at a time, because a crash ends the jobs of all queues. Thread-safe.</summary>
internal sealed class SuspectTurn(TimeProvider time)
{
    public static readonly SuspectTurn OfProcess = new(TimeProvider.System);

    /// <summary>A long job of one queue must not stop another queue for longer.</summary>
    public static readonly TimeSpan LengthMax = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private (Suspects Queue, Job Job, long Since)? _turn;

    /// <summary>A turn ends when the broker has the suspect's answer, or when the suspect is postponed or has lost its lock.</summary>
    public bool IsWithOtherThan(Suspects queue)
    {
        lock (_lock)
        {
            if (_turn is not { } turn) return false;
            bool isLocked = turn.Job.Lock.Holder is not null && turn.Job.PostponedFor == TimeSpan.Zero;
            if (!isLocked || time.GetElapsedTime(turn.Since) >= LengthMax) _turn = null;
            return _turn is not null && turn.Queue != queue;
        }
    }

    public bool TryTake(Suspects queue, Job suspect)
    {
        lock (_lock)
        {
            if (IsWithOtherThan(queue)) return false;
            _turn = (queue, suspect, time.GetTimestamp());
            return true;
        }
    }
}
