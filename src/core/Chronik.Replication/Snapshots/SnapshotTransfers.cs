using System.Diagnostics.Metrics;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Shared by all snapshot transfers of a node: turns, rate limit, progress and metrics. Thread-safe.</summary>
/// <remarks>
/// A node sends only a few snapshots at once. The others wait for their turn, oldest first. Each peer can always have one, because a peer
/// whose disk hangs keeps its turns for ever. The window is the limit for the bytes that are sent to one peer and not yet acknowledged.
/// </remarks>
internal sealed class SnapshotTransfers : IDisposable
{
    private static readonly KeyValuePair<string, object?> Sent = new("direction", "sent");
    private static readonly KeyValuePair<string, object?> Received = new("direction", "received");

    private readonly Meter _meter;
    private readonly CounterFamily _endedTransfers;
    private readonly CounterSeries _bytesSent;
    private readonly CounterSeries _bytesReceived;
    private readonly Histogram<double> _duration;
    private readonly Lock _lock = new();
    private readonly List<SnapshotProgress> _all = [];
    private readonly List<SnapshotProgress> _sending = []; // The few whose turn has come.
    private readonly int _maxSending;
    private readonly int _windowBytes;

    public SnapshotTransfers(NodeMeters node, PartitionLimits limits, TimeProvider time)
    {
        _meter = node.Create("Chronik.Snapshots");
        _maxSending = limits.SnapshotsAtOnce;
        _windowBytes = limits.SnapshotWindow;
        Time = time;
        RateLimiter = new RateLimit(limits.SnapshotRate, time);
        _endedTransfers = new CounterFamily(
            _meter, "chronik.snapshot.transfers", "{transfer}", "Snapshots sent and received that have ended, by outcome: done, cut-off.",
            "direction", "outcome");
        // Creates every series, so that each is reported as 0 from the start.
        foreach (bool isSending in (bool[])[true, false])
            foreach (bool isDone in (bool[])[true, false]) Counter(isSending, isDone);
        CounterFamily bytes = new(
            _meter, "chronik.snapshot.bytes", "By", "Bytes of record batches sent and received in snapshots.", "direction");
        _bytesSent = bytes.Of("sent");
        _bytesReceived = bytes.Of("received");
        _duration = _meter.CreateHistogram<double>(
            "chronik.snapshot.duration", "s", "Seconds that sending or receiving a snapshot took, without the wait for its turn.");
        _meter.CreateObservableGauge(
            "chronik.snapshot.running",
            () => new Measurement<int>[] { new(Running(isSending: true), Sent), new(Running(isSending: false), Received) },
            "{transfer}", "Snapshots that are being sent or received.");
        _meter.CreateObservableGauge(
            "chronik.snapshot.waiting", () => All.Count(transfer => transfer.IsWaiting), "{transfer}",
            "Snapshots that wait until this node has sent others.");
        _meter.CreateObservableGauge(
            "chronik.snapshot.remaining.bytes",
            () => new Measurement<long>[] { new(Remaining(isSending: true), Sent), new(Remaining(isSending: false), Received) }, "By",
            "Bytes that running snapshots still have to transfer, as far as known.");
        _meter.CreateObservableGauge(
            "chronik.snapshot.remaining.seconds",
            () => All.Max(transfer => transfer.Remaining?.TotalSeconds) ?? 0, "s",
            "Estimated seconds until the last running snapshot is complete.");
    }

    /// <summary>The limit for all senders of the node together.</summary>
    public RateLimit RateLimiter { get; }

    public TimeProvider Time { get; }

    /// <summary>A transfer's share of <see cref="PartitionLimits.SnapshotWindow"/>. A single chunk is always allowed.</summary>
    public int WindowShareOf(NodeId peer)
    {
        lock (_lock) return _windowBytes / Math.Max(1, _sending.Count(other => other.Peer == peer));
    }

    /// <summary>Running and waiting transfers, oldest first.</summary>
    public IReadOnlyList<SnapshotTransferStatus> All
    {
        get { lock (_lock) return [.. _all.Select(progress => progress.Status)]; }
    }

    public void Dispose() => _meter.Dispose();

    /// <summary>
    /// Registers a transfer to another node. Calls <paramref name="turn"/> when its turn comes, at once or later, on any thread; the call
    /// must only notify the sender, and not block. Dispose the result to end the transfer, whether or not its turn has come.
    /// </summary>
    public SnapshotProgress RegisterOutgoing(TopicPartition partition, NodeId to, Action turn)
    {
        SnapshotProgress progress = new(this, partition, to, turn);
        lock (_lock) _all.Add(progress);
        GiveTurns(to);
        return progress;
    }

    /// <summary>
    /// Registers a transfer from another node, which has waited for its turn there. Transfers to this node need no limit of their own: each
    /// peer sends only a few at once, and the window limits the data that waits here to be written to disk.
    /// </summary>
    public SnapshotProgress RegisterIncoming(TopicPartition partition, NodeId from)
    {
        SnapshotProgress progress = new(this, partition, from, turn: null);
        lock (_lock) _all.Add(progress);
        return progress;
    }

