using System.Text;
using System.Threading.Channels;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>
/// Reads the end of a topic once for all its live queries, while there are any. It never waits for a query: one that falls behind is
/// dropped, and reads alone until it has caught up. Thread-safe.
/// </summary>
/// <remarks>
/// Each query has a listener. Its interest is the hash of the key or tag that it wants. A listener gets every fetch that has a record with
/// that hash, and the query filters the records. A run is one fetch loop, identified by its cancellation source.
/// </remarks>
internal sealed class LiveReader(Func<CancellationToken, TopicClient> newClient, CancellationToken stop)
{
    private const int WaitingBytesMax = 512 << 10; // For each query.
    private const int AllRecords = 0; // The interest of a query without a key or tag.

    private readonly Dictionary<int, HashSet<Listener>> _listeners = []; // By interest. A hash collision only wakes a query in vain.
    private readonly Lock _lock = new();
    private CancellationTokenSource? _running;
    private long _nextOffset;

    /// <param name="interest">The query wants only records with this key or tag; null for all.</param>
    /// <param name="end">The end of the log, where the reader begins if it does not run yet.</param>
    public Listener Join(byte[]? interest, long end)
    {
        lock (_lock)
        {
            if (_running is null)
            {
                CancellationTokenSource run = CancellationTokenSource.CreateLinkedTokenSource(stop);
                _running = run;
                _nextOffset = end;
                _ = Task.Run(() => RunAsync(run, end));
            }

            Listener listener = new(this, interest is null ? AllRecords : HashOf(interest), _nextOffset);
            if (!_listeners.ContainsKey(listener.Interest)) _listeners[listener.Interest] = [];
            _listeners[listener.Interest].Add(listener);
            return listener;
        }
    }

    private static int HashOf(ReadOnlySpan<byte> text)
    {
        HashCode hash = default;
        hash.AddBytes(text);
        return hash.ToHashCode();
    }

    private async Task RunAsync(CancellationTokenSource run, long from)
    {
        using (run)
        {
            try
            {
                using TopicClient client = newClient(run.Token);
                while (Publish(run, await client.FetchAsync(from)) is { } next) from = next;
            }
            catch (Exception failure)
            {
                lock (_lock)
                {
                    if (_running != run) return;
                    foreach (Listener listener in _listeners.Values.SelectMany(listeners => listeners)) listener.Fail(failure);
                    _listeners.Clear();
                    _running = null;
                }
            }
        }
    }

    /// <summary>Returns the offset to fetch next; null if this run has ended.</summary>
    private long? Publish(CancellationTokenSource run, FetchedPartition fetched)
    {
        HashSet<int> interests = [];
        long next = fetched.Read((in _, in record) =>
        {
            interests.Add(AllRecords);
            interests.Add(HashOf(record.Key));
            foreach (RecordHeaderView header in record.Headers)
                if (Ascii.Equals(header.Key, JournalHeaders.Tag)) interests.Add(HashOf(header.Value));
            return true;
        });
        lock (_lock)
        {
            if (_running != run) return null;
            FetchedPartition? kept = null;
            foreach (int interest in interests)
            {
                if (!_listeners.TryGetValue(interest, out HashSet<Listener>? listeners)) continue;
                kept ??= fetched with { Bytes = fetched.Bytes.ToArray() }; // The next fetch reuses the buffer.
                foreach (Listener listener in listeners) listener.Offer(kept);
            }

            _nextOffset = next;
            return next;
        }
    }

    private void Leave(Listener listener)
    {
        lock (_lock)
        {
            if (!_listeners.TryGetValue(listener.Interest, out HashSet<Listener>? listeners) || !listeners.Remove(listener)) return;
            if (listeners.Count == 0) _listeners.Remove(listener.Interest);
            if (_listeners.Count > 0) return;
            CancellationTokenSource run = _running!;
            _running = null;
            run.Cancel();
        }
    }

    /// <summary>Buffers the fetched records for one live query.</summary>
    public sealed class Listener(LiveReader reader, int interest, long from) : IDisposable
    {
        private readonly Channel<FetchedPartition> _waiting = Channel.CreateUnbounded<FetchedPartition>(new() { SingleReader = true });
        private long _bytes;

        public int Interest => interest;

        /// <summary>The query must read the records before this offset itself.</summary>
        public long From => from;

        /// <summary>The first offset that the query has not got, because it was too slow; null while it keeps up.</summary>
        public long? DroppedAt { get; private set; }

        /// <summary>Waits for the next fetch. Returns null once the query was dropped and has taken all buffered fetches.</summary>
        public async ValueTask<FetchedPartition?> NextAsync(CancellationToken cancel)
        {
            if (!await _waiting.Reader.WaitToReadAsync(cancel) || !_waiting.Reader.TryRead(out FetchedPartition? next)) return null;
            Interlocked.Add(ref _bytes, -next.Bytes.Length);
            return next;
        }

        public void Offer(FetchedPartition fetched)
        {
            if (Volatile.Read(ref _bytes) > WaitingBytesMax)
            {
                DroppedAt ??= fetched.From;
                _waiting.Writer.TryComplete();
            }

            if (_waiting.Writer.TryWrite(fetched)) Interlocked.Add(ref _bytes, fetched.Bytes.Length);
        }

        public void Fail(Exception failure) => _waiting.Writer.TryComplete(failure);

        public void Dispose() => reader.Leave(this);
    }
}
