using System.Diagnostics;
using Chronik.Clients;
using Chronik.Http;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>The recent past of a group.</summary>
/// <param name="Samples">The oldest comes first.</param>
/// <param name="Standing">For each partition in which records wait: how long its committed offset has stood still meanwhile.</param>
internal sealed record LagHistory(IReadOnlyList<LagSample> Samples, IReadOnlyDictionary<TopicPartition, TimeSpan> Standing);

/// <summary>
/// Follows the lag of the groups that users have looked at in the last 15 minutes. Other groups cost nothing. Each user has a
/// watch, because ACLs decide which topics count. Thread-safe.
/// </summary>
/// <param name="ended">Completes when the node has stopped.</param>
internal sealed class LagWatches(ConsoleApi api, Task ended)
{
    private const int WatchesMax = 32;
    private const int RestFactor = 20; // A large group is asked less often.
    private const long SpanMs = 15 * 60_000;
    private const long SampleGapMs = 1_500;

    private static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<(Client, string Group), Watched> _watches = [];

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Notes a description that a user has asked for, and keeps asking for it. Returns the group's past.</summary>
    /// <param name="onlyMarkers">See <see cref="MarkerLag"/>.</param>
    public LagHistory Watch(HttpCaller user, GroupDetails group, IReadOnlySet<TopicPartition> onlyMarkers)
    {
        Client caller = user.Client;
        lock (_lock)
        {
            if (!_watches.TryGetValue((caller, group.Group), out Watched? watch))
            {
                if (_watches.Count == WatchesMax) _watches.Remove(_watches.MinBy(one => one.Value.SeenMs).Key);
                _watches[(caller, group.Group)] = watch = new Watched();
                _ = FollowAsync(user, group.Group, watch);
            }

            watch.SeenMs = NowMs;
            watch.Note(group, onlyMarkers);
            return new LagHistory(
                [.. watch.Samples],
                watch.Standing.ToDictionary(one => one.Key, one => TimeSpan.FromMilliseconds(NowMs - one.Value.SinceMs)));
        }
    }

    private async Task FollowAsync(HttpCaller user, string id, Watched watch)
    {
        Client caller = user.Client;
        for (TimeSpan rest = Step; await Task.WhenAny(Task.Delay(rest), ended) != ended;)
        {
            lock (_lock)
            {
                if (_watches.GetValueOrDefault((caller, id)) != watch) return;
                if (NowMs - watch.SeenMs > SpanMs && _watches.Remove((caller, id))) return;
            }

            long began = Stopwatch.GetTimestamp();
            GroupDetails? group = null;
            IReadOnlySet<TopicPartition> onlyMarkers = new HashSet<TopicPartition>();
            try
            {
                using KafkaCluster cluster = api.Connect(caller, ApiCall.ReadTimeout, CancellationToken.None);
                group = await GroupDescription.OfAsync(cluster, id);
                onlyMarkers = await MarkerLag.FindAsync(cluster, user, group);
                rest = TimeSpan.FromTicks(Math.Max(Step.Ticks, RestFactor * Stopwatch.GetElapsedTime(began).Ticks));
            }
            catch (ClientException e) when (!e.IsTemporary)
            {
                // The group is deleted, or the user has lost the permission to see it.
                lock (_lock) _watches.Remove((caller, id));
                return;
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException)
            {
                // The chart shows a gap.
            }

            lock (_lock) watch.Note(group, onlyMarkers);
        }
    }

    private sealed class Watched
    {
        /// <summary>When the user last asked.</summary>
        public long SeenMs { get; set; }

        public List<LagSample> Samples { get; } = [];

        public Dictionary<TopicPartition, (long? Committed, long SinceMs)> Standing { get; private set; } = [];

        /// <param name="group">Null if the group could not be described.</param>
        public void Note(GroupDetails? group, IReadOnlySet<TopicPartition> onlyMarkers)
        {
            long now = NowMs;
            IReadOnlyList<LagRow> rows = group?.Partitions ?? [];

            // The newest sample is always the present one. It replaces one that came soon after the one before.
            if (Samples is [.., { } before, { } last] && last.Time - before.Time < SampleGapMs) Samples.RemoveAt(Samples.Count - 1);
            Samples.Add(new LagSample(now, GroupsApi.Total(rows.Select(row => row.Lag)), GroupsApi.Total(rows.Select(row => row.End))));
            Samples.RemoveAll(sample => now - sample.Time > SpanMs);

            // A member that has just got a partition starts with a clean slate.
            IEnumerable<LagRow> waiting =
                rows.Where(row => row is { Lag: > 0, Client: not null } && !onlyMarkers.Contains(new(row.Topic, row.Partition)));
            Standing = waiting.ToDictionary(
                row => new TopicPartition(row.Topic, row.Partition),
                row => Standing.TryGetValue(new(row.Topic, row.Partition), out (long? Committed, long SinceMs) known)
                    && known.Committed == row.Committed ? known : (row.Committed, now));
        }
    }
}
