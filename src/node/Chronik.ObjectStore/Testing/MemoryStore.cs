namespace Chronik.ObjectStore.Testing;

/// <summary>A fault in one call of a <see cref="MemoryStore"/>.</summary>
internal enum StoreFault
{
    None,
    Throttled, // The call is refused and has no effect (503 SlowDown).
    AnswerLost, // The call has its effect, but its answer is lost.
    Repeated, // The call has its effect twice, as if the network had repeated it.
}

/// <summary>A store in memory that fails when a test wants it to.</summary>
internal sealed class MemoryStore : IObjectStore
{
    private readonly SortedDictionary<string, byte[]> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, DateTimeOffset> _written = [];
    private readonly Lock _lock = new();

    /// <summary>Chooses the fault of the next call.</summary>
    public Func<StoreFault> NextFault { get; set; } = () => StoreFault.None;

    internal Func<DateTimeOffset> Clock { get; set; } = TimeProvider.System.GetUtcNow;

    public int Calls { get; private set; }

    public string Name => "memory";

    public IReadOnlyDictionary<string, byte[]> Objects
    {
        get
        {
            lock (_lock) return new SortedDictionary<string, byte[]>(_objects, StringComparer.Ordinal);
        }
    }

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) => Call(() =>
    {
        if (_objects.TryGetValue(key, out byte[]? existing)) return existing.AsSpan().SequenceEqual(content.Span);
        _objects.Add(key, content.ToArray());
        _written[key] = Clock();
        return true;
    }, cancellation);

    public byte[]? Read(string key, CancellationToken cancellation) =>
        Call(() => (byte[]?)_objects.GetValueOrDefault(key)?.Clone(), cancellation);

    public bool Exists(string key, CancellationToken cancellation) => Call(() => _objects.ContainsKey(key), cancellation);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) =>
        Call(() => _objects.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .Select(key => new StoredObject(key, _written[key])).ToList(), cancellation);

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => Call(() =>
    {
        foreach (string key in keys)
            if (_objects.Remove(key)) _written.Remove(key);
        return true;
    }, cancellation);

    public void Dispose()
    {
    }

    private T Call<T>(Func<T> call, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (_lock)
        {
            Calls++;
            StoreFault fault = NextFault();
            if (fault == StoreFault.Throttled) throw new ObjectStoreException("slow down") { IsTransient = true, IsBusy = true };
            T result = call();
            if (fault == StoreFault.Repeated) result = call();
            return fault == StoreFault.AnswerLost ? throw new ObjectStoreException("no answer came") { IsTransient = true } : result;
        }
    }
}
