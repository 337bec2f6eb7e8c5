using System.Net;
using Chronik.Gateway.Access;
using Chronik.Gateway.Diagnostics;
using Chronik.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Gateway;

/// <summary>Decides which connections are served, by the limits of the process, of Kafka's settings and of quotas. Thread-safe.</summary>
/// <param name="services">The node's settings and quotas.</param>
/// <param name="files">How many connections the process has file descriptors for now; null for no such limit.</param>
/// <param name="openFiles">The process's limit of open files, for messages.</param>
internal sealed class ConnectionLimits(GatewayServices services, Func<int>? files, int openFiles)
{
    // An estimate of the objects and buffers of a connection that waits. Its requests and answers have their own accounts.
    private const int PlainBytes = 16 << 10;
    private const int TlsBytes = 56 << 10;

    /// <summary>A refused connection is closed after this time at the latest, because it needs a file descriptor until then.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _openByHost = []; // The number of open connections.
    private readonly LogLimiter _addressWarnings = new(services.Time, TimeSpan.FromMinutes(1));
    private readonly LogLimiter _fullWarnings = new(services.Time, TimeSpan.FromMinutes(1));
    private long _openBytes;

    private ConnectionSettings Settings => services.Settings.Connections;

    /// <summary>Counts a connection. Call <see cref="Leave"/> with the result when the connection has ended.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="open">The open connections of the node, with this one.</param>
    public Admission Enter(ConnectionContext connection, long open)
    {
        int bytes = connection.Features.Get<ITlsConnectionFeature>() is null ? PlainBytes : TlsBytes;
        bool hasMemory = Interlocked.Add(ref _openBytes, bytes) <= services.Limits.ConnectionMemory
            || connection.Features.Get<InProcess>() is not null;
        return (IsFull(connection, open, hasMemory) ? Admission.Refused(TimeSpan.Zero) : CountAddress(connection)) with { Bytes = bytes };
    }

    /// <summary>The connection has ended.</summary>
    public void Leave(in Admission admission)
    {
        Interlocked.Add(ref _openBytes, -admission.Bytes);
        if (admission.Host is not { } host) return;
        lock (_lock)
        {
            if (_openByHost[host] == 1) _openByHost.Remove(host);
            else _openByHost[host]--;
        }
    }

    private Admission CountAddress(ConnectionContext connection)
    {
        if (IsExempt(connection) || connection.RemoteEndPoint is not IPEndPoint { Address: { } address }) return Admission.Unlimited;
        string host = Client.HostOf(address.GetAddressBytes());
        int max = Settings.MaxOf(host);
        lock (_lock)
        {
            int others = _openByHost.GetValueOrDefault(host);
            if (others < max)
            {
                long waitMs = services.Quotas.CountConnection(host);
                if (waitMs > 0) return Admission.Refused(TimeSpan.FromMilliseconds(Math.Min(waitMs, LongestWait.TotalMilliseconds)));
                _openByHost[host] = others + 1;
                return new Admission(IsServed: true, TimeSpan.Zero, host);
            }
        }

        WarnAboutAddress(connection, max);
        return Admission.Refused(TimeSpan.Zero);
    }

    private bool IsExempt(ConnectionContext connection) => connection.Features.Get<InProcess>() is not null
        || (Settings.ExemptListener is { } exempt && connection.Features.Get<ListenerInfo>()?.Name == exempt);

    /// <summary>Whether the node has more connections than its lowest limit allows. Warns once a minute for each limit.</summary>
    private bool IsFull(ConnectionContext connection, long open, bool hasMemory)
    {
        int max = services.Limits.MaxConnections;
        Bound lowest = new(GatewayLimits.MaxConnectionsKey, max, max);
        if (files?.Invoke() is { } maxByFiles && maxByFiles < lowest.Max) lowest = new("ulimit -n", maxByFiles, openFiles);
        if (Settings.Max < lowest.Max && !IsExempt(connection)) lowest = new("max.connections", Settings.Max, Settings.Max);
        if (!hasMemory && open <= lowest.Max) lowest = new("a quarter of the heap", (int)open - 1, services.Limits.ConnectionMemory);
        if (open <= lowest.Max) return false;
        if (_fullWarnings.Allows(lowest.Key))
            Log.TooManyConnections(services.Log, connection.RemoteEndPoint, lowest.Max, lowest.Key, lowest.Limit);
        return true;
    }

    private void WarnAboutAddress(ConnectionContext connection, int max)
    {
        if (_addressWarnings.Allows()) Log.TooManyOfAddress(services.Log, connection.RemoteEndPoint, max);
    }

    /// <summary>The setting <paramref name="Key"/> = <paramref name="Limit"/> allows <paramref name="Max"/> connections.</summary>
    private readonly record struct Bound(string Key, int Max, long Limit);
}

/// <summary>The decision about a new connection.</summary>
/// <param name="IsServed">False: it has to be closed.</param>
/// <param name="Wait">How long to wait before it is closed.</param>
/// <param name="Host">The address that the connection counts for; null when it counts for none.</param>
internal readonly record struct Admission(bool IsServed, TimeSpan Wait, string? Host)
{
    public static readonly Admission Unlimited = new(IsServed: true, TimeSpan.Zero, Host: null);

    /// <summary>The memory that the connection counts for.</summary>
    public int Bytes { get; init; }

    public static Admission Refused(TimeSpan wait) => new(IsServed: false, wait, Host: null);
}
