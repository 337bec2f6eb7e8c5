using Chronik.Model;

namespace Chronik.Protocol;

/// <summary>
/// The base of the coordinators of groups and of transactions. Each is a view of its log: the caller first loads every committed record,
/// then calls <see cref="Loaded"/>, and only then asks for anything else. Pure: same inputs, same outputs.
/// </summary>
/// <remarks>
/// Each input is a method. After an input the caller carries out <see cref="Effects"/> and clears them. An exception means that the
/// coordinator's state cannot be trusted: drop it, and load another one from the log.
/// </remarks>
internal abstract class Coordinator
{
    public virtual CoordinatorEffects Effects => State.Effects;

    protected abstract CoordinatorState State { get; }

    /// <summary>The partition that holds a group or a transactional id. Kafka's choice: some tools compute it.</summary>
    /// <param name="id">The id of the group, or of the transaction.</param>
    /// <param name="partitionCount">How many partitions the coordinators' topic has; at least 1.</param>
    public static int PartitionFor(string id, int partitionCount)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partitionCount, 1);
        int hash = 0;
        foreach (char unit in id) hash = unchecked((31 * hash) + unit); // Java's String.hashCode.
        return hash == int.MinValue ? 0 : Math.Abs(hash) % partitionCount;
    }

    /// <summary>The whole committed log has been loaded.</summary>
    public void Loaded() => Step(FinishLoading);

    /// <inheritdoc cref="CoordinatorState.ExpiryLimit"/>
    internal void LimitExpiry(Func<long> limit) => State.ExpiryLimit = limit;

    /// <summary>Runs the tasks that are due.</summary>
    public void Tick() => Step(() => { });

    /// <summary>Reports the result of all pending writes up to a number: committed if the error is None, otherwise failed.</summary>
    /// <param name="through">The number of the last write.</param>
    /// <param name="error">How the log answered.</param>
    /// <param name="offset">An offset in the log, not below that of the write before and not above that of the one after.</param>
    public void Settle(long through, KafkaError error, KafkaOffset offset) => Step(() => State.Settle(through, error, offset));

    /// <summary>
    /// Writes the whole live state to the log again. Once those records are committed, all older records can be deleted. Allowed only while
    /// no write is in flight: the copy might lack that write's change, and would follow it in the log.
    /// </summary>
    public void WriteLiveState()
    {
        Invariant.Require(State.WritesInFlight == 0);
        CopyState();
        Effects.WakeAtMs = State.NextDueMs;
    }

    /// <summary>About how many bytes <see cref="WriteLiveState"/> would write. Walks all state.</summary>
    public abstract long EstimateLiveBytes();

    protected abstract void FinishLoading();

    protected abstract void CopyState();

    protected abstract void FireTimers();

    /// <summary>Takes an input, then does what has become due.</summary>
    protected void Step(Action input)
    {
        State.ReadClock();
        input();
        FireTimers();
        Effects.WakeAtMs = State.NextDueMs;
    }
}
