using System.Diagnostics;
using Chronik.Clients;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>
/// Follows the lag of the groups that users have looked at in the last 15 minutes. Other groups cost nothing. Each user has a
/// watch, because ACLs decide which topics count. Thread-safe.
/// </summary>
/// <param name="ended">Completes when the node has stopped.</param>
internal sealed class LagWatches(ConsoleApi api, Task ended)
{
    private const int WatchesMax = 32;
    private const int PauseFactor = 20; // A large group is asked less often.
    private const long SpanMs = 15 * 60_000;
    private const long SampleGapMs = 1_500;

    private static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<(Client, string Group), Watched> _watches = [];

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Notes a description that a user has asked for, and keeps asking for it. Returns the samples, the oldest first.</summary>
    public IReadOnlyList<LagSample> Watch(Client caller, GroupDetails group)
    {
        lock (_lock)
        {
            if (!_watches.TryGetValue((caller, group.Group), out Watched? watch))
            {
                if (_watches.Count == WatchesMax) _watches.Remove(_watches.MinBy(one => one.Value.SeenMs).Key);
                watch = new Watched();
                _watches[(caller, group.Group)] = watch;
                _ = FollowAsync(caller, group.Group, watch);
            }

            watch.SeenMs = NowMs;
            watch.AddSample(group);
            return [.. watch.Samples];
        }
    }

    private async Task FollowAsync(Client caller, string id, Watched watch)
    {
        TimeSpan pause = Step;
        while (await Task.WhenAny(Task.Delay(pause), ended) != ended)
        {
            lock (_lock)
            {
                if (_watches.GetValueOrDefault((caller, id)) != watch) return;
                if (NowMs - watch.SeenMs > SpanMs && _watches.Remove((caller, id))) return;
            }

            long began = Stopwatch.GetTimestamp();
            GroupDetails? group = null;
            try
            {
                using KafkaCluster cluster = api.Connect(caller, ApiCall.ReadTimeout, CancellationToken.None);
                group = await GroupDescription.OfAsync(cluster, id);
                pause = TimeSpan.FromTicks(Math.Max(Step.Ticks, PauseFactor * Stopwatch.GetElapsedTime(began).Ticks));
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
        public long SeenMs { get; set; }

        public List<LagSample> Samples { get; } = [];

        /// <param name="group">Null if the group could not be described.</param>
        public void AddSample(GroupDetails? group)
        {
            long now = NowMs;
            IReadOnlyList<LagRow> rows = group?.Partitions ?? [];

            // The newest sample is always the present one. It replaces one that came soon after the one before.
            if (Samples is [.., { } before, { } last] && last.Time - before.Time < SampleGapMs) Samples.RemoveAt(Samples.Count - 1);
            Samples.Add(new LagSample(now, GroupsApi.Total(rows.Select(row => row.Lag)), GroupsApi.Total(rows.Select(row => row.End))));
            Samples.RemoveAll(sample => now - sample.Time > SpanMs);
        }
    }
}
