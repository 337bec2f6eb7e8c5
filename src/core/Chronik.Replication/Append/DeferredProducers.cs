namespace Chronik.Replication;

/// <summary>Unknown producers whose first batch was refused for now. Their later batches must wait until it comes again.</summary>
internal sealed class DeferredProducers
{
    private const int MaxProducers = 1_000;
    private const long ExpirationMs = 120_000; // By then, Kafka's clients have given up the batch (delivery.timeout.ms).

    private readonly record struct RefusedBatch(int Sequence, long AtMs);

    private readonly Dictionary<(long Id, short Epoch), RefusedBatch> _first = [];

    public void Add(in ProducerBatch batch, long nowMs)
    {
        (long, short) producer = (batch.ProducerId, batch.Epoch);
        if (_first.Count >= MaxProducers && !_first.ContainsKey(producer)) ForgetOlderHalf();
        if (!_first.TryGetValue(producer, out RefusedBatch known) || batch.FirstSequence <= known.Sequence)
            _first[producer] = new RefusedBatch(batch.FirstSequence, nowMs);
    }

    /// <summary>True if an earlier batch was refused and has not come again. Forgets the producer if this is that batch.</summary>
    public bool HasEarlierBatch(in ProducerBatch batch, long nowMs)
    {
        if (_first.Count == 0 || !_first.TryGetValue((batch.ProducerId, batch.Epoch), out RefusedBatch first)) return false;
        if (batch.FirstSequence > first.Sequence && nowMs - first.AtMs < ExpirationMs) return true;
        _first.Remove((batch.ProducerId, batch.Epoch));
        return false;
    }

    /// <summary>The later batches of the newest ones may still be on their way.</summary>
    private void ForgetOlderHalf()
    {
        (long, short)[] older = [.. _first.OrderBy(refused => refused.Value.AtMs).Take(MaxProducers / 2).Select(refused => refused.Key)];
        foreach ((long, short) producer in older) _first.Remove(producer);
    }
}
