using Chronik.Admin;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Sums up the lag of one group by topic, and picks the partitions that tell most about its condition.</summary>
/// <param name="roster">Null if the coordinator did not answer.</param>
/// <param name="progress">Null if the coordinator did not answer.</param>
internal sealed class TopicLags(string group, GroupRoster? roster, GroupProgress? progress, PaceRound round)
{
    private const int PlacesOfEachKind = 2; // Picks this many stalled partitions, and this many with the largest lag.

    private readonly HashSet<TopicPartition> _assigned = [.. (roster?.Members ?? []).SelectMany(member => member.Partitions)];
    private readonly int _membersHash =
        (roster?.Members ?? []).Aggregate(0, (hash, member) => hash ^ member.Id.GetHashCode(StringComparison.Ordinal));

    /// <param name="logs">The figures of each partition; null if unknown.</param>
    public TopicLag Of(string topic, IReadOnlyList<LogFigures?> logs)
    {
        long? sum = 0;
        int worst = 0;
        long worstLag = 0;
        int committed = Enumerable.Range(0, logs.Count).Count(i => progress?.Committed.ContainsKey(new(topic, i)) == true);
        List<LagPlace> places = [];
        for (int i = 0; i < logs.Count; i++)
        {
            TopicPartition partition = new(topic, i);
            long? lag = progress?.LagOf(partition, logs[i]?.Start, logs[i]?.End);
            sum += lag; // One unknown lag makes the sum null.
            if (lag > worstLag)
            {
                worst = i;
                worstLag = lag.Value;
            }

            if (lag > 0 && PlaceOf(partition, logs[i], lag.Value, commitsInTopic: committed > 0) is { } place) places.Add(place);
        }

        IEnumerable<LagPlace> largest = places.OrderByDescending(place => place.Lag);
        IEnumerable<LagPlace> stalled = largest.Where(place => Math.Max(place.StillMs, place.WatchedMs) >= LagRules.StandstillMs);
        return new TopicLag(topic, sum, worst, worstLag, committed)
        {
            Places = places.Count == 0 ? null : [.. stalled.Take(PlacesOfEachKind).Union(largest.Take(PlacesOfEachKind))],
            Jobs = JobCounts.Sum(Enumerable.Range(0, logs.Count).Select(i => progress?.JobsOf(new(topic, i)))),
        };
    }

    /// <summary>Null if the lag in this partition says nothing about the group's consumers.</summary>
    private LagPlace? PlaceOf(TopicPartition partition, LogFigures? log, long lag, bool commitsInTopic)
    {
        if (roster is null || progress is null || log is not { } figures) return null;

        // The offsets of a topic stay for a while after the members have stopped subscribing to it.
        if (_assigned.Count > 0 && !_assigned.Contains(partition)) return null;

        // A consumer that began at the end of a quiet partition has nothing to commit there.
        long? committed = progress.Committed.TryGetValue(partition, out long offset) ? offset : null;
        if (committed is null && commitsInTopic) return null;
        MeasuredGroup measured = new(group, IsShared: roster.Kind == GroupRoster.Share, _membersHash);
        return round.TrackPartition(measured, partition, committed, figures.End, lag);
    }
}
