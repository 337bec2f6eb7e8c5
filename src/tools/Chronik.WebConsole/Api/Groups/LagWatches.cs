using System.Diagnostics;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>
/// Follows the lag of the groups that users have looked at in the last 15 minutes. Other groups cost nothing. Each user has a
/// watch, because ACLs decide which topics count. Thread-safe.
/// </summary>
/// <param name="ended">Completes when the node has stopped.</param>
internal sealed class LagWatches(ConsoleApi api, Task ended)
{
    private const int WatchesMax = 32;
    private const int PauseFactor = 20; // The pause between samples is at least this many times as long as a sample took.
    private const long HistoryMs = 15 * 60_000;
    private const long SampleGapMs = 1_500;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<(Security.Client, string Group), Watched> _watches = [];

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>
    /// Adds a sample from the group's description, and starts sampling the group in the background if the watch is new. Returns the
    /// samples, the oldest first.
    /// </summary>
    public IReadOnlyList<LagSample> Watch(Security.Client caller, GroupDetails group)
    {
        lock (_lock)
        {
            if (!_watches.TryGetValue((caller, group.Group), out Watched? watch))
            {
                if (_watches.Count == WatchesMax) _watches.Remove(_watches.MinBy(one => one.Value.AskedAtMs).Key);
                watch = new Watched();
                _watches[(caller, group.Group)] = watch;
                _ = FollowAsync(caller, group.Group, watch);
            }

            watch.AskedAtMs = NowMs;
            watch.AddSample(group);
            return [.. watch.Samples];
        }
    }

    private async Task FollowAsync(Security.Client caller, string id, Watched watch)
    {
        TimeSpan pause = MinPause;
        while (await Task.WhenAny(Task.Delay(pause), ended) != ended)
        {
            lock (_lock)
            {
                if (_watches.GetValueOrDefault((caller, id)) != watch) return;
                if (NowMs - watch.AskedAtMs > HistoryMs && _watches.Remove((caller, id))) return;
            }

            long began = Stopwatch.GetTimestamp();
            GroupDetails? group = null;
            try
            {
                using KafkaCluster cluster = api.Connect(caller, ApiCall.ReadTimeout, CancellationToken.None);
                group = await GroupDescription.OfAsync(cluster, id);
                pause = TimeSpan.FromTicks(Math.Max(MinPause.Ticks, PauseFactor * Stopwatch.GetElapsedTime(began).Ticks));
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

            lock (_lock) watch.AddSample(group);
        }
    }

    private sealed class Watched
    {
        /// <summary>When the user last asked.</summary>
        public long AskedAtMs { get; set; }

        public List<LagSample> Samples { get; } = [];

        /// <param name="group">Null if the group could not be described.</param>
        public void AddSample(GroupDetails? group)
        {
            long now = NowMs;
            IReadOnlyList<LagRow> rows = group?.Partitions ?? [];

            // The new sample is always added. To keep the list short, it replaces the last sample if the last two are close together.
            if (Samples is [.., { } before, { } last] && last.Time - before.Time < SampleGapMs) Samples.RemoveAt(Samples.Count - 1);
            Samples.Add(new LagSample(now, GroupsApi.Total(rows.Select(row => row.Lag)), GroupsApi.Total(rows.Select(row => row.End))));
            Samples.RemoveAll(sample => now - sample.Time > HistoryMs);
        }
    }
}
