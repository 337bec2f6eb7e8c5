using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Moves;

/// <summary>Each record that a share group got from one partition is accepted, or has exactly one dead letter.</summary>
internal sealed class LetterChecker(string topic)
{
    private readonly HashSet<long> _delivered = [];
    private readonly HashSet<long> _mayBeAccepted = [];
    private readonly HashSet<long> _accepted = [];
    private readonly HashSet<long> _rejected = [];
    private readonly HashSet<long> _letters = [];

    public void Delivered(IEnumerable<ShareRange> ranges) => _delivered.UnionWith(ranges.SelectMany(range => OffsetsOf(range)));

    public void Acknowledges(IEnumerable<Acknowledgement> all, bool isAnswered)
    {
        foreach (Acknowledgement one in all)
        {
            if (one.Type == AcknowledgeType.Accept) (isAnswered ? _accepted : _mayBeAccepted).UnionWith(OffsetsOf(one));
            if (one.Type == AcknowledgeType.Reject && isAnswered) _rejected.UnionWith(OffsetsOf(one));
        }
    }

    public void Arrives(in RecordBatchView batch)
    {
        foreach (RecordView letter in batch.Records())
        {
            if (Batches.Header(letter, DeadLetterHeaders.Topic) != topic) continue;
            if (!long.TryParse(Batches.Header(letter, DeadLetterHeaders.Offset), out long offset) || !_letters.Add(offset))
                throw new SimulationFailure($"record {offset} of {topic} has two letters");
        }
    }

    public void Finish(Simulation sim)
    {
        foreach (long offset in _delivered.Except(_mayBeAccepted).Union(_rejected).ToArray())
        {
            if (!sim.RunUntil(() => _letters.Contains(offset), sim.Parameters.ProgressWithin))
                throw new SimulationFailure($"record {offset} of {topic} is not accepted, and has no letter");
        }

        if (_accepted.Overlaps(_letters)) throw new SimulationFailure($"an accepted record of {topic} has a letter");
    }

    private static IEnumerable<long> OffsetsOf(IOffsetRange range) => Enumerable.Sequence(range.First.Value, range.Next.Value - 1, 1);
}
