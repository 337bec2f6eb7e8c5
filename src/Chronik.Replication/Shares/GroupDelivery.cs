using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// A share group on the partition's leader: its records, and the readers that want some. One reader at a time gets an offer, so that no two
/// read the same part of the log, and each has its turn.
/// </summary>
internal sealed class GroupDelivery(string groupId, ShareState state)
{
    private readonly List<IShareReader> _waiting = [];
    private IShareReader? _offered;
    private bool _isConfigured;
    private KafkaOffset _nothingBelow = KafkaOffset.Unknown; // The last search found no free record before it.

    public string GroupId => groupId;

    /// <summary>The highest epoch of a coordinator that wanted the group here.</summary>
    public LeaderEpoch Epoch { get; set; } = state.Epoch;

    public RecordLocks Locks { get; } = new(state);

    /// <summary>True if a reader waits, and none has an offer.</summary>
    public bool IsAwaited => _offered is null && _waiting.Count > 0;

    /// <summary>The leader learns the group's settings from its readers.</summary>
    public void Configure(ShareTerms terms, long nowMs)
    {
        Locks.Terms = terms;
        if (!_isConfigured) Locks.PauseAgain(nowMs);
        _isConfigured = true;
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
