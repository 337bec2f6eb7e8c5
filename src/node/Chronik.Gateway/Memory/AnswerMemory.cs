namespace Chronik.Gateway.Memory;

/// <summary>Memory that a large decoded request or a large answer holds until <see cref="AnswerMemory.Return"/>.</summary>
internal sealed class AnswerLease(Action close, bool waitsForClient, long bytes, long since)
{
    public long Bytes => bytes;

    /// <summary>True when this node waits for the client, not the client for this node.</summary>
    public bool WaitsForClient => waitsForClient;

    public long Since => since;

    /// <summary>Closes the connection that holds the memory.</summary>
    public Action Close => close;

    /// <summary>The place in the list of held leases; null once the memory was given back, or its connection is being closed.</summary>
    public LinkedListNode<AnswerLease>? Node { get; set; }
}

/// <summary>
/// Memory for large decoded requests, and for large answers until they are sent. Taking never blocks. When memory is short, the connections
/// that have held some for longest without reading are closed, so that clients that read their answers find room. Thread-safe.
/// </summary>
/// <remarks>
/// Invariant: held memory, and memory of connections that are being closed, together never exceed the limit. The last quarter is for new
/// requests and answers while those connections close.
/// </remarks>
/// <param name="grace">How long each client may always take to read.</param>
/// <param name="timeout">How long a client may take while more than half of the memory is in use.</param>
internal sealed class AnswerMemory(long limit, TimeSpan grace, TimeSpan timeout, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<AnswerLease> _held = new();
    private long _heldBytes;
    private long _evictedBytes;

    public long InUse
    {
        get
        {
            lock (_lock) return _heldBytes + _evictedBytes;
        }
    }

    /// <summary>Returns null when there is no room.</summary>
    /// <param name="waitsForClient">True when only the client can end the lease: by reading, or by ending its long poll.</param>
    /// <param name="close">Closes the connection that holds the memory. Called on any thread.</param>
    public AnswerLease? TryTake(long bytes, bool waitsForClient, Action close)
    {
        List<AnswerLease>? evicted = null;
        AnswerLease? lease = null;
        lock (_lock)
        {
            long evictAbove = limit - (limit / 4);
            LinkedListNode<AnswerLease>? node = _held.First;
            while (node is not null && _heldBytes + bytes > evictAbove)
            {
                LinkedListNode<AnswerLease>? next = node.Next;
                if (time.GetElapsedTime(node.Value.Since) < grace) break;
                if (node.Value.WaitsForClient) Evict(node.Value, ref evicted);
                node = next;
            }

            if (_heldBytes + _evictedBytes + bytes <= limit)
            {
                lease = new AnswerLease(close, waitsForClient, bytes, time.GetTimestamp());
                lease.Node = _held.AddLast(lease);
                _heldBytes += bytes;
            }
        }

        Close(evicted);
        return lease;
    }

    /// <summary>Call once for each lease.</summary>
    public void Return(AnswerLease lease)
    {
        lock (_lock)
        {
            if (lease.Node is { } node)
            {
                _held.Remove(node);
                lease.Node = null;
                _heldBytes -= lease.Bytes;
            }
            else
            {
                _evictedBytes -= lease.Bytes;
            }

            Model.Invariant.Require(_heldBytes >= 0 && _evictedBytes >= 0);
        }
    }

    /// <summary>While more than half is in use, closes the connections that have held memory for longer than the timeout.</summary>
    public void CloseOverdueHolders()
    {
        List<AnswerLease>? evicted = null;
        lock (_lock)
        {
            while (_heldBytes > limit / 2 && _held.First is { } oldest && time.GetElapsedTime(oldest.Value.Since) > timeout)
                Evict(oldest.Value, ref evicted);
        }

        Close(evicted);
    }

    private void Evict(AnswerLease lease, ref List<AnswerLease>? evicted)
    {
        _held.Remove(lease.Node!);
        lease.Node = null;
        _heldBytes -= lease.Bytes;
        _evictedBytes += lease.Bytes;
        (evicted ??= []).Add(lease);
    }

    private static void Close(List<AnswerLease>? evicted)
    {
        foreach (AnswerLease lease in evicted ?? []) lease.Close();
    }
}
