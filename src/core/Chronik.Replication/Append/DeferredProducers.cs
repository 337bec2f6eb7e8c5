namespace Chronik.Replication;

/// <summary>Decides with which batch a producer may begin in a partition that does not know it (docs/decisions/first-batches.md).</summary>
/// <remarks>
/// A new producer begins with sequence 0, and a forgotten one goes on with any sequence. So a batch above 0 may be the first one, or may
/// have overtaken it. The leader refuses such a batch once. Clients retry their oldest batch first, so the retry shows which one that is.
/// </remarks>
internal sealed class DeferredProducers
{
    private const int MaxProducers = 1_000;
    private const long AbandonedAfterMs = 30_000; // Clients retry within a second by default.

    /// <summary>For each producer, the earliest batch that this leader has refused.</summary>
    private readonly Dictionary<(long Id, short Epoch), RefusedBatch> _earliest = [];

    private readonly record struct RefusedBatch(int Sequence, long AtMs)
    {
        public bool IsAbandoned(long nowMs) => nowMs - AtMs >= AbandonedAfterMs;

        /// <summary>Sequence numbers wrap around, so the shorter distance decides.</summary>
        public bool IsBefore(int sequence) => ((sequence - Sequence) & int.MaxValue) is > 0 and <= int.MaxValue / 2;
    }

    /// <summary>Notes a batch that the leader has refused with an error that clients retry.</summary>
    public void Add(in ProducerBatch batch, long nowMs)
    {
        (long, short) producer = (batch.ProducerId, batch.Epoch);
        if (HasEarlierBatch(batch, nowMs) || (!_earliest.ContainsKey(producer) && !MakeRoom(nowMs))) return;
        _earliest[producer] = new RefusedBatch(batch.FirstSequence, nowMs);
    }

    /// <summary>True if the producer may begin with this batch. Otherwise the caller must refuse it, so that it comes again.</summary>
    public bool TryBegin(in ProducerBatch batch, long nowMs)
    {
        (long, short) producer = (batch.ProducerId, batch.Epoch);
        bool isRetry = _earliest.TryGetValue(producer, out RefusedBatch earliest) && earliest.Sequence == batch.FirstSequence;
        bool mayBegin = isRetry || (batch.FirstSequence == 0 && !HasEarlierBatch(batch, nowMs));
        if (mayBegin) _earliest.Remove(producer);
        else Add(batch, nowMs);
        return mayBegin;
    }

    private bool HasEarlierBatch(in ProducerBatch batch, long nowMs) =>
        _earliest.TryGetValue((batch.ProducerId, batch.Epoch), out RefusedBatch earliest)
        && earliest.IsBefore(batch.FirstSequence) && !earliest.IsAbandoned(nowMs);

    /// <summary>Keeps the producers that may still retry. If newer ones replaced them, a crowd of producers would never get in.</summary>
    private bool MakeRoom(long nowMs)
    {
        if (_earliest.Count < MaxProducers) return true;
        foreach (((long, short) producer, RefusedBatch earliest) in _earliest)
            if (earliest.IsAbandoned(nowMs))
                _earliest.Remove(producer);
        return _earliest.Count < MaxProducers;
    }
}
