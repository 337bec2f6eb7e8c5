using Chronik.ObjectStore;

namespace Chronik.Simulation.Store;

/// <summary>The bucket for an operator's command: some requests are refused, or get no answer.</summary>
/// <param name="random">Null if no request fails.</param>
internal sealed class OperatorStore(Bucket bucket, SimRandom? random, bool isReadOnly) : IObjectStore
{
    private const double WriteFailures = 0.3;
    private const double ReadFailures = 0.01; // A command needs dozens of reads, and begins again after each failure.

    public string Name => "the bucket";

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) => isReadOnly
        ? throw new SimulationFailure($"a dry run writes {key}")
        : Ask(() => bucket.TryCreate(key, content.ToArray()), WriteFailures);

    public byte[]? Read(string key, CancellationToken cancellation) => Ask(() => bucket.Read(key));

    public bool Exists(string key, CancellationToken cancellation) => Ask(() => bucket.Read(key) is not null);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => Ask(() => bucket.List(prefix, late: 0));

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) =>
        throw new SimulationFailure("a restore deletes objects");

    public void Dispose()
    {
    }

    private T Ask<T>(Func<T> request, double failures = ReadFailures)
    {
        if (random is null) return request();
        T result = random.Chance(failures) ? throw new ObjectStoreException("slow down") { IsTransient = true } : request();
        return random.Chance(failures) ? throw new ObjectStoreException("no answer came") { IsTransient = true } : result;
    }
}
