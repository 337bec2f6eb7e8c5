namespace Chronik.Client;

/// <summary>Lends connections to requests that may wait for long, such as fetches. Thread-safe.</summary>
internal sealed class ConnectionPool(Func<string, Task<ClientConnection>> open) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly HashSet<ClientConnection> _all = [];
    private readonly Dictionary<string, ClientConnection> _idle = [];
    private bool _isDisposed;

    /// <summary>Returns a connection for the caller alone, who then calls <see cref="Return"/> or <see cref="Close"/>.</summary>
    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    public async Task<ClientConnection> BorrowAsync(string address)
    {
        lock (_lock)
        {
            if (_idle.Remove(address, out ClientConnection? idle)) return idle;
        }

        ClientConnection opened = await open(address);
        lock (_lock)
        {
            if (_isDisposed) opened.Dispose();
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _all.Add(opened);
            return opened;
        }
    }

    public void Return(ClientConnection connection)
    {
        lock (_lock)
        {
            if (!_idle.TryAdd(connection.Address, connection)) Close(connection);
        }
    }

    public void Close(ClientConnection connection)
    {
        lock (_lock) _all.Remove(connection);
        connection.Dispose();
    }

    /// <summary>Also closes the borrowed connections.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            foreach (ClientConnection connection in _all.ToArray()) Close(connection);
        }
    }
}
