using Chronik.ObjectStore;

namespace Chronik.Simulation.Store;

/// <summary>
/// A node's connection to the bucket: requests are slow, refused, unanswered, late or repeated. A sent request arrives even if the node
/// dies.
/// </summary>
internal sealed class NodeStore(Simulation sim, SimRandom random) : IObjectStore
{
    private const int LateMax = 5;

    public string Name => "the bucket";

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        byte[] bytes = content.ToArray();
        return Ask($"create {key}", () => sim.Store!.Bucket.TryCreate(key, bytes));
    }

    public byte[]? Read(string key, CancellationToken cancellation) => Ask($"read {key}", () => sim.Store!.Bucket.Read(key));

    public bool Exists(string key, CancellationToken cancellation) =>
        Ask($"look for {key}", () => sim.Store!.Bucket.Read(key) is not null || sim.Plant.Shell == ShellFault.TrustStore);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation)
    {
        int late = !sim.Store!.IsCalm && random.Chance(0.3) ? random.Next(LateMax) : 0;
        return Ask($"list {prefix}", () => sim.Store.Bucket.List(prefix, late));
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => Ask($"delete {string.Join(' ', keys)}", () =>
    {
        sim.Store!.Bucket.Delete(keys);
        return true;
    });

    public void Dispose()
    {
    }

    private T Ask<T>(string what, Func<T> request)
    {
        StoreParameters p = sim.Parameters.Store!;
        T result = default!;
        long arrives = random.Between(p.DelayMicros / 10, p.DelayMicros);
        if (sim.Store!.IsAway || (!sim.Store.IsCalm && random.Chance(p.Refusals)))
        {
            NodeThread.Current.Pause(sim.Store.IsAway ? p.DeadlineMicros : arrives);
            throw new ObjectStoreException("slow down") { IsTransient = true };
        }

        bool isLost = !sim.Store.IsCalm && random.Chance(p.Losses);
        Send(isLost ? random.Between(arrives, 3 * p.DeadlineMicros) : arrives);
        if (!sim.Store.IsCalm && random.Chance(p.Repetitions)) Send(random.Between(arrives, 3 * p.DeadlineMicros));
        NodeThread.Current.Pause(isLost ? p.DeadlineMicros : 2 * arrives);
        return isLost ? throw new ObjectStoreException("no answer came") { IsTransient = true } : result;

        void Send(long delay) => sim.After(delay, () =>
        {
            if (sim.Trace.IsOn) sim.Trace.Line(sim.Now, $"store: {what}");
            result = request();
        });
    }
}
