using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Where all copied partitions ended at one consistent moment: no transaction was half committed, and no position had passed a record whose
/// delivery is missing. The store has the records before these ends. Stored as JSON, since level 7.
/// </summary>
internal sealed record RestorePoint
{
    public int Format { get; init; } = StoredJson.FormatWithChecksum;

    public PointId Id { get; init; }

    /// <summary>The point has all that was acknowledged before this time. Null if that is unknown.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>A partition that is null or missing had served no client yet: it was being restored, or did not exist.</summary>
    public required Dictionary<Guid, PartitionPoint?[]> Topics { get; init; }

    /// <summary>The topics that had no copy. The point says nothing about them.</summary>
    public required HashSet<Guid> Uncopied { get; init; }

    /// <summary>Deleted topics that the description may still list. A restore to this point leaves them out.</summary>
    public required HashSet<Guid> Deleted { get; init; }

    /// <summary>
    /// By name, with the cause: the partitions that held the point back for too long. They are listed as they were at the previous point.
    /// Null if there are none. Since level 8.
    /// </summary>
    public SortedDictionary<string, string>? LeftOut { get; init; }

    /// <summary>True if the ends of compacted topics were noted before those of the others, as from level 8 on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasCompactedFirst { get; init; }

    public static string Prefix(int owner) => $"points/{StoreKeys.Format(owner)}/";

    /// <summary>The point with which a restored cluster begins: each partition is as its plan says.</summary>
    public static RestorePoint InitialFor(RestorePlan plan) => new() { Time = plan.RestoredTo, Topics = [], Uncopied = [], Deleted = [] };

    /// <summary>Null if the owner has none.</summary>
    /// <exception cref="ObjectStoreException">The store does not answer, or the object is damaged.</exception>
    public static RestorePoint? ReadLatest(IObjectStore store, int owner, CancellationToken cancellation) =>
        FindLatest(store, owner, cancellation) is var (key, bytes) ? StoredJson.ReadPoint(key, bytes) : null;

    /// <summary>The newest object, unchecked. A running cluster may replace it between the listing and the read.</summary>
    public static (string Key, byte[] Bytes)? FindLatest(IObjectStore store, int owner, CancellationToken cancellation)
    {
        string? lastMissingKey = null;
        while (store.List(Prefix(owner), cancellation).LastOrDefault().Key is { } key)
        {
            if (store.Read(key, cancellation) is { } bytes) return (key, bytes);
            if (key == lastMissingKey)
                throw new ObjectStoreException($"{store.Name} lists {key}, but does not have it") { IsTransient = true };
            lastMissingKey = key;
        }

        return null;
    }

    public PartitionPoint? Find(PartitionId id) => Topics.GetValueOrDefault(id.Topic.Value)?.ElementAtOrDefault(id.Partition);

    /// <exception cref="ObjectStoreException">The store did not take it.</exception>
    public void Write(IObjectStore store, int owner, CancellationToken cancellation)
    {
        if (!store.TryCreate(KeyFor(owner), StoredJson.ToBytes(this), cancellation))
            throw new ObjectStoreException($"{store.Name}: {KeyFor(owner)} exists with other content");
    }

    /// <summary>
    /// Deletes the older points. No restore can use them: once this point is stored, the objects that only they need may be deleted.
    /// </summary>
    public void DeleteOlder(IObjectStore store, int owner, CancellationToken cancellation)
    {
        IEnumerable<string> keys = store.List(Prefix(owner), cancellation).Select(found => found.Key);
        List<string> older = [.. keys.Where(key => string.CompareOrdinal(key, KeyFor(owner)) < 0)];
        if (older.Count > 0) store.Delete(older, cancellation);
    }

    private string KeyFor(int owner) => $"{Prefix(owner)}{StoreKeys.Format(Id.Epoch)}-{StoreKeys.Format(Id.Attempt)}";
}

/// <param name="Epoch">The controller's; 0 for the point with which a restored cluster begins.</param>
/// <param name="Attempt">Counted by that controller.</param>
internal readonly record struct PointId(int Epoch, long Attempt)
{
    public bool IsAfter(PointId other) => (Epoch, Attempt).CompareTo((other.Epoch, other.Attempt)) > 0;
}

/// <summary>One partition at a <see cref="RestorePoint"/>.</summary>
/// <remarks>Start &lt;= StableEnd &lt;= End.</remarks>
/// <param name="StableEnd">Where the first open transaction began, or else the end.</param>
internal sealed record PartitionPoint(long Start, long StableEnd, long End)
{
    /// <summary>True if copying was paused or had not begun, so the store may lack records before the end.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPaused { get; init; }

    /// <summary>Null if the positions are still those with which the partition began in this cluster.</summary>
    public StoredPositions? Positions { get; init; }
}
