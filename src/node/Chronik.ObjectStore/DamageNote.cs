using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// An empty object beside a range in which a verification has found damage. Leaders do not read their objects, so only this note tells a
/// new leader of the damage.
/// </summary>
internal sealed record DamageNote(string Key, RemoteRange Range)
{
    private const string Kind = "damaged-";

    /// <summary>The notes among objects.</summary>
    public static IEnumerable<DamageNote> Among(IEnumerable<StoredObject> objects, PartitionId partition)
    {
        string prefix = StoreKeys.Partition(partition) + Kind;
        foreach (StoredObject found in objects.Where(found => found.Key.StartsWith(prefix, StringComparison.Ordinal)))
            if (StoreKeys.Parse(found.Key[prefix.Length..]) is { } range) yield return new DamageNote(found.Key, range);
    }

    public static void Write(IObjectStore store, string damagedKey, CancellationToken cancellation) =>
        store.TryCreate(StoreKeys.FolderOf(damagedKey) + Kind + StoreKeys.NameOf(damagedKey), ReadOnlyMemory<byte>.Empty, cancellation);
}
