using System.Diagnostics;
using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>Shares some processors among the users who need schemas parsed or compared, or records checked. Thread-safe.</summary>
/// <remarks>
/// A turn is about 10 ms on a processor. Long work calls <see cref="PausePoint.Pass"/> often. If its turn is over, the work pauses there,
/// and continues after the other users had a turn.
/// </remarks>
internal sealed class SchemaWork(int processors)
{
    /// <summary>How many more jobs may begin than there are processors. A paused job keeps its thread and its memory.</summary>
    private const int MaxPaused = 3;

    private const int SliceMs = 10;

    private readonly FairTurns _begun = new(turns: processors + MaxPaused, forOneUser: processors);
    private readonly FairTurns _running = new(turns: processors, forOneUser: processors);

    /// <summary>Runs work in the thread pool.</summary>
    /// <param name="charge">Gets the time of each turn, also if the work fails or is cancelled.</param>
    public async Task<T> RunAsync<T>(string user, Func<T> work, Action<TimeSpan> charge, CancellationToken stop)
    {
        await _begun.EnterAsync(user, stop).ConfigureAwait(false);
        try
        {
            await _running.EnterAsync(user, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return RunInSlices(user, work, charge, stop);
        }
        finally
        {
            _begun.Leave(user);
        }
    }

    private T RunInSlices<T>(string user, Func<T> work, Action<TimeSpan> charge, CancellationToken stop)
    {
        long sliceBegan = Stopwatch.GetTimestamp();
        long dueMs = Environment.TickCount64 + SliceMs; // This clock is cheap enough for each record.
        try
        {
            return PausePoint.Run(work, YieldIfDue);
        }
        finally
        {
            _running.Leave(user);
            charge(Stopwatch.GetElapsedTime(sliceBegan));
        }

        void YieldIfDue()
        {
            if (Environment.TickCount64 < dueMs) return;
            stop.ThrowIfCancellationRequested();
            charge(Stopwatch.GetElapsedTime(sliceBegan));
            _running.Leave(user);

            // Blocking is safe here: the thread pool adds a thread for each thread that waits for a task.
            _running.EnterAsync(user, CancellationToken.None).Wait(CancellationToken.None);
            sliceBegan = Stopwatch.GetTimestamp();
            dueMs = Environment.TickCount64 + SliceMs;
        }
    }
}
