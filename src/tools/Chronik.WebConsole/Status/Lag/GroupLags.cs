using Chronik.Admin;
using Chronik.Broker;

namespace Chronik.WebConsole;

/// <summary>A group's lag in one topic. A figure is null if it is unknown.</summary>
/// <param name="AgeMs">The age of the oldest unread record.</param>
/// <param name="StalledMs">The longest time for which a record has waited while the group did not advance in its partition.</param>
/// <param name="Jobs">Only for a share group.</param>
internal sealed record GroupLag(string Group, string Topic, long? Records, long? AgeMs, long? StalledMs, JobCounts? Jobs = null);

/// <param name="Recent">How many rebalances the last minutes had.</param>
/// <param name="Repeats">How often in a row one client has caused them; 0 unless the group rebalances again and again.</param>
internal sealed record GroupRebalances(string Group, int Recent, int Repeats);

/// <summary>
/// The lags of the groups that this node coordinates, for the metrics. A measurement asks other nodes, so no caller waits for one. Each
/// call starts the measurement for the next call, and without calls nothing runs. Thread-safe.
/// </summary>
/// <param name="failed">Gets the exception of a measurement that has failed.</param>
internal sealed class GroupLags(ChronikNode node, NodeGroups groups, TimeProvider time, Action<Exception> failed)
{
    /// <summary>An older measurement is not shown. Prometheus also gives up a series after this time.</summary>
    public static readonly TimeSpan ValidFor = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly GroupJudge _judge = new(new UnreadCache(node), time);
    private Task _measuring = Task.CompletedTask;
    private volatile Measurement? _last;

    /// <summary>The last measurement; the worst lag comes first.</summary>
    public IEnumerable<GroupLag> Latest()
    {
        Measurement? last = _last;
        lock (_lock)
        {
            if (_measuring.IsCompleted) _measuring = Task.Run(MeasureAsync);
        }

        // A group whose coordinator has changed since then belongs to another node's metrics.
        return last is not null && time.GetElapsedTime(last.Began) < ValidFor ? last.Lags.Where(lag => Coordinates(lag.Group)) : [];
    }

    /// <summary>The groups with recent rebalances in the last measurement; the worst comes first. Starts no measurement.</summary>
    public IEnumerable<GroupRebalances> LatestRebalances() =>
        _last is { } last && time.GetElapsedTime(last.Began) < ValidFor ? last.Rebalances.Where(one => Coordinates(one.Group)) : [];

    private bool Coordinates(string group) =>
        node.OffsetsPartitionOf(group) is { } partition && node.Find(partition)?.View is { IsLeader: true };

    private async Task MeasureAsync()
    {
        try
        {
            long began = time.GetTimestamp();
            GroupList all = await groups.AllAsync().ConfigureAwait(false);
            GroupReport[] readers = [.. all.Groups.Where(group => !ClusterGroups.HoldsMarks(group.Id))];
            await _judge.LoadWorstAsync(readers).ConfigureAwait(false);

            // A short standstill is only the time between two commits. Ranking by it would exchange the series at each scrape.
            // A group that drops all its records has no lag, but its alert needs the series.
            IEnumerable<GroupLag> ranked = readers.SelectMany(_judge.LagsOf)
                .OrderByDescending(lag => DropWarning.Of(lag.Group, lag.Topic, lag.Jobs, time.GetUtcNow()) is not null)
                .ThenByDescending(lag => lag.StalledMs >= LagRules.StandstillMs).ThenByDescending(lag => lag.Records);
            IEnumerable<GroupRebalances> rebalances = readers.Where(group => group.RecentRebalances > 0)
                .Select(group => new GroupRebalances(group.Id, group.RecentRebalances!.Value, group.Storm?.Repeats ?? 0))
                .OrderByDescending(one => (one.Repeats, one.Recent));
            _last = new Measurement(began, [.. ranked], [.. rebalances]);
        }
        catch (Exception e)
        {
            failed(e);
        }
    }

    private sealed record Measurement(long Began, IReadOnlyList<GroupLag> Lags, IReadOnlyList<GroupRebalances> Rebalances);
}
