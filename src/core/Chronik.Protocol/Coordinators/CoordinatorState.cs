using Chronik.Model;

namespace Chronik.Protocol;

/// <summary>What the parts of a coordinator share: the time, the effects, and the writes that the log has not confirmed.</summary>
/// <param name="clock">Milliseconds since 1970 (UTC).</param>
internal abstract class CoordinatorState(Func<long> clock)
{
    private readonly Queue<PendingWrite> _pending = new();

    public abstract CoordinatorEffects Effects { get; }

    /// <summary>When the next timer may be due; null when none is set.</summary>
    public abstract long? NextDueMs { get; }

    /// <summary>The time of the input. Never goes back, even if the clock does.</summary>
    public long Now { get; private set; }

    /// <summary>Expiry uses no later time than this. It is before <see cref="Now"/> while the clock may be ahead.</summary>
    internal Func<long> ExpiryLimit { get; set; } = () => long.MaxValue;

    public int WritesInFlight => _pending.Count;

    /// <summary>The number of the last write; 0 before the first.</summary>
    public long LastWrite { get; private set; }

    public void ReadClock() => Now = Math.Max(Now, clock());

    public void Reply(object token, IResponseMessage response, string? refusal = null) =>
        Effects.Replies.Add(new CoordinatorReply(token, response, refusal));

    /// <summary>
    /// Appends records to the log. <paramref name="settled"/> runs once: with None and an offset when they are committed, otherwise with
    /// the error that a client is to see.
    /// </summary>
    public void Append(
        IReadOnlyList<CoordinatorRecord> records, Action<KafkaError, KafkaOffset> settled, CoordinatorTransaction? transaction = null)
    {
        Invariant.Require(records.Count > 0);
        LastWrite++;
        _pending.Enqueue(new PendingWrite(LastWrite, [settled]));
        Effects.Writes.Add(new CoordinatorWrite(LastWrite, records, transaction));
    }

    /// <summary>Runs an action after a write is settled: now, if that has happened.</summary>
    public void After(long write, Action<KafkaError> run)
    {
        foreach (PendingWrite pending in _pending)
        {
            if (pending.Id != write) continue;
            pending.Settled.Add((error, _) => run(error));
            return;
        }

        run(KafkaError.None);
    }

    public void Settle(long through, KafkaError error, KafkaOffset offset)
    {
        Invariant.Require(through <= LastWrite);
        KafkaError clientError = ToClientError(error);
        while (_pending.TryPeek(out PendingWrite? write) && write.Id <= through)
        {
            _pending.Dequeue();
            foreach (Action<KafkaError, KafkaOffset> settled in write.Settled) settled(clientError, offset);
        }
    }

    /// <summary>The error for a client when the log refused a write. Transient errors become retriable.</summary>
    private static KafkaError ToClientError(KafkaError error) => error switch
    {
        // Such a write is committed all the same. The next coordinator will load it, so this one must count it, too.
        KafkaError.NotEnoughReplicasAfterAppend => KafkaError.None,
        KafkaError.UnknownTopicOrPartition or KafkaError.NotEnoughReplicas or KafkaError.RequestTimedOut
            => KafkaError.CoordinatorNotAvailable,
        KafkaError.NotLeaderOrFollower or KafkaError.KafkaStorageError => KafkaError.NotCoordinator,
        KafkaError.MessageTooLarge or KafkaError.RecordListTooLarge or KafkaError.InvalidFetchSize => KafkaError.UnknownServerError,
        _ => error,
    };

    private sealed record PendingWrite(long Id, List<Action<KafkaError, KafkaOffset>> Settled);
}
