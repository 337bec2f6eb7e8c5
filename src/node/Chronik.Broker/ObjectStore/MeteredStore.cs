using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>Counts the requests to a store, and their failures.</summary>
internal sealed class MeteredStore(IObjectStore store, ObjectStoreStatus status) : IScannedStore
{
    public string Name => store.Name;

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        Count("create", () => store.TryCreate(key, content, cancellation));

    public byte[]? Read(string key, CancellationToken cancellation) => Count("read", () => store.Read(key, cancellation));

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        Count("read", () => store.ReadPart(key, position, buffer, cancellation));

    public bool Exists(string key, CancellationToken cancellation) => Count("read", () => store.Exists(key, cancellation));

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) =>
        Count("list", () => store.List(prefix, cancellation).ToList());

    public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
    {
        // The inner store may fail before its first object.
        using IEnumerator<StoredObject[]> pages = Lazily().Chunk(StoreScans.PageLength).GetEnumerator();
        while (Count("list", pages.MoveNext))
        {
            foreach (StoredObject found in pages.Current) yield return found;
            if (pages.Current.Length < StoreScans.PageLength) yield break;
        }

        IEnumerable<StoredObject> Lazily()
        {
            foreach (StoredObject found in store.Scan(prefix, cancellation)) yield return found;
        }
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => Count("delete", () =>
    {
        store.Delete(keys, cancellation);
        return true;
    });

    public void DeleteUnfinished(string prefix, CancellationToken cancellation) => store.DeleteUnfinished(prefix, cancellation);

    public void Dispose()
    {
        // The store's opener closes it.
    }

    private T Count<T>(string operation, Func<T> request)
    {
        status.Requested(operation);
        try
        {
            return request();
        }
        catch (ObjectStoreException)
        {
            status.Failed(operation);
            throw;
        }
    }
}
