using System.Runtime.CompilerServices;

namespace Chronik.Broker.Fitness;

/// <summary>An actor whose steps must end soon.</summary>
internal interface IWatchedActor
{
    /// <summary>For people, such as "the replica of orders-0". Called on any thread.</summary>
    string Work { get; }
}

/// <summary>
/// The steps that a node's replicas and connections are taking right now. A step that stays here is blocked, by any cause. A step
/// costs one interlocked operation. Thread-safe, but only one thread at a time may call <see cref="FindLongest"/>.
/// </summary>
internal sealed class RunningSteps
{
    private readonly Slot[] _slots = new Slot[Math.Max(64, 4 * Environment.ProcessorCount)];
    private readonly ProgressWatch[] _watches;

    public RunningSteps() => _watches = new ProgressWatch[_slots.Length];

    /// <summary>Dispose of the result when the step ends.</summary>
    public Step Begin(IWatchedActor actor)
    {
        int first = Environment.CurrentManagedThreadId;
        for (int i = 0; i < _slots.Length; i++)
        {
            int index = (first + i) % _slots.Length;
            ref Slot slot = ref _slots[index];
            if (Interlocked.CompareExchange(ref slot.Actor, actor, null) is not null) continue;
            Volatile.Write(ref slot.Steps, slot.Steps + 1);
            return new Step(this, index);
        }

        return default; // So many steps are blocked that one more adds no evidence.
    }

    /// <param name="elapsed">The time since the last call.</param>
    public WorkWait FindLongest(TimeSpan elapsed)
    {
        WorkWait longest = default;
        for (int i = 0; i < _slots.Length; i++)
        {
            IWatchedActor? actor = Volatile.Read(ref _slots[i].Actor);
            _watches[i].Look(actor is null ? null : Volatile.Read(ref _slots[i].Steps), elapsed);
            if (_watches[i].Wait > longest.Time) longest = new WorkWait(actor!.Work, _watches[i].Wait);
        }

        return longest;
    }

    /// <summary>The default stands for no step.</summary>
    internal readonly struct Step(RunningSteps? steps, int index) : IDisposable
    {
        /// <summary>A long step has done a part of its work, so it is not blocked.</summary>
        public void Advance()
        {
            if (steps is not null) Volatile.Write(ref steps._slots[index].Steps, steps._slots[index].Steps + 1);
        }

        public void Dispose()
        {
            if (steps is not null) Volatile.Write(ref steps._slots[index].Actor, null);
        }
    }

    private struct Slot
    {
        public IWatchedActor? Actor;
        public long Steps;

        // Gives each thread's slot a cache line of its own.
        public Padding Padding { get; set; }
    }

    [InlineArray(14)]
    private struct Padding
    {
        private long _element;
    }
}
