using Chronik.Gateway.Clients;
using Chronik.Model;

namespace Chronik.Gateway;

/// <summary>A client, by the names that groups know of their members.</summary>
internal readonly record struct ClientName(string ClientId, string Host)
{
    public static ClientName Of(string clientId, string host) => new(ClientText.Clean(clientId), host.TrimStart('/'));
}

/// <summary>What this node has lately seen of the clients that can hold up a group. It has a fixed size. Thread-safe.</summary>
internal sealed class ClientNotes
{
    private const int ProducersMax = 4_000;
    private const int ThrottledMax = 200;

    private readonly Newest<long, ClientName> _producers = new(ProducersMax);
    private readonly Newest<ClientName, long> _throttledUntilMs = new(ThrottledMax);

    /// <summary>The clients whose fetches a quota has paused lately.</summary>
    public IReadOnlyList<ClientName> Throttled =>
        [.. _throttledUntilMs.All().Where(one => one.Value > Environment.TickCount64).Select(one => one.Key).Distinct()];

    public void NoteThrottledFetch(ClientName client, long pauseMs) =>
        _throttledUntilMs.Set(client, Environment.TickCount64 + pauseMs + ClientTable.ThrottledForMs);

    public void NoteTransactionalProducer(long producerId, ClientName client) => _producers.Set(producerId, client);

    /// <summary>Null if the producer has not talked to a transaction coordinator on this node lately.</summary>
    public ClientName? ClientOf(long producerId) => _producers.TryGet(producerId, out ClientName client) ? client : null;

    /// <summary>Keeps at least the entries that were set last, and at most twice as many.</summary>
    private sealed class Newest<TKey, TValue>(int kept)
        where TKey : notnull
        where TValue : struct
    {
        private readonly Lock _lock = new();
        private Dictionary<TKey, TValue> _new = [];
        private Dictionary<TKey, TValue> _old = [];

        public void Set(TKey key, TValue value)
        {
            lock (_lock)
            {
                _new[key] = value;
                if (_new.Count < kept) return;
                _old = _new;
                _new = [];
            }
        }

        public bool TryGet(TKey key, out TValue value)
        {
            lock (_lock) return _new.TryGetValue(key, out value) || _old.TryGetValue(key, out value);
        }

        public KeyValuePair<TKey, TValue>[] All()
        {
            lock (_lock) return [.. _new, .. _old];
        }
    }
}
