using Chronik.Model;

namespace Chronik.Gateway.Clients;

/// <summary>The busiest clients of this node, with what they have done. Thread-safe.</summary>
/// <remarks>
/// Every newcomer gets a row. When the table is full, its lighter half is summed up in one row. So any number of names takes bounded
/// memory, and cannot keep a heavy client out. Failed logins have a few rows of their own, so that strangers displace no client.
/// </remarks>
internal sealed class ClientTable(TimeProvider time)
{
    public const int RowsMax = 2000;
    public const int RefusedRowsMax = 100;

    /// <summary>How long a client still counts as throttled after its pause: it may work for a while before the next one.</summary>
    public const long ThrottledForMs = 30_000;

    /// <summary>How long a client without a connection stays.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(5);

    /// <summary>The share of a row's peak that is left after a step.</summary>
    private const double Fading = 0.9;

    private readonly Lock _lock = new();
    private readonly HashSet<ConnectionCounter> _open = [];
    private readonly Dictionary<ClientKey, Row> _rows = [];
    private readonly Dictionary<ClientKey, Row> _refused = [];
    private Row _others = new();
    private long _olderStepAt = time.GetTimestamp();
    private long _newerStepAt = time.GetTimestamp();

    public ConnectionCounter Open(ClientKey key)
    {
        ConnectionCounter counter = new(key);
        lock (_lock) _open.Add(counter);
        return counter;
    }

    /// <param name="isFirstName">True if the connection's counts so far belong to the new key.</param>
    public void Rename(ConnectionCounter counter, ClientKey key, bool isFirstName)
    {
        lock (_lock)
        {
            if (!isFirstName) Collect(counter, time.GetTimestamp(), connections: 0);
            counter.Key = key;
            counter.PausedUntil = 0;
        }
    }

    /// <summary>Notes that a quota pauses a connection from now on. Takes no lock. For the connection's thread.</summary>
    public void NotePause(ConnectionCounter counter, TimeSpan pause) =>
        counter.PausedUntil = Math.Max(counter.PausedUntil, time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency));

    /// <summary>Counts a failed login as one request with an error.</summary>
    public void CountFailedLogin(ClientKey key)
    {
        lock (_lock)
        {
            if (_refused.Count < RefusedRowsMax) _refused.TryAdd(key, new Row());
            Row row = _refused.GetValueOrDefault(key, _others);
            row.Total += new ClientCounts(BytesIn: 0, BytesOut: 0, Requests: 1, Errors: 1);
            row.SeenAt = time.GetTimestamp();
            (row.LastError, row.LastErrorAt) = (KafkaError.SaslAuthenticationFailed, row.SeenAt);
        }
    }

    public void Close(ConnectionCounter counter)
    {
        lock (_lock)
        {
            _open.Remove(counter);
            Collect(counter, time.GetTimestamp(), connections: 0);
        }
    }

    /// <summary>Call every few seconds. The recent counts cover the last one to two steps.</summary>
    public void Step()
    {
        lock (_lock)
        {
            long now = CollectOpen();
            StepRows(_rows, now);
            StepRows(_refused, now);
            _others.Step();
            if (IsOver(_others, now)) _others = new Row();
            (_olderStepAt, _newerStepAt) = (_newerStepAt, now);
        }
    }

    /// <summary>All clients, and the sum of those that have fallen out, if there are any.</summary>
    public List<ClientUse> Report()
    {
        lock (_lock)
        {
            long now = CollectOpen();
            TimeSpan recent = time.GetElapsedTime(_olderStepAt, now);
            List<ClientUse> all = [.. _rows.Concat(_refused).Where(one => !one.Value.IsEmpty).Select(one => UseOf(one.Key, one.Value))];
            if (!_others.IsEmpty) all.Add(UseOf(null, _others));
            return all;

            ClientUse UseOf(ClientKey? key, Row row) => new(
                key, row.Connections, row.Total, row.Total - row.AtOlderStep, recent, row.LastError,
                time.GetElapsedTime(row.LastErrorAt, now), PauseLeftOf(row, now));
        }
    }

    private void StepRows(Dictionary<ClientKey, Row> rows, long now)
    {
        foreach ((ClientKey key, Row row) in rows)
        {
            row.Step();
            if (IsOver(row, now)) rows.Remove(key);
        }
    }

    private TimeSpan? PauseLeftOf(Row row, long now)
    {
        if (row.PausedUntil == 0) return null;
        TimeSpan left = time.GetElapsedTime(now, row.PausedUntil);
        if (left > TimeSpan.Zero) return left;
        return -left.TotalMilliseconds < ThrottledForMs ? TimeSpan.Zero : null;
    }

    private bool IsOver(Row row, long now) => row.IsEmpty || time.GetElapsedTime(row.SeenAt, now) > KeptFor;

    /// <summary>Adds the new counts of each open connection to its client's row, and recounts each row's connections.</summary>
    /// <returns>The timestamp at which the rows are up to date.</returns>
    private long CollectOpen()
    {
        long now = time.GetTimestamp();
        foreach (Row row in _rows.Values) row.Connections = 0;
        _others.Connections = 0;
        foreach (ConnectionCounter counter in _open) Collect(counter, now, connections: 1);
        return now;
    }

    private void Collect(ConnectionCounter counter, long now, int connections)
    {
        ClientCounts counts = counter.Collect();
        if (counts == default && connections == 0) return;
        if (!_rows.TryGetValue(counter.Key, out Row? row))
        {
            if (_rows.Count == RowsMax) DropLighterHalf();
            _rows.Add(counter.Key, row = new Row());
        }

        row.Total += counts;
        row.Connections += connections;
        row.SeenAt = now;
        row.PausedUntil = Math.Max(row.PausedUntil, counter.PausedUntil);
        if (counts.Errors > 0) (row.LastError, row.LastErrorAt) = (counter.LastError, now);
    }

    private void DropLighterHalf()
    {
        foreach ((ClientKey key, Row row) in _rows.OrderBy(entry => entry.Value.Weight).Take(RowsMax / 2).ToList())
        {
            _rows.Remove(key);
            _others.Add(row);
        }
    }

    private sealed class Row
    {
        private ClientCounts _atNewerStep;
        private double _peak;

        public ClientCounts Total { get; set; }

        public ClientCounts AtOlderStep { get; private set; }

        public int Connections { get; set; }

        public long SeenAt { get; set; }

        public long PausedUntil { get; set; }

        public KafkaError LastError { get; set; }

        public long LastErrorAt { get; set; }

        public bool IsEmpty => Total == default && Connections == 0;

        /// <summary>
        /// The load of the row's heaviest recent step; an open connection weighs as much as a request. With a sum of all steps, old rows
        /// would outweigh a heavier newcomer.
        /// </summary>
        public double Weight => Math.Max(_peak, (Total - _atNewerStep).Load + ((long)Connections * ClientCounts.RequestWeight));

        public void Step()
        {
            _peak = Weight * Fading;
            (AtOlderStep, _atNewerStep) = (_atNewerStep, Total);
        }

        public void Add(Row other)
        {
            Total += other.Total;
            AtOlderStep += other.AtOlderStep;
            _atNewerStep += other._atNewerStep;
            Connections += other.Connections;
            SeenAt = Math.Max(SeenAt, other.SeenAt);
            PausedUntil = Math.Max(PausedUntil, other.PausedUntil);
            if (other.LastErrorAt > LastErrorAt) (LastError, LastErrorAt) = (other.LastError, other.LastErrorAt);
        }
    }
}
