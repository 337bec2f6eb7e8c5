using System.Collections.Concurrent;
using Akka.Event;

namespace Chronik.Broker.Transport;

/// <summary>
/// Logs peers that this node cannot talk to, with the reason. They may retry every second, so each is logged at most once an hour.
/// </summary>
internal sealed class RejectedPeerLog(ILoggingAdapter log)
{
    private const int Most = 1_000;

    private static readonly TimeSpan Again = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<(string Host, string Reason), long> _said = new();

    /// <param name="node">The peer's address, as HOST:PORT.</param>
    /// <param name="reason">Continues a sentence that begins with the peer's address.</param>
    public void Report(string node, string reason)
    {
        (string, string) known = (node[..Math.Max(0, node.LastIndexOf(':'))], reason);
        long now = Environment.TickCount64;
        if (_said.TryGetValue(known, out long saidAt) && now - saidAt < Again.TotalMilliseconds) return;
        if (_said.Count >= Most) _said.Clear();
        _said[known] = now;
        log.Warning("The node at {0} {1}", node, reason);
    }
}
