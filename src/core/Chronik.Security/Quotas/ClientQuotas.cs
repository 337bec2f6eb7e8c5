using System.Collections.Concurrent;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// Measures what clients use of this node, and computes their throttle times. A response is sent at once with the throttle time, and the
/// node then stops reading from the connection for that time (KIP-219). Thread-safe.
/// </summary>
internal sealed class ClientQuotas
{
    private const long SweepMs = 60_000;
    private const int MutationBurstSeconds = 11;

    /// <summary>A pause for too much processing time is at most this long, so that a client does not time out.</summary>
    private const long RequestDelayMaxMs = 1000;

    private readonly ConcurrentDictionary<(string Key, QuotaEntity Clients), ClientMeter> _meters = new();
    private readonly ConcurrentDictionary<QuotaEntity, TokenBucket> _mutations = new();
    private long _sweptMs;

    /// <summary>How many clients are measured.</summary>
    public int Count => _meters.Count + _mutations.Count;

    /// <summary>Counts bytes or processing time, and says how long the client has to pause; 0 without a quota.</summary>
    /// <param name="image">The quotas.</param>
    /// <param name="key"><see cref="QuotaKeys.ProducerByteRate"/> or <see cref="QuotaKeys.RequestPercentage"/>. For the latter the amount
    /// is in percent of a second: 10 ms are 1.</param>
    /// <param name="user">The name of the client's principal.</param>
    /// <param name="clientId">The client id of the request.</param>
    /// <param name="amount">The amount.</param>
    /// <param name="nowMs">The present time.</param>
    public long Record(SecurityImage image, string key, string user, string clientId, double amount, long nowMs)
    {
        if (QuotaRules.Find(image, key, user, clientId) is not { } quota) return 0;
        ClientMeter meter = MeterOf(key, quota.SharedBy, nowMs);
        lock (meter)
        {
            meter.Used.Record(amount, nowMs);
            long delay;
            if (key == QuotaKeys.RequestPercentage)
            {
                delay = Math.Min(meter.Used.DelayMs(quota.Limit, nowMs), RequestDelayMaxMs);
            }
            else
            {
                meter.Bytes.Take(amount, quota.Limit, nowMs);
                delay = meter.Bytes.DelayMs(quota.Limit, nowMs);
            }

            if (delay > 0) meter.RecordPause(delay, nowMs);
            return delay;
        }
    }

    /// <summary>
    /// Counts the bytes of a fetch, and says how long the client has to pause. Records that exceed the quota are neither sent nor counted.
    /// A client whose token bucket is full gets them anyway, because one batch may be larger than the whole bucket.
    /// </summary>
    public (long DelayMs, bool IsSent) RecordFetch(SecurityImage image, string user, string clientId, long bytes, long nowMs)
    {
        if (QuotaRules.Find(image, QuotaKeys.ConsumerByteRate, user, clientId) is not { } quota) return (0, true);
        ClientMeter meter = MeterOf(QuotaKeys.ConsumerByteRate, quota.SharedBy, nowMs);
        lock (meter)
        {
            long delay = meter.Bytes.DelayMs(quota.Limit, nowMs, bytes);
            bool isSent = delay == 0;
            if (isSent)
            {
                meter.Used.Record(bytes, nowMs);
                meter.Bytes.Take(bytes, quota.Limit, nowMs);
                delay = meter.Bytes.DelayMs(quota.Limit, nowMs);
            }

            if (delay > 0) meter.RecordPause(delay, nowMs);
            return (delay, isSent);
        }
    }

    /// <summary>
    /// Counts partitions that a client wants to create or delete, and returns the throttle time. A request is strict if its version knows
    /// THROTTLING_QUOTA_EXCEEDED: with a time above 0, it is not counted and must be refused. Other requests are carried out, and the
    /// client pauses afterwards.
    /// </summary>
    public long RecordMutations(SecurityImage image, string user, string clientId, int partitions, bool isStrict, long nowMs)
    {
        if (QuotaRules.Find(image, QuotaKeys.ControllerMutationRate, user, clientId) is not { } quota) return 0;
        Sweep(nowMs);
        TokenBucket bucket = _mutations.GetOrAdd(quota.SharedBy, _ => new TokenBucket(MutationBurstSeconds));
        lock (bucket)
        {
            long delay = isStrict ? bucket.DelayMs(quota.Limit, nowMs) : 0;
            if (delay > 0) return delay;
            bucket.Take(partitions, quota.Limit, nowMs);
            return isStrict ? 0 : bucket.DelayMs(quota.Limit, nowMs);
        }
    }

