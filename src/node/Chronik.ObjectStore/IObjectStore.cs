namespace Chronik.ObjectStore;

/// <summary>
/// Objects outside the cluster; each is written once. Keys are paths with '/'. Thread-safe. A call blocks until the store answers, at most
/// until its timeout, so it belongs on a thread that may wait. A call with a cancelled token only throws an
/// <see cref="OperationCanceledException"/>.
/// </summary>
internal interface IObjectStore : IDisposable
{
    /// <summary>Where the store is; for messages.</summary>
    string Name { get; }

    /// <summary>
    /// Writes a new object. True if the object now holds these bytes, also if an earlier call wrote them and its answer was lost. False if
    /// it holds other bytes, which stay.
    /// </summary>
    /// <exception cref="ObjectStoreException">The store failed, or its answer was lost.</exception>
    bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation);

    /// <summary>Reads an object; null if it does not exist.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    byte[]? Read(string key, CancellationToken cancellation);

    /// <summary>
    /// Reads a part of an object. Returns the number of bytes, which is smaller than the buffer only at the object's end; null if the
    /// object does not exist.
    /// </summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        if (Read(key, cancellation) is not { } content) return null;
        ReadOnlySpan<byte> rest = content.AsSpan((int)Math.Min(position, content.Length));
        int count = Math.Min(rest.Length, buffer.Length);
        rest[..count].CopyTo(buffer.Span);
        return count;
    }

    /// <summary>Whether an object exists now. A list may still show an object that was just deleted.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    bool Exists(string key, CancellationToken cancellation);

    /// <summary>Lists the objects with a key prefix, in the order of their keys.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation);

    /// <summary>Deletes objects. A missing object is no error.</summary>
    /// <exception cref="ObjectStoreException">The store failed, or did not delete all of them.</exception>
    void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation);

    /// <summary>Deletes the unlisted remains of interrupted writes below a prefix. A write that still runs there may fail.</summary>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    void DeleteUnfinished(string prefix, CancellationToken cancellation)
    {
        // A bucket keeps nothing of an interrupted request.
    }
}

/// <summary>An object in a list.</summary>
/// <param name="Written">When it was written, by the store's clock.</param>
internal readonly record struct StoredObject(string Key, DateTimeOffset Written)
{
    /// <summary>True if the object is in an archive tier, so that it cannot be read.</summary>
    internal bool IsArchived { get; init; }
}

/// <summary>The store failed. The message says how to fix it.</summary>
internal sealed class ObjectStoreException(string message, Exception? inner = null) : Exception(message, inner)
{
    internal const string InArchive =
        "it is in an archive tier. Rehydrate it, and exclude the store from lifecycle rules that archive";

    /// <summary>True if a later try may succeed without any action.</summary>
    public bool IsTransient { get; init; }

    /// <summary>True if the store has answered, and wants the request again after a pause.</summary>
    internal bool IsBusy { get; init; }

    /// <summary>True if the object that should be read is in an archive tier.</summary>
    internal bool IsArchived { get; init; }
}
