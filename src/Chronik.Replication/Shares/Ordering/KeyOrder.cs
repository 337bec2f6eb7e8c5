using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What the reader of a group with order should read. It may skip the records between the ranges.</summary>
/// <param name="Ranges">In order, at least one. Records that a member may get, and then those whose keys the leader needs.</param>
/// <param name="KeysFrom">The leader needs the keys from here on.</param>
/// <param name="Start">No member will get a record before it.</param>
internal sealed record WantedRecords(IReadOnlyList<(KafkaOffset First, KafkaOffset Next)> Ranges, KafkaOffset KeysFrom, KafkaOffset Start);

/// <summary>
/// Keeps each key's order in one share group: a record is delivered only when all earlier records of its key are finished, and that is
/// committed. Nothing of this is stored. A leader learns the keys from its readers, beginning at the committed start.
/// </summary>
/// <remarks>
/// Only the committed state frees a key. If the leader's own state did, the next leader could deliver a record again after its successor.
/// </remarks>
internal sealed class KeyOrder(RecordLocks locks, ShareState committed, KeyWindow window)
{
    /// <summary>More than a fetch usually wants.</summary>
    private const int WantedRangesMax = 512;

    private static readonly KafkaOffset Endless = new(long.MaxValue);

    private ShareState _committed = committed;
    private KafkaOffset _logStart = KafkaOffset.Zero;
    private KafkaOffset _heldWithoutKey = KafkaOffset.Unknown; // A record that compaction removed before this leader knew its key.

    /// <summary>The keys of all unfinished records before it are known. No record from here on is delivered.</summary>
    public KafkaOffset KeysKnownTo { get; private set; } = committed.FirstOpenFrom(committed.Start);

    private bool AwaitsLock => _heldWithoutKey == KeysKnownTo && locks.At(KeysKnownTo).Holder is not null;

    private bool HasRoom => window.HasRoom(recordsMax: 2 * locks.Terms.MaxInFlight);

    /// <summary>Frees the keys of the records that are finished or deleted now. False if nothing is new.</summary>
    public bool Update(ShareState committed, KafkaOffset logStart)
    {
        if (ReferenceEquals(committed, _committed) && logStart <= _logStart) return false;
        _committed = committed;
        _logStart = Max(_logStart, logStart);
        KafkaOffset start = Max(_logStart, committed.Start);
        window.Remove(start, committed.Ranges.AsSpan());
        Pass(start);
        return true;
    }

    public void End() => window.Clear();

    /// <summary>The first neighbouring records in a range whose turn it is. An empty result means that there are none.</summary>
    public (KafkaOffset First, KafkaOffset Next) FirstDue(KafkaOffset first, KafkaOffset next) =>
        first < KeysKnownTo ? window.FirstUnblocked(first, Min(next, KeysKnownTo)) : (next, next);

    /// <summary>Null if a read would bring no member a record, and the leader no key.</summary>
    /// <param name="limit">No member may get records from here on.</param>
    public WantedRecords? FindWanted(KafkaOffset limit)
    {
        List<(KafkaOffset First, KafkaOffset Next)> ranges = [];
        foreach (LockedRange part in locks.Parts)
            if (part.IsFree && ranges.Count < WantedRangesMax) AddDue(ranges, part.First, Min(part.Next, limit));
        bool mayLearn = KeysKnownTo < limit && (KeysKnownTo < locks.End || locks.HasRoom) && HasRoom && !AwaitsLock;
        if (mayLearn) AddUnknown(ranges);
        return ranges.Count > 0 ? new WantedRecords(ranges, KeysKnownTo, locks.Start) : null;
    }

    /// <summary>Takes the keys of a batch, if they are the next ones.</summary>
    public void Learn(in FoundBatch batch)
    {
        if (KeysKnownTo < batch.First || KeysKnownTo >= batch.Next) return;
        KafkaOffset next = Min(batch.Next, locks.End);
        if (batch.HasRecords)
        {
            if (batch.Keys is not { } keys || !keys.Contains(KeysKnownTo)) return;
            next = Min(next, keys.Next);
            foreach (RecordKey key in keys.Records)
            {
                if (key.Offset >= next) break;
                if (!TryLearn(key)) return;
            }
        }

        TryPassRemoved(next);
    }

    /// <param name="end">The end of the log.</param>
    public BlockingRecord? FindBlocking(KafkaOffset end) => AwaitsLock
        ? new BlockingRecord(KeysKnownTo, locks.At(KeysKnownTo).Deliveries, _committed.CountOpen(KeysKnownTo + 1, end))
        : window.FindBlocking(offset => locks.At(offset).Deliveries);

    private static KafkaOffset Min(KafkaOffset one, KafkaOffset other) => one < other ? one : other;

    private static KafkaOffset Max(KafkaOffset one, KafkaOffset other) => one > other ? one : other;

    private bool TryLearn(RecordKey key)
    {
        if (!TryPassRemoved(key.Offset)) return false;
        if (key.Offset < KeysKnownTo) return true;
        if (!HasRoom) return false;
        if (key.Hash != RecordKey.None) window.Add(key);
        Pass(key.Offset + 1);
        return true;
    }

    /// <summary>Passes offsets without records. False if a member still holds one: it may have any key, so all later ones wait.</summary>
    private bool TryPassRemoved(KafkaOffset next)
    {
        if (next <= KeysKnownTo) return true;
        KafkaOffset? held = locks.FindHeld(KeysKnownTo, next);
        if (held is not null) _heldWithoutKey = held.Value;
        Pass(held ?? next);
        return held is null;
    }

    /// <summary>Also passes the finished records that follow, of which there may be any number.</summary>
    private void Pass(KafkaOffset next) => KeysKnownTo = _committed.FirstOpenFrom(Max(KeysKnownTo, next));

    private void AddDue(List<(KafkaOffset, KafkaOffset)> ranges, KafkaOffset first, KafkaOffset next)
    {
        while (first < next && FirstDue(first, next) is var due && due.First < due.Next)
        {
            ranges.Add(due);
            first = due.Next;
        }
    }

    private void AddUnknown(List<(KafkaOffset, KafkaOffset)> ranges)
    {
        KafkaOffset first = KeysKnownTo;
        foreach (ShareRange range in _committed.Ranges)
        {
            if (ranges.Count >= WantedRangesMax) return;
            if (!range.IsFinished || range.Next <= first) continue;
            ranges.Add((first, range.First));
            first = range.Next;
        }

        ranges.Add((first, Endless));
    }
}
