namespace Chronik.ObjectStore;

/// <summary>A store that may keep deleted objects, and says so in its answers. Reading its settings would need more permissions.</summary>
internal interface IVersionedStore : IObjectStore
{
    /// <summary>True if the store said that the last deletion can be undone.</summary>
    bool WasDeletionSoft => false;

    /// <inheritdoc cref="IObjectStore.TryCreate"/>
    /// <param name="hasVersion">True if the store keeps versions of the object.</param>
    bool TryCreate(string key, ReadOnlyMemory<byte> content, out bool hasVersion, CancellationToken cancellation);
}
