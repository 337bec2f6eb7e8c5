using Chronik.Admin;
using Chronik.Http;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Collects blocked deliveries and open letters, but only while somebody asks. Thread-safe.</summary>
/// <remarks>
/// An open letter is a dead letter that was neither sent back nor dismissed. ACLs decide which letters a caller may count, so each caller
/// has a watch: its own counter, and the last list of blocked deliveries that it got.
/// </remarks>
internal sealed class FailureWatches(ConsoleApi api)
{
    private const int CallersMax = 100;
    private const int IdleMaxMs = 300_000;

    private static readonly TimeSpan CacheAge = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(3);
    private static readonly ListQuery NoRows = new(Filter: "", Order: "name", Offset: 0, Limit: 0);

    private readonly CachedValue<BlockedList> _blocked = new(() => BlockedList.CollectAsync(api.Node), CacheAge);
    private readonly CachedValue<string[]> _abandonedCopies = new(() => ImportProblems.CollectAsync(api.Node), CacheAge);
    private readonly Dictionary<Security.Client, Watch> _watches = [];

    /// <summary>The list of problems. Waits up to 3 s for fresh figures.</summary>
    public async Task<FailureReport> ReportAsync(HttpCaller caller)
    {
        Task<SeenFailures> seen = WithinAsync(caller, ReportTimeout);
        Task<(DropWarning[] Rows, bool IsIncomplete)> drops = InTimeAsync(api.View.Groups.DropsAsync(caller.Sees), ([], true));
        Task<GroupPage?> groups = InTimeAsync<GroupPage?>(api.View.Groups.PageAsync(NoRows, topic: null, caller.Sees)!, late: null);
        Task<IReadOnlyList<Problem>?> ofCluster = InTimeAsync(ProblemsOfClusterAsync(caller), late: null);
        Task<string[]?> copies = InTimeAsync<string[]?>(_abandonedCopies.GetAsync()!, late: null);
        bool isIncomplete = (await drops).IsIncomplete || await groups is null || await ofCluster is null || await copies is null;
        IEnumerable<Problem> ofImports = ImportProblems.Of(await copies ?? [], caller.SeesTopic);
        GroupAttention? attention = (await groups)?.Attention;
        FailureReport report = (await seen).Report((await drops).Rows, isIncomplete);
        return report.With([.. await ofCluster ?? [], .. ofImports, .. GroupProblems.Of(attention)]) with
        {
            More = report.More + (attention is null ? 0 : attention.Total - attention.Worst.Count),
        };
    }

    /// <summary>Waits only briefly, and then returns the previous figures. For pages that must not wait for a slow count.</summary>
    public Task<SeenFailures> RecentAsync(HttpCaller caller) => WithinAsync(caller, TimeSpan.FromMilliseconds(250));

    private static async Task<T> InTimeAsync<T>(Task<T> task, T late)
    {
        try
        {
            return await task.WaitAsync(ReportTimeout);
        }
        catch (TimeoutException)
        {
            return late;
        }
    }

    private async Task<IReadOnlyList<Problem>?> ProblemsOfClusterAsync(HttpCaller caller)
    {
        if (!caller.Sees(AclResourceType.Cluster, AclRule.ClusterName)) return [];
        ClusterReport cluster = await api.View.ClusterAsync();
        HiddenTopics hidden = HiddenTopics.From(caller, api.Node.Metadata);
        return [.. cluster.Problems.Select(problem => hidden.Mask(problem))];
    }

    private async Task<SeenFailures> WithinAsync(HttpCaller caller, TimeSpan timeout)
    {
        Watch watch = WatchOf(caller);
        Task<BlockedList> blocked = _blocked.GetAsync();
        bool isLate = false;
        try
        {
            await Task.WhenAll(blocked, watch.Round.GetAsync()).WaitAsync(timeout);
        }
        catch (TimeoutException)
        {
            isLate = true;
        }

        if (blocked.IsCompletedSuccessfully) watch.Blocked = await blocked;
        return new SeenFailures(caller, api.Node.Metadata, watch.Blocked, watch.Letters, isLate);
    }

    private Watch WatchOf(HttpCaller caller)
    {
        long nowMs = Environment.TickCount64;
        lock (_watches)
        {
            foreach ((Security.Client client, Watch old) in _watches)
                if (nowMs - old.AskedAtMs > IdleMaxMs) _watches.Remove(client);
            if (!_watches.TryGetValue(caller.Client, out Watch? watch))
            {
                watch = new Watch(new LetterCounter(api, caller));
                _watches[caller.Client] = watch;
            }

            watch.AskedAtMs = nowMs;
            if (_watches.Count > CallersMax) _watches.Remove(_watches.MinBy(one => one.Value.AskedAtMs).Key);
            return watch;
        }
    }

    private sealed class Watch(LetterCounter letters)
    {
        public LetterCounter Letters { get; } = letters;

        /// <summary>
        /// Getting this value runs a round of counting, which updates <see cref="Letters"/>. The number itself is not used.
        /// </summary>
        public CachedValue<int> Round { get; } = new(letters.RunRoundAsync, CacheAge);

        public BlockedList Blocked { get; set; } = new([], IsIncomplete: true);

        public long AskedAtMs { get; set; }
    }
}
