using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// A share group on the partition's leader: its records, and the readers that want some. One reader at a time gets an offer, so that no two
/// read the same part of the log, and each has its turn.
/// </summary>
/// <param name="group">The Raft group.</param>
/// <param name="ledSinceMs">When this leader was elected. The locks of earlier leaders begin again then.</param>
internal sealed class GroupDelivery(GroupContext group, StateMachine machine, string groupId, ShareState state, long ledSinceMs)
{
    private readonly List<IShareReader> _waiting = [];
    private IShareReader? _offered;
    private bool _isConfigured;
    private KeyOrder? _order; // Null for a group without order.
    private DroppedRecords _dropped = state.Dropped; // As last proposed.
    private KafkaOffset _nothingBelow = KafkaOffset.Unknown; // The last search found no free record before it.

    public string GroupId => groupId;

    /// <summary>The highest epoch of a coordinator that wanted the group here.</summary>
    public LeaderEpoch Epoch { get; set; } = state.Epoch;

    public RecordLocks Locks { get; } = new(state);

    /// <summary>True if a reader waits, and none has an offer.</summary>
    public bool IsAwaited => _offered is null && _waiting.Count > 0;

    public bool HasUnproposedDrops => Locks.Dropped != _dropped.Count;

    /// <summary>Set until the group's start or reset is committed. So long, the log may have the state from before the reset.</summary>
    public ShareState? UncommittedStart { get; set; }

    /// <summary>
    /// From where the group keeps the state of records. With order, it keeps a deleted record while a member holds it, and delivers
    /// nothing so long: a later record of its key must not run beside it.
    /// </summary>
    public KafkaOffset KeptFrom
    {
        get
        {
            KafkaOffset logStart = machine.LogStartOffset;
            return logStart > Locks.Start && MayHaveOrder ? Locks.FindHeld(Locks.Start, logStart) ?? logStart : logStart;
        }
    }

    private ShareState Committed => UncommittedStart ?? machine.Shares.Groups[groupId];

    /// <summary>Inherited locks end only after a member has come. Without one, they stop counting after one lock time.</summary>
    private bool IsDeserted => !_isConfigured && group.NowMs > ledSinceMs + Locks.Terms.LockMs;

    private bool MayHaveOrder => _isConfigured ? _order is not null : !IsDeserted;

    /// <summary>The leader learns the group's settings from the requests of its members.</summary>
    public void Configure(ShareTerms terms, long nowMs)
    {
        Locks.Terms = terms;
        if (!terms.OrdersByKey) EndOrder();
        else _order ??= NewOrder();
        if (_isConfigured) return;
        _isConfigured = true;
        Locks.PauseAgain(nowMs);
        Locks.EndInheritedLocksAt(ledSinceMs + terms.LockMs);
    }

    /// <summary>Frees the keys that a commit or a deletion has freed. False if there was neither.</summary>
    public bool UpdateOrder() =>
        _order is not null && _order.Update(group.Has(ReplicaFault.FreeKeysBeforeCommit) ? StateInMemory() : Committed, KeptFrom);

    public void FinishRemoved() => _order?.FinishRemoved();

    public IReadOnlyList<ShareRange> Acquire(AcquireShares request, long nowMs)
    {
        IReadOnlyList<FoundBatch> found =
            group.Has(ReplicaFault.IgnoreRemovedKeys) ? [.. request.Found.Select(batch => batch with { IsHidden = true })] : request.Found;
        PendingResponse? response = group.Has(ReplicaFault.CountUnsent) ? null : request.Response;
        return Locks.Acquire(request.Member, found, request.Most, request.IsExact, nowMs, _order, response);
    }

    /// <summary>With order, the records pause: their handlers may still run, and a member that lives can claim them again.</summary>
    public void Release(ShareMember member, long nowMs) => Locks.Release(member, pauseFromMs: _order is null ? null : nowMs);

    /// <summary>What has changed since the last call, as an entry of the log.</summary>
    public ShareChange TakeChange()
    {
        ShareChange change = new(ShareChangeKind.Update, groupId) { Start = KeptFrom, Ranges = Locks.TakeChanges() };
        if (!HasUnproposedDrops) return change;
        _dropped = new DroppedRecords(Locks.Dropped, group.Node.Time.GetUtcNow().ToUnixTimeMilliseconds());
        return change with { Dropped = _dropped };
    }

    public ShareCounts Count()
    {
        long running = IsDeserted ? 0 : Locks.Count(part => part.Holder is not null);
        long dead = Locks.Count(part => part.Death != ShareDeath.None);
        long delivered = Locks.Count(part => part.Deliveries > 0);
        BlockingRecord? blocking = _order?.FindBlocking(machine.Log.NextOffset);
        return new ShareCounts(running, Retrying: delivered - running - dead, dead, _dropped) { Blocking = blocking };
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
        if (_order is null && Locks.FindFree(limit) is { } from) NextReader().Offer(KafkaError.None, from);
        else if (_order?.FindWanted(limit) is { } wanted) NextReader().Offer(wanted);
        else _nothingBelow = limit;
    }

    /// <summary>The last call.</summary>
    public void Refuse(KafkaError error)
    {
        foreach (IShareReader reader in _waiting) reader.Offer(error, null);
        _waiting.Clear();
        _offered = null;
        EndOrder();
    }

    private IShareReader NextReader()
    {
        _offered = _waiting[0];
        _waiting.RemoveAt(0);
        return _offered;
    }

    private KeyOrder NewOrder()
    {
        ShareState known = group.Has(ReplicaFault.ForgetKeys) ? Committed with { Start = Locks.End } : Committed;
        return new KeyOrder(Locks, known, new KeyWindow(group.Node.ShareMemory, group.Name.Topic));
    }

    private void EndOrder()
    {
        _order?.End();
        _order = null;
    }

    private ShareState StateInMemory() =>
        Committed with { Start = Locks.Start, Ranges = [.. Locks.Parts.ToArray().Select(part => part.ToWritten())] };
}
