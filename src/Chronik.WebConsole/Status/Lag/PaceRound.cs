using Chronik.Broker;
using Chronik.Clients;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// One look at the pace of a node's groups. While somebody polls, each round builds on the one before. After a pause, the round reads the
/// coordinators' logs instead. So nothing runs in the background.
/// </summary>
internal sealed class PaceRound(ChronikNode node, long nowMs, PaceRound? before)
{
    private const long PauseMs = 20_000;

    private readonly Dictionary<(string Group, TopicPartition Partition), Seen> _seen = [];
    private readonly Dictionary<TopicPartition, RecentCommits> _logs = [];
    private readonly bool _isAfterPause = before is null || nowMs - before.NowMs > PauseMs;
    private Dictionary<(string Group, TopicPartition Partition), Seen> _earlier = before?._seen ?? [];

    private long NowMs => nowMs;

    /// <summary>Notes a partition in which a group has lag.</summary>
    /// <param name="committed">Null if the group has no offset there.</param>
    public LagPlace Note(string group, GroupRoster roster, TopicPartition partition, long? committed, long end, long lag, int members)
    {
        // A share group finishes records in any order, and its coordinator's log does not have them.
        bool isShared = roster.Kind == GroupRoster.Share;
        long offset = isShared ? end - lag : committed ?? -1;
        bool wasSeen = _earlier.TryGetValue((group, partition), out Seen seen);
        bool isKnown = wasSeen && seen.Members == members;
        if (!isKnown || seen.Pace.Offset != offset)
        {
            Pace? logged = _isAfterPause && !isShared ? LogOf(group)?.PaceOf(group, partition, offset) : null;
            Pace watched = isKnown && seen.Pace.Offset >= 0 ? seen.Pace.Then(offset, nowMs) : Pace.At(offset, nowMs);
            seen = new Seen(logged ?? watched, wasSeen && seen.Pace.Offset == offset ? seen.FirstMs : nowMs, members);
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
        if (!_logs.TryGetValue(partition, out RecentCommits? log)) _logs[partition] = log = RecentCommits.Of(node.Find(partition)?.View);
        return log;
    }

    /// <param name="FirstMs">When a round first saw lag at this offset.</param>
    /// <param name="Members">A hash of the members' ids.</param>
    private readonly record struct Seen(Pace Pace, long FirstMs, int Members);
}
