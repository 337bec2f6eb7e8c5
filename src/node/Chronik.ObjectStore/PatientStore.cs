using System.Diagnostics;

namespace Chronik.ObjectStore;

/// <summary>
/// Repeats the requests that a busy store refuses, with growing pauses. For an operator's command, which would otherwise lose all its work.
/// </summary>
/// <param name="patience">For how long one request is repeated.</param>
internal sealed class PatientStore(IObjectStore store, TimeSpan patience) : IScannedStore
{
    public static readonly TimeSpan UsualPatience = TimeSpan.FromMinutes(1);

    private const int FirstPausesInPatience = 256;
    private const int LongestPausesInPatience = 8;

    public string Name => store.Name;

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        Repeat(() => store.TryCreate(key, content, cancellation), cancellation);

    public byte[]? Read(string key, CancellationToken cancellation) => Repeat(() => store.Read(key, cancellation), cancellation);

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        Repeat(() => store.ReadPart(key, position, buffer, cancellation), cancellation);

    public bool Exists(string key, CancellationToken cancellation) => Repeat(() => store.Exists(key, cancellation), cancellation);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) =>
        Repeat(() => store.List(prefix, cancellation).ToList(), cancellation);

    /// <summary>After a refused page, the listing begins again, and passes over the objects that the caller has got.</summary>
    public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
    {
        IEnumerator<StoredObject>? objects = null;
        string? lastKey = null;
        bool mustBegin = true;
        Func<bool> moveNext = MoveNext;
        try
        {
            while (Repeat(moveNext, cancellation))
            {
                lastKey = objects!.Current.Key;
                yield return objects.Current;
            }
        }
        finally
        {
            objects?.Dispose();
        }

        bool MoveNext()
        {
            if (mustBegin) Begin();
            mustBegin = true; // An enumerator that has thrown is over.
            bool hasNext = objects!.MoveNext();
            mustBegin = false;
            return hasNext;
        }

        void Begin()
        {
            objects?.Dispose();
            objects = store.Scan(prefix, cancellation).GetEnumerator();
            if (lastKey is null) return;
            while (objects.MoveNext())
                if (objects.Current.Key == lastKey) return;
            throw new ObjectStoreException($"{Name} was busy, and has changed meanwhile. Try again.") { IsTransient = true };
        }
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => Repeat(() =>
    {
        store.Delete(keys, cancellation);
        return true;
    }, cancellation);

    public void Dispose()
    {
        // The store's opener closes it.
    }

    private T Repeat<T>(Func<T> request, CancellationToken cancellation)
    {
        long? firstRefusal = null;
        for (int failures = 1; ; failures++)
        {
            try
            {
                return request();
            }
            catch (ObjectStoreException refusal) when (refusal.IsBusy)
            {
                firstRefusal ??= Stopwatch.GetTimestamp();
                if (Stopwatch.GetElapsedTime(firstRefusal.Value) >= patience) throw;
                TimeSpan pause = ExponentialBackoff.After(failures, patience / FirstPausesInPatience, patience / LongestPausesInPatience);
                // The jitter spreads the requests that were refused together.
                if (cancellation.WaitHandle.WaitOne(pause * (0.5 + (Random.Shared.NextDouble() / 2))))
                    cancellation.ThrowIfCancellationRequested();
            }
        }
    }
}
