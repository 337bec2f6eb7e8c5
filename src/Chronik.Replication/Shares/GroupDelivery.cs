using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// A share group on the partition's leader: its records, and the readers that want some. One reader at a time gets an offer, so that no two
/// read the same part of the log, and each has its turn.
/// </summary>
/// <param name="ledSinceMs">When this leader was elected. The locks of earlier leaders begin again then.</param>
internal sealed class GroupDelivery(string groupId, ShareState state, long ledSinceMs)
{
    private readonly List<IShareReader> _waiting = [];
    private IShareReader? _offered;
    private bool _isConfigured;
    private DroppedRecords _dropped = state.Dropped; // As last proposed.
    private KafkaOffset _nothingBelow = KafkaOffset.Unknown; // The last search found no free record before it.

    public string GroupId => groupId;

    /// <summary>The highest epoch of a coordinator that wanted the group here.</summary>
    public LeaderEpoch Epoch { get; set; } = state.Epoch;

    public RecordLocks Locks { get; } = new(state);

    /// <summary>True if a reader waits, and none has an offer.</summary>
    public bool IsAwaited => _offered is null && _waiting.Count > 0;

    public bool HasUnproposedDrops => Locks.Dropped != _dropped.Count;

    /// <summary>The leader learns the group's settings from the requests of its members.</summary>
    public void Configure(ShareTerms terms, long nowMs)
    {
        Locks.Terms = terms;
        if (_isConfigured) return;
        _isConfigured = true;
        Locks.PauseAgain(nowMs);
        Locks.EndInheritedLocksAt(ledSinceMs + terms.LockMs);
    }

    /// <summary>What has changed since the last call, as an entry of the log.</summary>
    public ShareChange TakeChange(KafkaOffset logStart, TimeProvider time)
    {
        ShareChange change = new(ShareChangeKind.Update, groupId) { Start = logStart, Ranges = Locks.TakeChanges() };
        if (!HasUnproposedDrops) return change;
        _dropped = new DroppedRecords(Locks.Dropped, time.GetUtcNow().ToUnixTimeMilliseconds());
        return change with { Dropped = _dropped };
    }

    public ShareCounts Count(long nowMs)
    {
        // Inherited locks end only after a member has come. Without one, their records stop counting as running after one lock time.
        bool isDeserted = !_isConfigured && nowMs > ledSinceMs + Locks.Terms.LockMs;
        long running = isDeserted ? 0 : Locks.Count(part => part.Holder is not null);
        long dead = Locks.Count(part => part.Death != ShareDeath.None);
        long delivered = Locks.Count(part => part.Deliveries > 0);
        return new ShareCounts(running, Retrying: delivered - running - dead, dead, _dropped);
    }

    public bool IsWaiting(IShareReader reader) => _waiting.Contains(reader);

    public void Add(IShareReader reader) => _waiting.Add(reader);

    /// <summary>Records may be free again.</summary>
    public void SearchAgain() => _nothingBelow = KafkaOffset.Unknown;

    public void Remove(IShareReader reader)
    {
        if (_waiting.Remove(reader)) return;
        if (ReferenceEquals(_offered, reader)) _offered = null;
    }

    /// <summary>Offers free records to the reader that has waited longest.</summary>
    /// <param name="limit">Records from here on are not delivered yet.</param>
    public void Offer(KafkaOffset limit)
    {
        if (!IsAwaited || limit == _nothingBelow) return;
        if (Locks.FindFree(limit) is not { } from)
        {
            _nothingBelow = limit;
            return;
        }

        _offered = _waiting[0];
        _waiting.RemoveAt(0);
        _offered.Offer(KafkaError.None, from);
    }

    public void Refuse(KafkaError error)
    {
        foreach (IShareReader reader in _waiting) reader.Offer(error, null);
        _waiting.Clear();
        _offered = null;
    }
}
