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
/// A record that compaction has removed here may have any key, and the next leader may still have it. So it blocks all later ones until its
/// end is committed, too.
/// </remarks>
internal sealed class KeyOrder(RecordLocks locks, ShareState committed, KeyWindow window)
{
    /// <summary>More than a fetch usually wants.</summary>
    private const int WantedRangesMax = 512;

    private static readonly KafkaOffset Endless = new(long.MaxValue);

    private readonly List<ShareRange> _removed = []; // In order. Compaction removed them before this leader knew their keys.
    private ShareState _committed = committed;
    private KafkaOffset _logStart = KafkaOffset.Zero;

    /// <summary>The keys of all unfinished records before it are known, unless the records are removed.</summary>
    public KafkaOffset KeysKnownTo { get; private set; } = committed.FirstOpenFrom(committed.Start);

    /// <summary>No record from here on is delivered.</summary>
    private KafkaOffset DueTo => _removed.Count > 0 ? _removed[0].First : KeysKnownTo;

    private bool HasRoom => window.HasRoom(recordsMax: 2 * locks.Terms.MaxInFlight);

    /// <summary>Frees the keys of the records that are finished or deleted now. False if nothing is new.</summary>
    public bool Update(ShareState committed, KafkaOffset logStart)
    {
        if (ReferenceEquals(committed, _committed) && logStart <= _logStart) return false;
        _committed = committed;
        _logStart = Max(_logStart, logStart);
        KafkaOffset start = Max(_logStart, committed.Start);
        window.Remove(start, committed.Ranges.AsSpan());
        _removed.RemoveAll(range => committed.NeverDeliversAgain(Max(start, range.First), range.Next));
        Pass(start);
        return true;
    }

    /// <summary>Finishes the removed records that no member holds.</summary>
    public void FinishRemoved()
    {
        if (_removed.Count > 0) locks.FinishUnheld(_removed);
    }

    public void End() => window.Clear();

    /// <summary>The first neighbouring records in a range whose turn it is. An empty result means that there are none.</summary>
    public (KafkaOffset First, KafkaOffset Next) FirstDue(KafkaOffset first, KafkaOffset next) =>
        first < DueTo ? window.FirstUnblocked(first, Min(next, DueTo)) : (next, next);

    /// <summary>Null if a read would bring no member a record, and the leader no key.</summary>
    /// <param name="limit">No member may get records from here on.</param>
    public WantedRecords? FindWanted(KafkaOffset limit)
    {
        List<(KafkaOffset First, KafkaOffset Next)> ranges = [];
        foreach (LockedRange part in locks.Parts)
            if (part.IsFree && ranges.Count < WantedRangesMax) AddDue(ranges, part.First, Min(part.Next, limit));
        bool mayLearn = KeysKnownTo < limit && (KeysKnownTo < locks.End || locks.HasRoom) && HasRoom && _removed.Count == 0;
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

        if (batch.IsHidden) Pass(next);
        else PassRemoved(next);
    }

    /// <param name="end">The end of the log.</param>
    public BlockingRecord? FindBlocking(KafkaOffset end) =>
        _removed is [var range, ..] && locks.FindHeld(range.First, range.Next) is { } held
            ? new BlockingRecord(held, locks.At(held).Deliveries, _committed.CountOpen(held + 1, end))
            : window.FindBlocking(offset => locks.At(offset).Deliveries);

    private static KafkaOffset Min(KafkaOffset one, KafkaOffset other) => one < other ? one : other;

    private static KafkaOffset Max(KafkaOffset one, KafkaOffset other) => one > other ? one : other;

    private bool TryLearn(RecordKey key)
    {
        PassRemoved(key.Offset);
        if (key.Offset < KeysKnownTo) return true;
        if (!HasRoom) return false;
        if (key.Hash != RecordKey.None) window.Add(key);
        Pass(key.Offset + 1);
        return true;
    }

    private void PassRemoved(KafkaOffset next)
    {
        if (next <= KeysKnownTo) return;
        if (!_committed.NeverDeliversAgain(KeysKnownTo, next)) _removed.Add(new ShareRange(KeysKnownTo, next, 0, IsFinished: true));
        Pass(next);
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
