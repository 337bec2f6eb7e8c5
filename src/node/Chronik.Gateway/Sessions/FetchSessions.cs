using System.Security.Cryptography;
using Chronik.Gateway.Memory;
using Chronik.Model;

namespace Chronik.Gateway.Sessions;

/// <summary>A partition in a fetch session. Fetch names topics up to version 12, and uses topic ids from version 13 on.</summary>
/// <param name="Name">Empty when the request uses topic ids.</param>
internal readonly record struct FetchKey(string Name, TopicId Id, int Partition);

/// <summary>What a client fetches of one partition and, in a session, what the last response said about it.</summary>
internal sealed class FetchItem(FetchKey key)
{
    public FetchKey Key { get; } = key;

    public KafkaOffset Offset { get; set; }

    /// <summary>One batch may exceed it.</summary>
    public int MaxBytes { get; set; }

    /// <summary>The leader epoch that the client knows; -1 for none.</summary>
    public int CurrentLeaderEpoch { get; set; } = -1;

    /// <summary>The epoch of the client's last record; -1 for none.</summary>
    public int LastFetchedEpoch { get; set; } = -1;

    /// <summary>The high watermark that the session last sent to the client.</summary>
    public KafkaOffset SentHighWatermark { get; set; } = KafkaOffset.Unknown;

    /// <summary>The log start offset that the session last sent to the client.</summary>
    public KafkaOffset SentLogStart { get; set; } = KafkaOffset.Unknown;
}

/// <summary>A fetch session (KIP-227): the node remembers what a client fetches, so the client sends only changes.</summary>
/// <remarks>Hold <see cref="Gate"/> while using a session. A client that uses one session on two connections gets an error.</remarks>
internal sealed class FetchSession(int id, bool usesTopicIds, MemoryLease memory)
{
    public const int BytesPerPartition = 200;

    private readonly Dictionary<FetchKey, LinkedListNode<FetchItem>> _byKey = [];
    private readonly LinkedList<FetchItem> _order = new();
    private long _bytes;

    public Lock Gate { get; } = new();

    public MemoryLease Memory => memory;

    /// <summary>Never 0.</summary>
    public int Id { get; } = id;

    /// <summary>True when the client uses topic ids. A session never mixes ids and names.</summary>
    public bool UsesTopicIds { get; } = usesTopicIds;

    /// <summary>The epoch that the next request must have.</summary>
    public int NextEpoch { get; private set; } = 1;

    /// <summary>In milliseconds of the node's monotonic clock.</summary>
    public long LastUsedMs { get; set; }

    public int Count => _order.Count;

    /// <summary>Partitions that had data last are at the end, so that none starves.</summary>
    public IEnumerable<FetchItem> Items => _order;

    /// <summary>False if the node has no memory for the session's partitions.</summary>
    public bool TryReserve() => memory.TryGrowTo(_bytes);

    public FetchItem Upsert(FetchKey key)
    {
        if (_byKey.TryGetValue(key, out LinkedListNode<FetchItem>? node)) return node.Value;
        FetchItem item = new(key);
        _byKey.Add(key, _order.AddLast(item));
        _bytes += BytesOf(key);
        return item;
    }

    public void Forget(FetchKey key)
    {
        if (!_byKey.Remove(key, out LinkedListNode<FetchItem>? node)) return;
        _order.Remove(node);
        _bytes -= BytesOf(key);
    }

    /// <summary>Moves a partition that had data behind the others.</summary>
    public void MoveToEnd(FetchItem item)
    {
        if (!_byKey.TryGetValue(item.Key, out LinkedListNode<FetchItem>? node)) return;
        _order.Remove(node);
        _order.AddLast(node);
    }

    /// <summary>Wraps to 1, because epoch 0 opens a session.</summary>
    public void AdvanceEpoch() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;

    private static int BytesOf(FetchKey key) => BytesPerPartition + (key.Name.Length * sizeof(char));
}

/// <summary>
/// The node's fetch sessions. At a limit, a new session replaces the oldest ones that were unused for 2 minutes. Thread-safe.
/// </summary>
internal sealed class FetchSessions(GatewayLimits limits, TimeProvider time)
{
    private static readonly TimeSpan EvictableAfter = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<int, FetchSession> _sessions = [];
    private readonly MemoryBudget _memory = new(limits.SessionMemory, reserve: 0);

    public int Count
    {
        get
        {
            lock (_lock) return _sessions.Count;
        }
    }

    /// <summary>
    /// Opens a session. Returns null when there is no room, or too many partitions: the client is then served without a session.
    /// </summary>
    public FetchSession? Open(int partitions, bool usesTopicIds)
    {
        if (partitions == 0 || partitions > limits.FetchSessionPartitions) return null;
        lock (_lock)
        {
            if (_sessions.Count >= limits.FetchSessions && !EvictOldest()) return null;
            MemoryLease memory = _memory.NewLease();
            while (!memory.TryGrowTo((long)partitions * FetchSession.BytesPerPartition))
                if (!EvictOldest()) return null;
            int id;
            do id = RandomNumberGenerator.GetInt32(1, int.MaxValue);
            while (_sessions.ContainsKey(id));
            FetchSession session = new(id, usesTopicIds, memory) { LastUsedMs = NowMs };
            _sessions.Add(id, session);
            return session;
        }
    }

    /// <summary>Finds a session and marks it as used.</summary>
    public FetchSession? FindAndTouch(int id)
    {
        lock (_lock)
        {
            if (!_sessions.TryGetValue(id, out FetchSession? session)) return null;
            session.LastUsedMs = NowMs;
            return session;
        }
    }

    public void Close(int id)
    {
        lock (_lock)
        {
            if (_sessions.Remove(id, out FetchSession? session)) session.Memory.Dispose();
        }
    }

    private long NowMs => time.GetTimestamp() / (time.TimestampFrequency / 1000);

    private bool EvictOldest()
    {
        FetchSession? oldest = null;
        foreach (FetchSession session in _sessions.Values)
            if (oldest is null || session.LastUsedMs < oldest.LastUsedMs) oldest = session;
        if (oldest is null || NowMs - oldest.LastUsedMs < EvictableAfter.TotalMilliseconds) return false;
        Close(oldest.Id);
        return true;
    }
}
