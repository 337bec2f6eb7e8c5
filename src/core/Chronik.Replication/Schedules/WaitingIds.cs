using System.Runtime.InteropServices;

namespace Chronik.Replication;

/// <summary>A waiting record that has an id.</summary>
/// <param name="Key">The hash of its key; 0 for none.</param>
/// <param name="Replaces">True if it is certain that this record replaces older ones with its id.</param>
internal readonly record struct NamedRecord(long Offset, long DueMs, long AppendedMs, uint Key, bool Replaces);

/// <param name="Id">The index of the id in the question.</param>
internal readonly record struct FoundId(int Id, int Partition, NamedRecord Record);

/// <param name="Problem">Why the leader does not know which records wait; null if it does.</param>
internal sealed record FoundIds(IReadOnlyList<FoundId> Records, string? Problem = null)
{
    public static readonly FoundIds NoLeader = new([], "no leader answers");

    /// <summary>The latest time on the clocks of the leaders that were asked.</summary>
    public long ClockMs { get; init; }
}

/// <summary>Finds waiting records by their id. Several have the same id only if they have inherited it, or are repeated.</summary>
internal sealed class WaitingIds
{
    /// <summary>For one record, with the unused places of the collections, on average.</summary>
    public const int RecordBytes = 88;

    /// <summary>Clients know the key of the ids' hash, so they must not be able to choose a bucket.</summary>
    public static readonly EqualityComparer<KeyId> Comparer = EqualityComparer<KeyId>.Create(
        (left, right) => left == right, id => HashCode.Combine(id.Low, id.High));

    private const int SharedIdBytes = 300;

    private readonly Dictionary<KeyId, NamedRecord> _first = new(Comparer);
    private readonly Dictionary<KeyId, Dictionary<long, NamedRecord>> _further = new(Comparer);
    private long _count;

    public long Bytes => (RecordBytes * _count) + ((long)SharedIdBytes * _further.Count);

    public void Add(KeyId id, NamedRecord record)
    {
        if (id == default) return;
        _count++;
        if (_first.TryAdd(id, record)) return;
        ref Dictionary<long, NamedRecord>? further = ref CollectionsMarshal.GetValueRefOrAddDefault(_further, id, out _);
        further ??= [];
        further[record.Offset] = record;
    }

    public void Remove(KeyId id, long offset)
    {
        if (_first.TryGetValue(id, out NamedRecord first) && first.Offset == offset)
        {
            _first.Remove(id);
            _count--;
        }
        else if (_further.TryGetValue(id, out Dictionary<long, NamedRecord>? further) && further.Remove(offset))
        {
            if (further.Count == 0) _further.Remove(id);
            _count--;
        }
    }

    /// <summary>Adds the records with an id to a list.</summary>
    public void Find(KeyId id, List<NamedRecord> found)
    {
        if (_first.TryGetValue(id, out NamedRecord first)) found.Add(first);
        if (_further.TryGetValue(id, out Dictionary<long, NamedRecord>? further)) found.AddRange(further.Values);
    }

    public void Shrink()
    {
        _first.TrimExcess();
        _further.TrimExcess();
    }
}
