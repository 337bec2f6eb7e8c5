using Chronik.Admin;
using Chronik.Gateway;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Sums up the lag of one group by topic, and picks the partitions that tell most about its condition.</summary>
/// <param name="roster">Null if the coordinator did not answer.</param>
/// <param name="progress">Null if the coordinator did not answer.</param>
internal sealed class TopicLags(string group, GroupRoster? roster, GroupProgress? progress, PaceRound round)
{
    private const int PlacesOfEachKind = 2; // The kinds: stalled, perhaps held by a transaction, and with the largest lag.

    private readonly ILookup<TopicPartition, MemberRow> _readers = (roster?.Members ?? [])
        .SelectMany(member => member.Partitions, (member, partition) => (member, partition))
        .ToLookup(one => one.partition, one => one.member);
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
        IEnumerable<LagPlace> picked = StillFor(LagRules.StandstillMs).Take(PlacesOfEachKind)
            .Union(StillFor(LagRules.TransactionMs).Except(StillFor(LagRules.StandstillMs)).Take(PlacesOfEachKind))
            .Union(largest.Take(PlacesOfEachKind));
        return new TopicLag(topic, sum, worst, worstLag, committed)
        {
            Places = places.Count == 0 ? null : WithReaders(topic, picked, logs),
            Offline = OfflineOf(topic, logs),
            Jobs = JobCounts.Sum(Enumerable.Range(0, logs.Count).Select(i => progress?.JobsOf(new(topic, i)))),
        };

        IEnumerable<LagPlace> StillFor(long ms) => largest.Where(place => Math.Max(place.StillMs, place.WatchedMs) >= ms);
    }

    private bool IsRead(TopicPartition partition) => _readers.Count == 0 || _readers.Contains(partition);

    /// <summary>The partition that the members have been unable to read for longest; null for none.</summary>
    private OfflinePartition? OfflineOf(string topic, IReadOnlyList<LogFigures?> logs) => Enumerable.Range(0, logs.Count)
        .Where(i => logs[i] is null && roster?.Members.Count > 0 && IsRead(new TopicPartition(topic, i)))
        .Select(i => new OfflinePartition(i, round.TrackOffline(new TopicPartition(topic, i)))).MaxBy(one => one.ForMs);

    /// <summary>Adds what tells the causes of a lag apart.</summary>
    private LagPlace[] WithReaders(string topic, IEnumerable<LagPlace> places, IReadOnlyList<LogFigures?> logs)
    {
        TopicPartition[] all = [.. Enumerable.Range(0, logs.Count).Select(i => new TopicPartition(topic, i))];
        MemberRow?[] readers = [.. all.Select(partition => _readers[partition].FirstOrDefault())];
        (long[] writes, long spanMs) = logs.Contains(null) ? ([], 0) : round.TrackWrites(topic, [.. logs.OfType<LogFigures>()]);
        LagSpread? spread = writes.Sum() < LagSpread.WritesMin ? null : new LagSpread(
            writes,
            [.. all.Zip(logs, (partition, log) => progress?.LagOf(partition, log?.Start, log?.End) ?? 0)],
            [.. readers.Select(reader => reader?.Id)]);
        return
        [
            .. places.Select(place => readers[place.Partition] is not { } reader ? place : place with
            {
                Reader = ClientName.Of(reader.Client, reader.Host),
                ReaderPartitions = reader.Partitions.Count,
                IsHot = spread?.IsHotByRecords(place.Partition) == true,

                // A member that reads more than arrives may only have got a burst earlier.
                IsReaderSlow = spread?.IsReaderSlow(place.Partition) == true && place.Rate * spanMs / 1000 < writes[place.Partition],
                IsBlocked = progress?.BlockingOf(all[place.Partition]) is { } job && (job.HasFailed() || 2 * job.Waiting >= place.Lag),
            }),
        ];
    }

    /// <summary>Null if the lag in this partition says nothing about the group's consumers.</summary>
    private LagPlace? PlaceOf(TopicPartition partition, LogFigures? log, long lag, bool commitsInTopic)
    {
        if (roster is null || progress is null || log is not { } figures) return null;

        // The offsets of a topic stay for a while after the members have stopped subscribing to it.
        if (!IsRead(partition)) return null;

        // A consumer that began at the end of a quiet partition has nothing to commit there.
        long? committed = progress.Committed.TryGetValue(partition, out long offset) ? offset : null;
        if (committed is null && commitsInTopic) return null;
        MeasuredGroup measured = new(group, IsShared: roster.Kind == GroupRoster.Share, _membersHash);
        return round.TrackPartition(measured, partition, committed, figures.End, lag);
    }
}
