namespace Chronik.Replication;

/// <summary>The settings of a share group that decide on deliveries. The defaults are Kafka's.</summary>
internal sealed record ShareTerms
{
    public static readonly ShareTerms Default = new();

    /// <summary>How long a member may keep records (share.record.lock.duration.ms).</summary>
    public int LockMs { get; init; } = 30_000;

    /// <summary>After this many deliveries a record is archived (share.delivery.count.limit).</summary>
    public int MaxDeliveries { get; init; } = 5;

    /// <summary>
    /// Records that are not finished, up to the last one that was delivered (share.partition.max.record.locks). The last batch may exceed
    /// it, by as many records at most.
    /// </summary>
    public int MaxInFlight { get; init; } = 2_000;

    /// <summary>True if a member may ask for more time (share.renew.acknowledge.enable).</summary>
    public bool MayRenew { get; init; } = true;

    /// <summary>True if records of open and aborted transactions are not delivered (share.isolation.level).</summary>
    public bool ReadsCommitted { get; init; }

    /// <summary>The pause after the first delivery (share.retry.backoff.ms).</summary>
    internal int BackoffMs { get; init; }

    /// <summary>The pause doubles with each delivery up to this (share.retry.backoff.max.ms), unless the first one is longer.</summary>
    internal int BackoffMaxMs { get; init; }

    /// <summary>True if a record waits for the earlier ones of its key (share.ordering).</summary>
    internal bool OrdersByKey { get; init; }

    internal bool HasDeadLetters { get; init; }

    internal long PauseAfter(int deliveries)
    {
        if (deliveries == 0) return 0;
        TimeSpan first = TimeSpan.FromMilliseconds(BackoffMs);
        TimeSpan longest = TimeSpan.FromMilliseconds(Math.Max(BackoffMs, BackoffMaxMs));
        return (long)ExponentialBackoff.After(deliveries, first, longest).TotalMilliseconds;
    }
}
