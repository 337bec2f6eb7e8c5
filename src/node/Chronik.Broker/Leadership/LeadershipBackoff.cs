using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>
/// Decides which nodes have run for long enough to get leaderships back. A node that fails repeatedly must run longer each time, so that
/// clients need not follow it back and forth. Not thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="first">The required time for a node that is new, or was lost once.</param>
/// <param name="longest">
/// The required time doubles with each loss, up to this limit. A node that runs for this long after its wait starts over without
/// losses. The wait itself proves little: a disk may be slow only while its node leads.
/// </param>
internal sealed class LeadershipBackoff(TimeProvider time, TimeSpan first, TimeSpan longest)
{
    private readonly Dictionary<NodeId, NodeHistory> _nodes = [];

    /// <summary>Records that a node was found or lost.</summary>
    public void OnLivenessChanged(NodeId node, bool isAlive)
    {
        NodeHistory before = _nodes.GetValueOrDefault(node);
        bool forgetsLosses = HasRunFor(before, WaitAfter(before.Losses) + longest);
        int losses = forgetsLosses ? 0 : before.Losses;
        _nodes[node] = isAlive ? new NodeHistory(time.GetTimestamp(), losses) : new NodeHistory(null, losses + 1);
    }

    /// <summary>Records a node that is present, unless it is already known.</summary>
    public void AddIfUnknown(NodeId node)
    {
        if (!_nodes.ContainsKey(node)) OnLivenessChanged(node, isAlive: true);
    }

    public bool IsSteady(NodeId node) =>
        _nodes.TryGetValue(node, out NodeHistory history) && HasRunFor(history, WaitAfter(history.Losses));

    private TimeSpan WaitAfter(int losses) => ExponentialBackoff.After(losses, first, longest);

    private bool HasRunFor(NodeHistory history, TimeSpan duration) =>
        history.AliveSince is { } since && time.GetElapsedTime(since) >= duration;

    private readonly record struct NodeHistory(long? AliveSince, int Losses);
}
