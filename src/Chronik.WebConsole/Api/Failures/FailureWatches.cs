using Chronik.Http;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Collects blocked deliveries and open letters, but only while somebody asks. Thread-safe.</summary>
internal sealed class FailureWatches(ConsoleApi api)
{
    private const int CallersMax = 100;
    private const int IdleMaxMs = 300_000;

    private static readonly TimeSpan Age = TimeSpan.FromSeconds(2);

    private readonly CachedValue<BlockedList> _blocked = new(() => BlockedList.CollectAsync(api.Node), Age);
    private readonly Dictionary<Client, Watch> _watches = [];

    /// <summary>For a report about failures.</summary>
    public Task<SeenFailures> CurrentAsync(HttpCaller caller) => WithinAsync(caller, TimeSpan.FromSeconds(3));

    /// <summary>For a list, which must not wait for a slow count. It then shows the previous one.</summary>
    public Task<SeenFailures> RecentAsync(HttpCaller caller) => WithinAsync(caller, TimeSpan.FromMilliseconds(250));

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
            foreach ((Client client, Watch old) in _watches)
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

        public CachedValue<int> Round { get; } = new(letters.RunRoundAsync, Age);

        public BlockedList Blocked { get; set; } = new([], IsIncomplete: true);

        public long AskedAtMs { get; set; }
    }
}
