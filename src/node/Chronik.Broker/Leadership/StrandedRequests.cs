using Chronik.Broker.Fitness;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>
/// Says when clients may wait in vain: this node is stalled, and leaders have changed. A blocked replica does not learn that it was
/// replaced, so it would refuse their requests only when it runs again. Thread-safe.
/// </summary>
internal sealed class StrandedRequests
{
    private readonly PeerHub _peers;

    public StrandedRequests(PeerHub peers)
    {
        _peers = peers;
        peers.Fitness.Changed += OnFitnessChanged;
        peers.Leaders.Changed += _ => RaiseIfStalled();
    }

    /// <summary>Raised on any thread, for each change. Handlers must not block.</summary>
    public event Action? Found;

    private void OnFitnessChanged(NodeId node, FitnessReport report)
    {
        if (node == _peers.Self) RaiseIfStalled(); // Busy partitions may have new leaders already.
    }

    private void RaiseIfStalled()
    {
        if (_peers.Fitness.Of(_peers.Self).IsStalled && _peers.HasFitPeer) Found?.Invoke();
    }
}
