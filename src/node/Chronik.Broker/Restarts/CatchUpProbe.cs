using Chronik.Model;

namespace Chronik.Broker.Restarts;

/// <summary>
/// Says whether this node has caught up since its start. Once it has, the answer stays: if busy nodes became unready later, clients would
/// find no node at all. Thread-safe.
/// </summary>
internal sealed class CatchUpProbe(SyncCheck check, TimeProvider time)
{
    /// <summary>
    /// How long the node waits for partitions without a leader. An election ends sooner, and a partition that has lost its majority
    /// must not keep its nodes from serving the others.
    /// </summary>
    public static readonly TimeSpan LeaderlessTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1); // Probes do not wait long.

    private readonly Lock _lock = new();
    private volatile string? _whyNot = "the replicas are being compared with their leaders";
    private Task _checking = Task.CompletedTask;
    private long? _onlyLeaderlessSince;

    /// <summary>Null if the node has caught up. Callers share one check, because anybody may ask without a login.</summary>
    public async Task<string?> WhyNotAsync()
    {
        if (_whyNot is null) return null;
        Task checking;
        lock (_lock)
        {
            if (_checking.IsCompleted) _checking = CheckAsync();
            checking = _checking;
        }

        Task first = await Task.WhenAny(checking, Task.Delay(AnswerTimeout, time));
        await first; // Throws if the check has failed.
        return _whyNot;
    }

    private async Task CheckAsync()
    {
        SyncDescribed found = await check.RunAsync();
        if (_whyNot is not null) _whyNot = Judge(found.Behind, found.Leaderless);
    }

    private string? Judge(IReadOnlyList<PartitionId> behind, IReadOnlyList<PartitionId> leaderless)
    {
        if (behind.Count > 0)
        {
            _onlyLeaderlessSince = null;
            return $"{behind.Count} replica(s) have not caught up";
        }

        _onlyLeaderlessSince ??= time.GetTimestamp();
        bool waits = leaderless.Count > 0 && time.GetElapsedTime(_onlyLeaderlessSince.Value) < LeaderlessTimeout;
        return waits ? $"{leaderless.Count} replica(s) have no leader" : null;
    }
}
