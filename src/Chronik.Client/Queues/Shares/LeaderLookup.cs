using System.Diagnostics;

namespace Chronik.Client;

/// <summary>
/// Finds the leaders for a member of a share group. A lock must reach its next leader before it runs out. So this has a connection of its
/// own, and soon asks another broker if one is silent. Calls must not overlap.
/// </summary>
internal sealed class LeaderLookup : IDisposable
{
    private readonly HastyDialer _dialer;
    private readonly KafkaCluster _cluster;
    private readonly TopicLeaders _leaders;

    public LeaderLookup(IDialer dialer, string topic, TimeSpan timeout, CancellationToken stop)
    {
        _dialer = new(dialer);
        _cluster = new(_dialer, timeout, stop) { RetriesFromStart = true };
        _leaders = new(_cluster, topic, timeout);
    }

    public Guid TopicId => _leaders.TopicId;

    /// <inheritdoc cref="TopicLeaders.GroupByLeaderAsync"/>
    public async Task<ILookup<int, int>> GroupByLeaderAsync(IReadOnlyCollection<int> partitions)
    {
        if (_dialer.WasPatient) _cluster.ChangeBroker(); // A connection keeps the timeout with which it was opened.
        _dialer.BeginLookup();
        ILookup<int, int> byLeader = await _leaders.GroupByLeaderAsync(partitions);
        foreach (int partition in byLeader.SelectMany(led => led)) _leaders.OnSuccess(partition); // It no longer counts as failing.
        return byLeader;
    }

    /// <inheritdoc cref="KafkaCluster.AddressOf"/>
    public string AddressOf(int leader) => _cluster.AddressOf(leader);

    /// <inheritdoc cref="TopicLeaders.Invalidate()"/>
    public void Invalidate() => _leaders.Invalidate();

    /// <inheritdoc cref="TopicLeaders.Invalidate(int)"/>
    public void Invalidate(int silentLeader) => _leaders.Invalidate(silentLeader);

    public void Dispose() => _cluster.Dispose();

    /// <summary>Waits for a broker only as long as the lookup has already taken. So slow brokers get more time with each attempt.</summary>
    private sealed class HastyDialer(IDialer inner) : DelegatingDialer(inner)
    {
        private static readonly TimeSpan PatienceMin = TimeSpan.FromSeconds(2);

        private long _lookupBegan;

        /// <summary>True if the last connection got much more time than the first.</summary>
        public bool WasPatient { get; private set; }

        public void BeginLookup()
        {
            _lookupBegan = Stopwatch.GetTimestamp();
            WasPatient = false;
        }

        public override async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
        {
            TimeSpan patience = TimeSpan.FromSeconds((int)Stopwatch.GetElapsedTime(_lookupBegan).TotalSeconds);
            WasPatient = patience > PatienceMin;
            if (patience < PatienceMin) patience = PatienceMin;
            if (patience >= timeout) return await Inner.OpenAsync(address, timeout, stop);

            // The dialer has its own, longer time limit for TLS and the login.
            Task<ClientConnection> opening = Inner.OpenAsync(address, patience, stop);
            await ((Task)opening).WaitAsync(patience, CancellationToken.None).Quietly();
            if (opening.IsCompleted) return await opening;
            _ = CloseAsync(opening);
            throw new ConnectionLostException(null, $"{address}: no connection within {Words.Duration(patience)}");
        }

        private static async Task CloseAsync(Task<ClientConnection> opening)
        {
            await opening.Quietly();
            if (opening.IsCompletedSuccessfully) (await opening).Dispose();
        }
    }
}
