namespace Chronik.Client;

/// <summary>Each kind has its own connection to a broker, because a broker's answers wait for the earlier ones.</summary>
internal enum Traffic
{
    /// <summary>Metadata and settings, which a broker knows at once.</summary>
    Lookups,

    /// <summary>New topics and producer ids, for which a broker may have to wait for the controller.</summary>
    Changes,

    Writes,

    /// <summary>Writes to partitions whose last attempt has failed slowly.</summary>
    StalledWrites,
}

/// <summary>
/// The connections that all topics of an application use. After a failure, one dial at a time tries the broker again, with a growing pause.
/// Meanwhile its users fail at once, and can do other work. Thread-safe.
/// </summary>
/// <param name="answerTimeout">A broker that is silent for this time counts as lost.</param>
internal sealed class SharedConnections(IDialer dialer, TimeSpan answerTimeout) : IDisposable
{
    // Long enough for a broker that is back, also with TLS and a login in another region.
    private static readonly TimeSpan RedialPatience = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Address, Traffic Traffic), Dial> _dials = [];
    private readonly Dictionary<string, Outage> _outages = [];
    private readonly CancellationTokenSource _disposed = new(); // Without a timer, it needs no disposal.

    /// <summary>An unused connection is closed after this time, before the broker does so (connections.max.idle.ms).</summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Opens connections that the caller owns. They, too, are closed when idle, and not tried during an outage.</summary>
    public IDialer Own => new Dialer(dialer, OpenOwnAsync);

    public IDialer For(Traffic traffic) => new Dialer(dialer, (address, stop) => GetAsync(address, traffic, stop).AsTask());

    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    /// <exception cref="ClientException">The broker refuses this client.</exception>
    public async ValueTask<ClientConnection> GetAsync(string address, Traffic traffic, CancellationToken stop)
    {
        Dial? dial;
        Outage? outage;
        lock (_lock)
        {
            dial = _dials.GetValueOrDefault((address, traffic));
            if (dial?.Open is { } open) return open;
            outage = _outages.GetValueOrDefault(address);
            if (dial is null or { Result.IsCompleted: true })
                dial = outage is { End.HasPassed: false } ? null : StartDial(address, traffic);
        }

        if (outage is null) return await dial!.Result.WaitAsync(stop);
        if (dial is not null) await ((Task)dial.Result.WaitAsync(dial.PatienceEnd.Left, stop)).Quietly();
        stop.ThrowIfCancellationRequested();
        if (dial is null) throw CopyOf(outage.Cause);

        // The broker may accept a dial that has not ended, so its earlier refusal is reported as temporary.
        return dial.Open ?? throw CopyOf(dial.Result.Exception?.InnerException ?? new IOException(outage.Cause.Message));
    }

    public void Dispose() => _disposed.Cancel();

    // An exception that is thrown again and again would collect all those stack traces.
    private static Exception CopyOf(Exception cause) => cause is ClientException refusal
        ? new ClientException(refusal.Message) { IsWrongLogin = refusal.IsWrongLogin, IsTemporary = refusal.IsTemporary }
        : new ConnectionLostException(null, cause.Message);

    private Dial StartDial(string address, Traffic traffic)
    {
        using AsyncFlowControl alone = ExecutionContext.SuppressFlow(); // The connection must not keep its first user's span or request.
        Dial dial = new(Task.Run(() => DialAsync(address, traffic)));
        _dials[(address, traffic)] = dial;
        return dial;
    }

    private async Task<ClientConnection> DialAsync(string address, Traffic traffic)
    {
        try
        {
            _disposed.Token.ThrowIfCancellationRequested();
            ClientConnection connection = await dialer.OpenAsync(address, answerTimeout, _disposed.Token);
            connection.IsShared = true;
            await connection.GreetAsync(); // The machine of a frozen broker accepts connections, too.
            lock (_lock) _outages.Remove(address);
            _ = WatchAsync(connection, traffic);
            return connection;
        }
        catch (Exception e) when (e is ConnectionLostException or ClientException)
        {
            OnFailed(address, e);
            throw;
        }
    }

    private async Task WatchAsync(ClientConnection connection, Traffic traffic)
    {
        await connection.CloseWhenIdleAsync(MaxIdle, _disposed.Token);
        if (!connection.WasSilent || traffic == Traffic.Changes) return;

        // The broker's other connections would each make their users wait as long.
        string reason = await connection.Closed;
        OnFailed(connection.Address, new ConnectionLostException(null, reason));
        ClientConnection?[] others;
        lock (_lock) others = [.. _dials.Where(one => one.Key.Address == connection.Address).Select(one => one.Value.Open)];
        foreach (ClientConnection? other in others) other?.GiveUp(reason);
    }

    private void OnFailed(string address, Exception cause)
    {
        lock (_lock) _outages[address] = new(cause, (_outages.GetValueOrDefault(address)?.Failures ?? 0) + 1);
    }

    private async Task<ClientConnection> OpenOwnAsync(string address, CancellationToken stop)
    {
        await GetAsync(address, Traffic.Lookups, stop); // Fails at once during an outage.
        ClientConnection connection = await dialer.OpenAsync(address, answerTimeout, stop);
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(() => connection.CloseWhenIdleAsync(MaxIdle, _disposed.Token), stop);
        return connection;
    }

    private sealed class Dialer(IDialer inner, Func<string, CancellationToken, Task<ClientConnection>> open) : DelegatingDialer(inner)
    {
        public override Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop) => open(address, stop);
    }

    private sealed record Dial(Task<ClientConnection> Result)
    {
        public Deadline PatienceEnd { get; } = Deadline.In(RedialPatience);

        public ClientConnection? Open => Result is { IsCompletedSuccessfully: true, Result: { IsClosed: false } open } ? open : null;
    }

    private sealed record Outage(Exception Cause, int Failures)
    {
        public Deadline End { get; } = Deadline.In(RetryTimeout.BackoffAfter(Failures));
    }
}
