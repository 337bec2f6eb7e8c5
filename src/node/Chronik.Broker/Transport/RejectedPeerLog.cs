using System.Collections.Concurrent;
using Akka.Event;

namespace Chronik.Broker.Transport;

/// <summary>
/// Logs peers that this node cannot talk to, with the reason. They may retry every second, so each is logged at most once an hour.
/// </summary>
internal sealed class RejectedPeerLog(ILoggingAdapter log)
{
    private const int MaxEntries = 1_000;

    private static readonly TimeSpan RepeatInterval = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<(string Host, string Reason), long> _loggedAt = new();

    /// <param name="node">The peer's address, as HOST:PORT.</param>
    /// <param name="reason">Continues a sentence that begins with the peer's address.</param>
    public void Report(string node, string reason)
    {
        (string, string) key = (node[..Math.Max(0, node.LastIndexOf(':'))], reason);
        long now = Environment.TickCount64;
        if (_loggedAt.TryGetValue(key, out long loggedAt) && now - loggedAt < RepeatInterval.TotalMilliseconds) return;
        if (_loggedAt.Count >= MaxEntries) _loggedAt.Clear();
        _loggedAt[key] = now;
        log.Warning("The node at {0} {1}", node, reason);
    }
}
