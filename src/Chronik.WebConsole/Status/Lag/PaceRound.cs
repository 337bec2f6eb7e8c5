using Chronik.Broker;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>What a <see cref="PaceRound"/> needs to know of a group.</summary>
/// <param name="MembersHash">A hash of the members' ids.</param>
internal readonly record struct MeasuredGroup(string Id, bool IsShared, int MembersHash);

/// <summary>
/// One measurement of how fast a node's groups advance. While the console polls, each round compares with the one before. After a pause,
/// the round reads the coordinators' logs instead. So nothing runs in the background.
/// </summary>
internal sealed class PaceRound(ChronikNode node, long nowMs, PaceRound? before)
{
    private const long PauseMs = 20_000;

    private readonly Dictionary<(string Group, TopicPartition Partition), Observation> _seen = [];
    private readonly Dictionary<TopicPartition, RecentCommits> _logs = [];
    private readonly bool _isAfterPause = before is null || nowMs - before.NowMs > PauseMs;
    private Dictionary<(string Group, TopicPartition Partition), Observation> _earlier = before?._seen ?? [];

    private long NowMs => nowMs;

    /// <summary>Notes a partition in which a group has lag.</summary>
    /// <param name="committed">Null if the group has no offset there.</param>
    public LagPlace Note(MeasuredGroup measured, TopicPartition partition, long? committed, long end, long lag)
    {
        (string group, bool isShared, int membersHash) = measured;

        // A share group finishes records in any order, and its coordinator's log does not have them.
        long offset = isShared ? end - lag : committed ?? -1;
        bool wasSeen = _earlier.TryGetValue((group, partition), out Observation seen);
        bool hasSameMembers = wasSeen && seen.MembersHash == membersHash;
        if (!hasSameMembers || seen.Pace.Offset != offset)
        {
            Pace? logged = _isAfterPause && !isShared ? LogOf(group)?.PaceOf(group, partition, offset) : null;
            Pace watched = hasSameMembers && seen.Pace.Offset >= 0 ? seen.Pace.Then(offset, nowMs) : Pace.At(offset, nowMs);
            long firstSeenMs = wasSeen && seen.Pace.Offset == offset ? seen.FirstMs : nowMs;
            seen = new Observation(logged ?? watched, firstSeenMs, membersHash);
        }

        _seen[(group, partition)] = seen;
        long next = isShared ? committed ?? offset : end - lag;
        return new LagPlace(partition.Partition, next, lag, Math.Max(0, nowMs - seen.Pace.SinceMs), nowMs - seen.FirstMs, seen.Pace.Rate);
    }

    /// <summary>Frees what the next round does not need.</summary>
    public PaceRound End()
    {
        _logs.Clear();
        _earlier = [];
        return this;
    }

    private RecentCommits? LogOf(string group)
    {
        if (node.OffsetsPartitionOf(group) is not { } partition) return null;
        if (!_logs.ContainsKey(partition)) _logs[partition] = RecentCommits.Of(node.Find(partition)?.View);
        return _logs[partition];
    }

    /// <param name="FirstMs">When a round first saw lag at this offset.</param>
    /// <param name="MembersHash">A hash of the members' ids.</param>
    private readonly record struct Observation(Pace Pace, long FirstMs, int MembersHash);
}
