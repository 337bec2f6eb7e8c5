using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Deliveries;

/// <summary>Each record that a share group got from one partition is accepted, or has exactly one dead letter.</summary>
internal sealed class LetterChecker(Simulation sim, Group group)
{
    private readonly HashSet<long> _delivered = [];
    private readonly HashSet<long> _mayBeAccepted = [];
    private readonly HashSet<long> _accepted = [];
    private readonly HashSet<long> _rejected = [];
    private readonly HashSet<long> _letters = [];
    private readonly HashSet<(long Offset, TopicId Topic)> _copies = []; // A new topic for letters may get the open move again.
    private readonly HashSet<(long Offset, TopicId Topic, int Partition)> _places = [];
    private readonly Dictionary<long, string> _firstTopics = [];
    private readonly HashSet<long> _redirected = []; // Their letter was sent to one topic, and then to another.

    /// <summary>After a take-over, the letters of the records before this offset may be missing or repeated.</summary>
    public long UncertainTo { get; init; }

    public void Delivered(IEnumerable<ShareRange> ranges) => _delivered.UnionWith(ranges.Offsets());

    public void Acknowledges(IEnumerable<Acknowledgement> all, bool isAnswered)
    {
        foreach (Acknowledgement one in all)
        {
            // A leader answers for deleted records without looking at them. But retention must keep a record that is dead already.
            IEnumerable<long> kept = one.Offsets().Where(at => at >= group.ProposedStart);
            if (one.Type == AcknowledgeType.Accept) (isAnswered ? _accepted : _mayBeAccepted).UnionWith(kept);
            if (one.Type == AcknowledgeType.Reject && isAnswered) _rejected.UnionWith(kept);
        }
    }

    public void Sends(Delivery move)
    {
        foreach (RecordView letter in new RecordBatchView(move.Batch).Records())
        {
            long offset = OffsetOf(letter);
            if (!_firstTopics.TryAdd(offset, move.Target.Topic) && _firstTopics[offset] != move.Target.Topic) _redirected.Add(offset);
        }
    }

    public void Arrives(Group target, in RecordBatchView batch)
    {
        sim.Used.Add(Feature.Letters);
        foreach (RecordView letter in batch.Records())
        {
            long offset = OffsetOf(letter);
            if (offset < UncertainTo) continue;
            // A move that returns to its first topic goes to another partition if that topic has grown meanwhile.
            bool isFirstInPartition = _places.Add((offset, target.Id.Topic, target.Id.Partition));
            bool mayRepeat = isFirstInPartition && _redirected.Contains(offset);
            if (!_copies.Add((offset, target.Id.Topic)) && !mayRepeat) throw Violation($"record {offset} has two letters");
            _letters.Add(offset);
        }
    }

    public void Finish()
    {
        // Compaction and retention may remove a record between two of its deliveries.
        bool losesRecords = group.MayBeCompacted || group.FirstConfig.EraseMs is not null;
        IEnumerable<long> failed = losesRecords ? [] : _delivered.Except(_mayBeAccepted).Where(at => at >= group.ProposedStart);
        foreach (long offset in failed.Union(_rejected).Where(at => at >= Math.Max(UncertainTo, group.GivenUpTo)).ToArray())
        {
            if (!sim.RunUntil(() => _letters.Contains(offset), sim.Parameters.ProgressWithin))
                throw Violation($"record {offset} is not accepted, and has no letter: {sim.Moves.ProblemsOf(group)}");
        }

        foreach (long offset in _accepted.Intersect(_letters)) throw Violation($"the accepted record {offset} has a letter");
    }

    private long OffsetOf(RecordView letter) =>
        long.TryParse(Batches.Header(letter, DeadLetterHeaders.Offset), out long offset)
            ? offset
            : throw Violation("a letter has no offset");

    private SimulationFailure Violation(string what) => new($"group {group.Check.Name}: {what}");
}
