namespace Chronik.ObjectStore;

/// <summary>A store that can list any number of objects in little memory.</summary>
internal interface IScannedStore : IObjectStore
{
    /// <summary>Lists the objects with a key prefix in any order. Each page is requested when the caller reaches it.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation);
}

internal static class StoreScans
{
    /// <summary>The objects that S3 lists with one request.</summary>
    public const int PageLength = 1_000;

    /// <summary>For a prefix with ranges, whose number has no limit. See <see cref="IScannedStore.ScanPages"/>.</summary>
    public static IEnumerable<StoredObject> Scan(this IObjectStore store, string prefix, CancellationToken cancellation) =>
        store is IScannedStore scanned ? scanned.ScanPages(prefix, cancellation) : store.List(prefix, cancellation);

    /// <summary>Checks the token of a page that is not the last. Callers take an object that a list lacks for lost.</summary>
    /// <exception cref="ObjectStoreException">The token does not lead to the next page.</exception>
    public static string NextToken(this IScannedStore store, string? sent, string? received) =>
        !string.IsNullOrEmpty(received) && received != sent
            ? received
            : throw new ObjectStoreException(
                $"{store.Name}: the server cut a list of objects short, and gave no new token to continue it. Use a server that "
                + "supports continuation tokens (in S3: ListObjectsV2).");

    /// <summary>S3's directory buckets, Azure's hierarchical namespaces and folders list in orders of their own.</summary>
    public static List<StoredObject> ListInOrder(this IScannedStore store, string prefix, CancellationToken cancellation) =>
        [.. store.ScanPages(prefix, cancellation).OrderBy(found => found.Key, StringComparer.Ordinal)];
}
