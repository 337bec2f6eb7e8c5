using System.Collections.Concurrent;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;

namespace Chronik.Broker.Tests;

/// <summary>A store in memory that does not answer the requests for some keys until a test lets it.</summary>
internal sealed class HoldingStore : IObjectStore
{
    private volatile Hold? _hold;
    private int _held;

    public MemoryStore Memory { get; } = new();

    public string Name => Memory.Name;

    /// <summary>True to answer as a server that ignores If-None-Match.</summary>
    public bool AcceptsSecondWrites { get; set; }

    /// <summary>Chooses the objects that listings do not show yet.</summary>
    public Func<string, bool> IsUnlisted { get; set; } = _ => false;

    /// <summary>Chooses the objects that are in an archive tier.</summary>
    public Func<string, bool> IsArchived { get; set; } = _ => false;

    /// <summary>Is called with the key or prefix of each read, listing and deletion, and may throw.</summary>
    public Action<string> Asking { get; set; } = _ => { };

    /// <summary>The prefixes of all listings.</summary>
    public ConcurrentQueue<string> Listings { get; } = [];

    /// <summary>The requests that wait now.</summary>
    public int Held => Volatile.Read(ref _held);

    /// <summary>Makes the reads and writes of some keys wait.</summary>
    public void HoldBack(Func<string, bool> isHeld) => _hold = new Hold(isHeld, new TaskCompletionSource());

    public void Release() => _hold?.Released.TrySetResult();

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        Memory.TryCreate(Await(key, cancellation), content, cancellation) || AcceptsSecondWrites;

    public byte[]? Read(string key, CancellationToken cancellation)
    {
        Asking(key);
        return IsArchived(key)
            ? throw new ObjectStoreException("archived") { IsArchived = true }
            : Memory.Read(Await(key, cancellation), cancellation);
    }

    public bool Exists(string key, CancellationToken cancellation) => Memory.Exists(key, cancellation);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation)
    {
        Asking(prefix);
        Listings.Enqueue(prefix);
        return Memory.List(prefix, cancellation).Where(found => !IsUnlisted(found.Key))
            .Select(found => found with { IsArchived = IsArchived(found.Key) });
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => DeletionFailures.DeleteEach(keys, key =>
    {
        Asking(key);
        Memory.Delete([key], cancellation);
    });

    public void Dispose()
    {
    }

    private string Await(string key, CancellationToken cancellation)
    {
        if (_hold is not { } hold || !hold.IsHeld(key)) return key;
        Interlocked.Increment(ref _held);
        try
        {
            hold.Released.Task.Wait(cancellation);
            return key;
        }
        finally
        {
            Interlocked.Decrement(ref _held);
        }
    }

    private sealed record Hold(Func<string, bool> IsHeld, TaskCompletionSource Released);
}
