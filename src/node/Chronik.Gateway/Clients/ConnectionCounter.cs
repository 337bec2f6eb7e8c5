using Chronik.Model;

namespace Chronik.Gateway.Clients;

/// <summary>
/// The counts of one connection. Only the connection's thread writes them, so they need no atomic operation. The
/// <see cref="ClientTable"/> collects them from time to time.
/// </summary>
internal sealed class ConnectionCounter(ClientKey key)
{
    private long _bytesIn;
    private long _bytesOut;
    private long _requests;
    private long _errors;
    private long _pausedUntil;
    private volatile KafkaError _lastError;
    private ClientCounts _collected;

    /// <summary>Guarded by the table's lock.</summary>
    public ClientKey Key { get; set; } = key;

    public KafkaError LastError => _lastError;

    /// <summary>The end of the last pause that a quota has set, as a timestamp of the table's clock; 0 if there was none.</summary>
    public long PausedUntil
    {
        get => Volatile.Read(ref _pausedUntil);
        set => Volatile.Write(ref _pausedUntil, value);
    }

    /// <summary>Counts one request.</summary>
    public void Count(int bytesIn, int bytesOut, KafkaError error)
    {
        Volatile.Write(ref _bytesIn, _bytesIn + bytesIn);
        Volatile.Write(ref _bytesOut, _bytesOut + bytesOut);
        Volatile.Write(ref _requests, _requests + 1);
        if (error == KafkaError.None) return;
        _lastError = error;
        Volatile.Write(ref _errors, _errors + 1);
    }

    /// <summary>
    /// Returns the bytes, requests and errors of this connection that the table has not collected yet. The caller holds the table's lock.
    /// </summary>
    public ClientCounts Collect()
    {
        ClientCounts before = _collected;
        _collected = new ClientCounts(
            Volatile.Read(ref _bytesIn), Volatile.Read(ref _bytesOut), Volatile.Read(ref _requests), Volatile.Read(ref _errors));
        return _collected - before;
    }
}
