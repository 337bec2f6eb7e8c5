using Chronik.Model;

namespace Chronik.Gateway.Clients;

/// <summary>
/// The counts of one connection. Only the connection's thread writes them, so they need no atomic operation. The
/// <see cref="ClientTable"/> collects them from time to time.
/// </summary>
internal sealed class ConnectionCounter(ClientLabel name)
{
    private long _bytesIn;
    private long _bytesOut;
    private long _requests;
    private long _errors;
    private volatile KafkaError _lastError;
    private ClientCounts _collected;

    /// <summary>Guarded by the table's lock.</summary>
    public ClientLabel Name { get; set; } = name;

    public KafkaError LastError => _lastError;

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

    /// <summary>Returns what was counted since the last call. Call it under the table's lock.</summary>
    public ClientCounts Collect()
    {
        ClientCounts before = _collected;
        _collected = new ClientCounts(
            Volatile.Read(ref _bytesIn), Volatile.Read(ref _bytesOut), Volatile.Read(ref _requests), Volatile.Read(ref _errors));
        return _collected - before;
    }
}
