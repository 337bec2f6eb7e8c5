using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>The first record of a partition that a group still needs.</summary>
/// <param name="Group">A share group, or the group that marks the handled letters of a dead-letter topic.</param>
internal readonly record struct NeededRecord(string Group, KafkaOffset Offset);

/// <param name="Problem">Why the letters cannot be read; null if <paramref name="Records"/> is complete.</param>
internal sealed record NeededByLetters(IReadOnlyList<NeededRecord> Records, string? Problem = null);

/// <summary>A group for which a leader keeps records beyond their retention.</summary>
/// <param name="Bytes">The size of the local segments that have expired, and stay for this group.</param>
internal readonly record struct RetentionHold(string Group, long Bytes);

/// <summary>
/// Keeps unfinished work from a retention that was not chosen: the jobs of share groups, open dead letters, and the originals that such
/// letters need (docs/decisions/default-retention.md).
/// </summary>
/// <remarks>
/// The partition's own log has the state of its jobs. Letters and their marks are in other partitions, so the leader asks its node, and
/// deletes nothing until it has the answer. It asks only about records whose letters have all arrived, so that the answer cannot miss one.
/// </remarks>
internal sealed class UnfinishedRecords(GroupContext group, StateMachine machine, ReplicaStatistics statistics)
{
    private Question? _question;
    private IReadOnlyList<NeededRecord> _neededByLetters = []; // The last answer.
    private bool _hasLoggedFailure;

    private sealed record Question(Term Term, KafkaOffset Before)
    {
        public NeededByLetters? Answer { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }

    /// <summary>Returns the offset before which the expired records may go, and publishes the groups that keep the others.</summary>
    public KafkaOffset Spare(KafkaOffset expiredTo)
    {
        KafkaOffset logStart = machine.LogStartOffset;
        if (!group.Config.SparesUnfinished || expiredTo <= logStart || group.Has(ReplicaFault.DeleteUnfinished))
        {
            (_question, _neededByLetters, statistics.Holds) = (null, [], []);
            return expiredTo;
        }

        NeededRecord[] jobs = [.. machine.Shares.Groups.Select(one => new NeededRecord(one.Key, one.Value.FirstOpenFrom(logStart)))];
        KafkaOffset start = SpareLetters(FirstOf(jobs, expiredTo));
        statistics.Holds =
        [
            .. jobs.Concat(_neededByLetters).Where(needed => needed.Offset < expiredTo)
                .Select(needed => new RetentionHold(needed.Group, machine.Log.BytesBetween(needed.Offset, expiredTo))),
        ];
        return start;
    }

    private static KafkaOffset FirstOf(IEnumerable<NeededRecord> needed, KafkaOffset end) =>
        needed.Aggregate(end, (first, one) => one.Offset < first ? one.Offset : first);

    /// <param name="finishedTo">All share groups have finished the records before this offset.</param>
    private KafkaOffset SpareLetters(KafkaOffset finishedTo)
    {
        KafkaOffset logStart = machine.LogStartOffset;
        string[] topics = [.. LetterTopics().Distinct()];
        if (topics.Length == 0 || finishedTo <= logStart)
        {
            (_question, _neededByLetters) = (null, []);
            return finishedTo;
        }

        if (_question is not { } question || question.Term != group.Core.Term)
        {
            if (machine.Deliveries.Open.Keys.All(source => source == DeliveryChange.Schedule)) Ask(topics, finishedTo);
            return logStart;
        }

        if (question.Answer is not { } answer) return logStart;
        _question = null;
        if (answer.Problem is { } problem)
        {
            if (!_hasLoggedFailure) group.Effects.Log($"{group.Name}: retention waits until it knows the open dead letters: {problem}");
            _hasLoggedFailure = true;
            return logStart;
        }

        (_neededByLetters, _hasLoggedFailure) = (answer.Records, false);
        return FirstOf(_neededByLetters, question.Before < finishedTo ? question.Before : finishedTo);
    }

    private IEnumerable<string> LetterTopics()
    {
        if (group.Config.TakesLetters) yield return group.Name.Topic;
        foreach (string groupId in machine.Shares.Groups.Keys)
            if (DeadLetters.ConfigOf(group, groupId) is { } letters) yield return letters.Topic;
    }

    private void Ask(string[] letterTopics, KafkaOffset before)
    {
        Question question = _question = new Question(group.Core.Term, before);
        group.Node.Targets.FindNeeded(letterTopics, group.Name, machine.LogStartOffset, answer =>
        {
            question.Answer = answer;
            group.Effects.Schedule(ReplicaTask.ApplyRetention);
        });
    }
}