    /// <summary>Counts a new connection, and says how long it has to wait before it is closed; 0 when it may stay.</summary>
    /// <param name="image">The quotas.</param>
    /// <param name="address">The client's address, as <see cref="Client.HostOf"/> writes it.</param>
    /// <param name="nowMs">The present time.</param>
    public long RecordConnection(SecurityImage image, string address, long nowMs)
    {
        if (QuotaRules.FindForAddress(image, address) is not { } limit) return 0;
        ClientMeter meter = MeterOf(QuotaKeys.ConnectionCreationRate, new(User: null, Address: address), nowMs);
        lock (meter)
        {
            meter.Used.Record(1, nowMs);
            long delay = meter.Used.DelayMs(limit, nowMs);
            if (delay > 0) meter.Used.Record(-1, nowMs); // A connection that is closed does not count.
            return delay;
        }
    }

    /// <summary>The clients that use most of a quota: at most <paramref name="most"/>, the busiest first.</summary>
    public IReadOnlyList<ClientUsage> Busiest(string key, int most, long nowMs)
    {
        List<ClientUsage> all = [];
        foreach (((string Key, QuotaEntity Clients) measured, ClientMeter meter) in _meters)
        {
            if (measured.Key != key) continue;
            lock (meter) all.Add(new ClientUsage(measured.Clients, meter.Used.Rate(nowMs), meter.AveragePauseMs(nowMs)));
        }

        return [.. all.OrderByDescending(usage => usage.Rate).ThenBy(usage => usage.Clients).Take(most)];
    }

    private ClientMeter MeterOf(string key, QuotaEntity clients, long nowMs)
    {
        Sweep(nowMs);
        return _meters.GetOrAdd((key, clients), _ => new ClientMeter());
    }

    /// <summary>
    /// Forgets idle clients. Clients choose their own ids and addresses, so the meters would otherwise grow without limit.
    /// </summary>
    private void Sweep(long nowMs)
    {
        long swept = Interlocked.Read(ref _sweptMs);
        if (nowMs - swept < SweepMs || Interlocked.CompareExchange(ref _sweptMs, nowMs, swept) != swept) return;
        foreach (((string Key, QuotaEntity Clients) key, ClientMeter meter) in _meters)
            lock (meter)
                if (meter.Used.IsIdle(nowMs) && meter.Bytes.IsIdle(nowMs)) _meters.TryRemove(new(key, meter));
        foreach ((QuotaEntity clients, TokenBucket bucket) in _mutations)
            lock (bucket)
                if (bucket.IsIdle(nowMs)) _mutations.TryRemove(new(clients, bucket));
    }

    private sealed class ClientMeter
    {
        /// <summary>As long as Kafka measures a rate.</summary>
        private const int BurstSeconds = 10;

        private readonly RateMeter _pauseMs = new();
        private readonly RateMeter _pauses = new();

        public RateMeter Used { get; } = new();

        /// <summary>
        /// Limits bytes exactly. Kafka computes the pause from the recent rate instead, which lets several connections with large requests
        /// exceed the quota.
        /// </summary>
        public TokenBucket Bytes { get; } = new(BurstSeconds);

        public void RecordPause(long ms, long nowMs)
        {
            _pauseMs.Record(ms, nowMs);
            _pauses.Record(1, nowMs);
        }

        public double AveragePauseMs(long nowMs)
        {
            double pausesPerSecond = _pauses.Rate(nowMs);
            return pausesPerSecond > 0 ? _pauseMs.Rate(nowMs) / pausesPerSecond : 0;
        }
    }
}

/// <summary>What clients use of a quota.</summary>
/// <param name="Clients">The clients that share the quota.</param>
/// <param name="Rate">What they use per second.</param>
/// <param name="PauseMs">How long they had to pause lately, on average of the answers that named a pause.</param>
internal readonly record struct ClientUsage(QuotaEntity Clients, double Rate, double PauseMs);
