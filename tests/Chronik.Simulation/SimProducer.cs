using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation;

/// <summary>
/// An idempotent producer with several batches in flight. It repeats unanswered batches in order. The log must contain each record once, in
/// the order of sending.
/// </summary>
/// <remarks>
/// Until its first answer it retries only its oldest batch, as Java's producer does, because each retry may go to another node. Afterwards
/// it sends all unanswered batches to one node, as librdkafka does.
/// </remarks>
internal sealed class SimProducer(RaftGroupChecker check, SimRandom random, int id)
{
    private const int InFlight = 5;
    private const long RetryMicros = 400_000;

    private readonly List<Batch> _unanswered = [];

    // Some are like producers that the partition has forgotten. They start shortly before sequence numbers wrap around.
    private int _sequence = random.Chance(0.5) ? int.MaxValue - random.Next(30) : 0;
    private bool _isKnown;
    private long _sentAt;
    private long _lastOffset = -1;

    public long Id => id;

    /// <summary>The next batches: all that have waited too long for an answer, otherwise a new one.</summary>
    public IReadOnlyList<Batch> ToSend(long now, int recordsMax)
    {
        bool retries = _unanswered.Count > 0 && now - _sentAt > RetryMicros;
        if (retries)
        {
            _sentAt = now;
            return _isKnown ? [.. _unanswered] : [_unanswered[0]];
        }

        // A batch that begins exactly at the wrap looks like the first one of a new producer, so it waits.
        if (_unanswered.Count == InFlight || (!_isKnown && _unanswered.Count > 0 && _sequence == 0)) return [];
        Batch batch = new(this, _sequence, check.Records.NewKey(), (int)random.Between(1, recordsMax));
        for (int i = 1; i < batch.Records; i++) check.Records.NewKey();
        _sequence = ProducerStates.SequenceAfter(_sequence, batch.Records);
        if (_unanswered.Count == 0) _sentAt = now;
        _unanswered.Add(batch);
        return [batch];
    }

    private void Answered(Batch batch, KafkaOffset offset)
    {
        if (!_unanswered.Contains(batch)) return; // A second answer to a repeated batch.
        _isKnown = true;

        // Earlier batches must be in the log, too. Only their answers may be lost.
        int earlier = _unanswered.IndexOf(batch);
        foreach (Batch overtaken in _unanswered.Take(earlier))
        {
            long at = check.Records.Offsets[(int)overtaken.FirstKey];
            if (at >= 0 && at < offset.Value) continue;
            throw new SimulationFailure(
                $"group {check.Name}: sequence {batch.Sequence} of producer {id} has overtaken {overtaken.Sequence}, at offset {offset}");
        }

        _unanswered.RemoveRange(0, earlier + 1);

        if (offset.Value <= _lastOffset)
            throw new SimulationFailure($"group {check.Name}: producer {id} was answered offset {offset} after {_lastOffset}");
        _lastOffset = offset.Value;
    }

    public sealed class Batch(SimProducer producer, int sequence, long firstKey, int records)
    {
        public SimProducer Producer => producer;

        public int Sequence => sequence;

        public long FirstKey => firstKey;

        public int Records => records;

        public ProducerBatch Identity(long nowMs) =>
            new(producer.Id, 0, sequence, ProducerStates.SequenceAfter(sequence, records - 1), nowMs);

        public void Answered(KafkaOffset offset) => producer.Answered(this, offset);
    }
}
