using Akka.Event;

namespace Chronik.Broker.Transport;

/// <summary>
/// Logs peers that this node cannot talk to, with the reason. They may retry every second, so each is logged at most once an hour.
/// </summary>
internal sealed class RejectedPeerLog(ILoggingAdapter log)
{
    private readonly LogLimiter _limiter = new(TimeProvider.System, TimeSpan.FromHours(1));

    /// <param name="node">The peer's address, as HOST:PORT.</param>
    /// <param name="reason">Continues a sentence that begins with the peer's address.</param>
    public void Report(string node, string reason)
    {
        // The quoted part is the peer's choice. It must not use up the lines of other peers.
        (string, string) subject = (node[..Math.Max(0, node.LastIndexOf(':'))], reason.Split('"')[0]);
        if (_limiter.Allows(subject)) log.Warning("The node at {0} {1}", node, reason);
    }
}