    /// <summary>Reserves disk space for an incoming transfer. Of two requests at the same time, the second sees the first.</summary>
    /// <param name="free">Free space on the disk; negative if unknown.</param>
    /// <param name="reserved">Bytes that the other transfers to this node will still bring.</param>
    public bool TryReserve(SnapshotProgress progress, long bytes, long free, out long reserved)
    {
        lock (_lock)
        {
            reserved = _all.Where(other => other != progress && !other.IsSending).Sum(other => other.BytesLeft);
            if (free >= 0 && bytes > free - reserved) return false;
            progress.SetRemaining(bytes);
            return true;
        }
    }

    internal void CountBytes(SnapshotProgress progress, long bytes)
    {
        CounterSeries counter = progress.IsSending ? _bytesSent : _bytesReceived;
        counter.Add(bytes);
    }

    internal void Ended(SnapshotProgress progress)
    {
        lock (_lock)
        {
            if (!_all.Remove(progress)) return;
            _sending.Remove(progress);
        }

        if (!progress.IsWaiting)
        {
            Counter(progress.IsSending, progress.IsDone).Add();
            _duration.Record(progress.Status.Elapsed.TotalSeconds, progress.IsSending ? Sent : Received);
        }

        if (progress.IsSending) GiveTurns(progress.Peer);
    }

    /// <param name="peer">The peer whose transfers have changed.</param>
    private void GiveTurns(NodeId peer)
    {
        List<SnapshotProgress> begun = [];
        lock (_lock)
        {
            foreach (SnapshotProgress progress in _all)
            {
                if (_sending.Count >= _maxSending) break;
                if (progress.IsWaiting) Begin(progress);
            }

            bool hasTurn = _sending.Exists(one => one.Peer == peer);
            if (!hasTurn && _all.Find(one => one.Peer == peer && one.IsWaiting) is { } oldest) Begin(oldest);
        }

        foreach (SnapshotProgress progress in begun) progress.Turn!();

        void Begin(SnapshotProgress progress)
        {
            progress.Begin();
            _sending.Add(progress);
            begun.Add(progress);
        }
    }

    private CounterSeries Counter(bool isSending, bool isDone) =>
        _endedTransfers.Of(isSending ? "sent" : "received", isDone ? "done" : "cut-off");

    private int Running(bool isSending) => All.Count(transfer => transfer.IsSending == isSending && !transfer.IsWaiting);

    private long Remaining(bool isSending) =>
        All.Where(transfer => transfer.IsSending == isSending).Sum(transfer => transfer.BytesTotal - transfer.BytesDone);
}

/// <summary>The progress of one transfer. Its actor updates it; any thread may read it.</summary>
internal sealed class SnapshotProgress : IDisposable
{
    private readonly SnapshotTransfers _transfers;
    private readonly TopicPartition _partition;
    private long _beganAt; // 0 while the transfer waits for its turn, so Begin stores at least 1.
    private long _bytesDone;
    private long _bytesTotal;

    public SnapshotProgress(SnapshotTransfers transfers, TopicPartition partition, NodeId peer, Action? turn)
    {
        _transfers = transfers;
        _partition = partition;
        Peer = peer;
        Turn = turn;
        if (turn is null) Begin();
    }

    /// <summary>Called when an outgoing transfer may begin. Null for an incoming transfer, which begins at once.</summary>
    public Action? Turn { get; }

    public NodeId Peer { get; }

    public bool IsSending => Turn is not null;

    /// <summary>As far as known.</summary>
    public long BytesLeft => Math.Max(0, Volatile.Read(ref _bytesTotal) - Volatile.Read(ref _bytesDone));

    public bool IsWaiting => Volatile.Read(ref _beganAt) == 0;

    /// <summary>False if the transfer was cut off. Set before the disposal.</summary>
    public bool IsDone { get; set; }

    public SnapshotTransferStatus Status
    {
        get
        {
            long began = Volatile.Read(ref _beganAt);
            long done = Volatile.Read(ref _bytesDone);
            long total = Math.Max(done, Volatile.Read(ref _bytesTotal));
            TimeSpan elapsed = began == 0 ? TimeSpan.Zero : _transfers.Time.GetElapsedTime(began);
            TimeSpan? remaining = done > 0 && total > 0 ? elapsed * ((double)(total - done) / done) : null;
            return new SnapshotTransferStatus(_partition, Peer, IsSending, began == 0, done, total, elapsed, remaining);
        }
    }

    public void Begin() => Volatile.Write(ref _beganAt, Math.Max(1, _transfers.Time.GetTimestamp()));

    public void SetRemaining(long bytes) => Volatile.Write(ref _bytesTotal, _bytesDone + bytes);

    public void Advance(long bytes)
    {
        Volatile.Write(ref _bytesDone, _bytesDone + bytes);
        _transfers.CountBytes(this, bytes);
    }

    public void Dispose() => _transfers.Ended(this);
}
