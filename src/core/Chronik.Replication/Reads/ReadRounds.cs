namespace Chronik.Replication;

/// <summary>A task for later, when <see cref="ReadRounds.TaskDue"/> is called with it.</summary>
internal enum ReadTask
{
    Ask,
    Expire,
}

/// <summary>The effects of <see cref="ReadRounds"/>.</summary>
internal interface IReadEffects
{
    /// <summary>
    /// Has the replica ask how far the log is committed (<see cref="Replica.AskReadIndex"/>). Answered with
    /// <see cref="ReadRounds.Answer"/> and the same number.
    /// </summary>
    void Ask(ulong round);

    /// <summary>Calls <see cref="ReadRounds.TaskDue"/> later. With a delay: once per task; a new call replaces the earlier delay.</summary>
    void Schedule(ReadTask task, TimeSpan delay = default);
}

/// <summary>
/// Gathers linearizable reads into ReadIndex rounds. Reads that arrive during a round share the next one, so a round is never older than
/// the reads that it confirms. One round is open at a time: an answer to an earlier one confirms nothing.
/// </summary>
internal sealed class ReadRounds(PartitionLimits limits, TimeProvider time, IReplicaMeters meters, IReadEffects effects)
{
    private static readonly int[] BackoffMs = [1, 2, 5, 10];

    private List<Read> _waiting = [];
    private List<Read> _asked = [];
    private ulong _round;
    private bool _isOpen; // The round has no answer yet.
    private bool _isScheduled; // The next round begins soon.
    private int _failures;

    public bool IsIdle => _asked.Count + _waiting.Count == 0;

    public void Add(IReadSink reader, TimeSpan waited)
    {
        if (IsIdle) effects.Schedule(ReadTask.Expire, limits.ReadIndexTimeout);
        _waiting.Add(new Read(reader, time.GetTimestamp() - (long)(waited.TotalSeconds * time.TimestampFrequency)));
        BeginSoon();
    }

    public void TaskDue(ReadTask task)
    {
        if (task == ReadTask.Ask) Begin();
        else Expire();
    }

    /// <param name="isCurrent">
    /// True if the replica shows everything that was committed when the round began; false if no leader could say how much that is.
    /// </param>
    public void Answer(ulong round, bool isCurrent)
    {
        if (!_isOpen || round != _round) return;
        _isOpen = false;
        if (isCurrent) Confirm();
        else Retry();
    }

    public void End()
    {
        foreach (Read read in _asked.Concat(_waiting)) read.Reader.Confirmed(isCurrent: false);
        _asked.Clear();
        _waiting.Clear();
    }

    private void BeginSoon(TimeSpan pause = default)
    {
        if (_isOpen || _isScheduled || _waiting.Count == 0) return;
        _isScheduled = true;
        effects.Schedule(ReadTask.Ask, pause); // Reads that are in the mailbox already take part.
    }

    private void Begin()
    {
        _isScheduled = false;
        if (_waiting.Count == 0) return;
        (_asked, _waiting) = (_waiting, _asked);
        _isOpen = true;
        meters.ReadRound();
        effects.Ask(++_round);
    }

    private void Confirm()
    {
        _failures = 0;
        foreach (Read read in _asked)
        {
            meters.ReadConfirmedAfter(time.GetElapsedTime(read.AskedAt));
            read.Reader.Confirmed(isCurrent: true);
        }

        _asked.Clear();
        BeginSoon();
    }

    private void Retry()
    {
        // Newer reads go behind those that have waited longer.
        _asked.AddRange(_waiting);
        _waiting.Clear();
        (_asked, _waiting) = (_waiting, _asked);
        BeginSoon(TimeSpan.FromMilliseconds(BackoffMs[Math.Min(_failures++, BackoffMs.Length - 1)]));
    }

    /// <summary>Fails the reads that have waited too long, and schedules the next check.</summary>
    private void Expire()
    {
        Expire(_asked);
        Expire(_waiting);
        if (_asked.Count == 0) _isOpen = false; // No read needs the answer: later reads do not wait for it.
        BeginSoon();
        if (IsIdle) return;
        TimeSpan left = limits.ReadIndexTimeout - time.GetElapsedTime(Math.Min(Oldest(_asked), Oldest(_waiting)));
        effects.Schedule(ReadTask.Expire, left > TimeSpan.Zero ? left : TimeSpan.FromMilliseconds(1));
    }

    private void Expire(List<Read> reads)
    {
        int late = 0;
        while (late < reads.Count && time.GetElapsedTime(reads[late].AskedAt) >= limits.ReadIndexTimeout)
        {
            meters.ReadTimedOut();
            reads[late++].Reader.Confirmed(isCurrent: false);
        }

        reads.RemoveRange(0, late);
    }

    private static long Oldest(List<Read> reads) => reads.Count > 0 ? reads[0].AskedAt : long.MaxValue;

    private readonly record struct Read(IReadSink Reader, long AskedAt);
}
