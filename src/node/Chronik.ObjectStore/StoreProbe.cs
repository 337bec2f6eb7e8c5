namespace Chronik.ObjectStore;

/// <summary>How a store behaves, where that matters for the backup's promises.</summary>
/// <param name="HonoursConditionalWrites">False if a second write replaces an object. Then two clusters can both own the store.</param>
/// <param name="KeepsVersions">True if deleted objects stay readable as old versions, and with them erased values.</param>
/// <param name="DeletesSoftly">True if the store can undo a deletion for some time.</param>
internal sealed record StoreTraits(bool HonoursConditionalWrites, bool KeepsVersions, bool DeletesSoftly = false);

/// <summary>Finds out how a store behaves, by trying it. Needs only the permissions that the backup needs.</summary>
internal static class StoreProbe
{
    private const string Prefix = "probe/";

    /// <summary>Writes a tiny object, tries to replace it, and deletes it with all that earlier probes left.</summary>
    /// <param name="store">The store itself: a wrapper would hide that it is an <c>IVersionedStore</c>.</param>
    /// <param name="name">The object's name. It may have been used before.</param>
    /// <exception cref="ObjectStoreException">A write failed.</exception>
    public static StoreTraits Run(IObjectStore store, string name, CancellationToken cancellation)
    {
        string key = Prefix + name;
        bool hasVersion = false;
        bool isCreated = store is IVersionedStore versioned
            ? versioned.TryCreate(key, "1"u8.ToArray(), out hasVersion, cancellation)
            : store.TryCreate(key, "1"u8.ToArray(), cancellation);

        // Try to overwrite the object twice. One success proves nothing: another node's probe may just have deleted the object.
        bool replaces = isCreated
            && store.TryCreate(key, "2"u8.ToArray(), cancellation)
            && store.TryCreate(key, "3"u8.ToArray(), cancellation);
        try
        {
            store.Delete([.. store.List(Prefix, cancellation).Select(found => found.Key).Union([key])], cancellation);
        }
        catch (ObjectStoreException)
        {
            // The store may forbid deletions. The object does no harm, and the next probe tries again.
        }

        bool deletesSoftly = store is IVersionedStore { WasDeletionSoft: true };
        return new StoreTraits(HonoursConditionalWrites: !replaces, KeepsVersions: hasVersion, DeletesSoftly: deletesSoftly);
    }
}
