namespace Chronik.ObjectStore;

/// <summary>Finds damage in the objects that hold no records. It only reads. An object that is gone is no fault.</summary>
internal sealed class StoredObjectCheck(IObjectStore store, int owner, CancellationToken cancellation)
{
    /// <summary>Returns a text for each damaged object, with its key and what to do.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    /// <param name="notes">The keys of the objects without records in the partitions' folders.</param>
    public List<string> FindFaults(IEnumerable<string> notes)
    {
        // A restore reads only the newest positions of a partition.
        IEnumerable<string> positions =
            StoredPositions.List(store, StoredPositions.Prefix(owner), cancellation).Select(keys => keys.Last());
        IEnumerable<string> listsAndNotes = notes.Where(key => RangeList.IsKey(key) || DeletionNote.ListsRanges(key));
        List<string?> faults =
        [
            FaultOfJson(StoreKeys.Owner(owner), StoredJson.ReadOwner),
            .. KeysBelow(StoreKeys.ClustersOf(owner)).Select(key => FaultOfJson(key, StoredJson.ReadCluster)),
            .. listsAndNotes.Concat(positions).Select(FaultOfNamedChecksum),
        ];
        return [.. faults.OfType<string>()];
    }

    private IEnumerable<string> KeysBelow(string prefix) => store.List(prefix, cancellation).Select(found => found.Key);

    private string? FaultOfJson(string key, Func<string, byte[], object> parse)
    {
        if (store.Read(key, cancellation) is not { } content) return null;
        try
        {
            parse(key, content);
            return null;
        }
        catch (ObjectStoreException damage)
        {
            return damage.Message;
        }
    }

    private string? FaultOfNamedChecksum(string key) =>
        store.Read(key, cancellation) is { } content && !StoredChecksum.MatchesKey(key, content)
            ? $"{key} is damaged. Delete it, and its leader writes it again if it is needed."
            : null;
}
