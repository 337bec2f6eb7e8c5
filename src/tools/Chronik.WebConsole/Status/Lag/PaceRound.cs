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

    /// <summary>After a longer time without a round, a partition may have had a leader in between. Most scrapes come sooner.</summary>
    private const long OfflineGapMs = 120_000;

    private readonly Dictionary<(string Group, TopicPartition Partition), Observation> _thisRound = [];
    private readonly Dictionary<TopicPartition, RecentCommits> _logs = [];
    private readonly Dictionary<TopicPartition, long> _offlineSinceMs = [];
    private readonly Dictionary<string, (TopicEnds Older, TopicEnds Newer)> _ends = [];
    private readonly bool _isAfterPause = before is null || nowMs - before.NowMs > PauseMs;
    private Dictionary<(string Group, TopicPartition Partition), Observation> _previousRound = before?._thisRound ?? [];
    private Dictionary<TopicPartition, long> _previousOfflineSinceMs =
        before is not null && nowMs - before.NowMs <= OfflineGapMs ? before._offlineSinceMs : [];
    private Dictionary<string, (TopicEnds Older, TopicEnds Newer)> _previousEnds = before?._ends ?? [];

    private long NowMs => nowMs;

    /// <summary>
    /// Remembers a partition with lag for the next round. Returns the group's rate there, and how long it has stood still.
    /// </summary>
    /// <param name="committed">Null if the group has no offset there.</param>
    public LagPlace TrackPartition(MeasuredGroup measured, TopicPartition partition, long? committed, long end, long lag)
    {
        (string group, bool isShared, int membersHash) = measured;

        // The offset that measures progress; -1 without a commit. A share group finishes records in any order, so its committed offset may
        // stand still while end - lag advances. Its progress is not in the coordinator's log either.
        long offset = isShared ? end - lag : committed ?? -1;
        bool wasSeen = _previousRound.TryGetValue((group, partition), out Observation seen);
        bool hasSameMembers = wasSeen && seen.MembersHash == membersHash;
        if (!hasSameMembers || seen.Pace.Offset != offset)
        {
            Pace? fromLog = _isAfterPause && !isShared ? LogOf(group)?.PaceOf(group, partition, offset) : null;
            Pace fromRounds = hasSameMembers && seen.Pace.Offset >= 0 ? seen.Pace.WithSample(offset, nowMs) : Pace.At(offset, nowMs);
            long firstSeenMs = wasSeen && seen.Pace.Offset == offset ? seen.FirstSeenMs : nowMs;
            seen = new Observation(fromLog ?? fromRounds, firstSeenMs, membersHash);
        }

        _thisRound[(group, partition)] = seen;

        // A share group's oldest unfinished record is at its committed offset. For other groups, end - lag skips deleted records.
        long firstUnread = isShared ? committed ?? offset : end - lag;
        return new LagPlace(
            partition.Partition, firstUnread, lag, StillMs: Math.Max(0, nowMs - seen.Pace.SinceMs),
            WatchedMs: nowMs - seen.FirstSeenMs, seen.Pace.Rate);
    }

    /// <summary>Remembers a partition whose leader does not answer. Returns for how long that has been so.</summary>
    public long TrackOffline(TopicPartition partition)
    {
        _offlineSinceMs[partition] = _previousOfflineSinceMs.GetValueOrDefault(partition, nowMs);
        return nowMs - _offlineSinceMs[partition];
    }

    /// <summary>The records that each partition has got in the last minute or two, and that time.</summary>
    public (long[] Writes, long SpanMs) TrackWrites(string topic, LogFigures[] logs)
    {
        TopicEnds now = new([.. logs.Select(log => log.End)], nowMs);
        bool isKnown = _previousEnds.TryGetValue(topic, out (TopicEnds Older, TopicEnds Newer) seen)
            && seen.Older.Ends.Length == logs.Length;
        if (!isKnown) seen = (now, now);
        else if (nowMs - seen.Newer.AtMs > LagRules.RateSpanMs) seen = (seen.Newer, now);
        _ends[topic] = seen;
        return ([.. now.Ends.Zip(seen.Older.Ends, (end, older) => Math.Max(0, end - older))], nowMs - seen.Older.AtMs);
    }

    /// <summary>Frees what the next round does not need.</summary>
    public PaceRound TrimForNextRound()
    {
        _logs.Clear();
        _previousRound = [];
        _previousOfflineSinceMs = [];
        _previousEnds = [];
        return this;
    }

    private RecentCommits? LogOf(string group)
    {
        if (node.OffsetsPartitionOf(group) is not { } partition) return null;
        if (!_logs.ContainsKey(partition)) _logs[partition] = RecentCommits.Of(node.Find(partition)?.View);
        return _logs[partition];
    }

    private sealed record TopicEnds(long[] Ends, long AtMs);

    /// <param name="FirstSeenMs">When a round first saw lag at this offset.</param>
    /// <param name="MembersHash">A hash of the members' ids.</param>
    private readonly record struct Observation(Pace Pace, long FirstSeenMs, int MembersHash);
}
