using Chronik.ObjectStore;

namespace Chronik.Simulation.Store;

/// <summary>
/// A node's connection to the bucket: requests are slow, refused, unanswered, late or repeated. A sent request arrives even if the node
/// dies.
/// </summary>
internal sealed class NodeStore(Simulation sim, SimRandom random) : IObjectStore
{
    private const int LateMax = 5;

    /// <summary>How often a request is tried. A command needs dozens of requests, and begins again if one fails.</summary>
    public int Tries { get; init; } = 1;

    public string Name => "the bucket";

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        byte[] bytes = content.ToArray();
        return Ask($"create {key}", () => sim.Store!.Bucket.TryCreate(key, bytes));
    }

    public byte[]? Read(string key, CancellationToken cancellation) =>
        Ask($"read {key}", () => sim.Store!.Bucket.Read(key)?.ToArray()); // An undo changes the bytes.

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
        for (int tries = 1; ; tries++)
        {
            try
            {
                return AskOnce(what, request);
            }
            catch (ObjectStoreException) when (tries < Tries)
            {
                // The client of a real store tries again, too.
            }
        }
    }

    private T AskOnce<T>(string what, Func<T> request)
    {
        StoreParameters p = sim.Parameters.Store!;
        SimulatedStore store = sim.Store!;
        long sentAt = sim.Now;
        T result = default!;
        bool isAway = store.AwayUntil > sim.Now;
        long arrives = Delay();
        if (isAway && p.Hangs && store.AwayUntil - sim.Now < p.DeadlineMicros)
        {
            arrives += store.AwayUntil - sim.Now;
        }
        else if (isAway || Happens(p.Refusals))
        {
            NodeThread.Current.Pause(isAway ? p.DeadlineMicros : arrives);
            throw new ObjectStoreException("slow down") { IsTransient = true };
        }

        bool isLost = Happens(p.Losses);
        Send(isLost ? random.Between(arrives, 3 * p.DeadlineMicros) : arrives);
        if (Happens(p.Repetitions)) Send(random.Between(arrives, 3 * p.DeadlineMicros));
        long answered = arrives + Delay();
        isLost |= isAway && answered > p.DeadlineMicros;
        NodeThread.Current.Pause(isLost ? p.DeadlineMicros : answered);
        return isLost ? throw new ObjectStoreException("no answer came") { IsTransient = true } : result;

        bool Happens(double chance) => !store.IsCalm && random.Chance(chance);

        long Delay() => Happens(p.Delays) ? random.Between(1, p.DeadlineMicros / 2) : random.Between(p.DelayMicros / 10, p.DelayMicros);

        void Send(long delay) => sim.After(delay, () =>
        {
            if (sentAt < store.DropsBefore) return;
            if (sim.Trace.IsOn) sim.Trace.Line(sim.Now, $"store: {what}");
            result = request();
        });
    }
}
