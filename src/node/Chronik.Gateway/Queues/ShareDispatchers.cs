using Chronik.Model;

namespace Chronik.Gateway.Queues;

/// <summary>The dispatchers of the share groups that read from this node. Drops what they no longer use. Thread-safe.</summary>
internal sealed class ShareDispatchers(GatewayLimits limits, TimeProvider time)
{
    public static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, ShareDispatcher> _byGroup = [];
    private ITimer? _sweeps; // Ends with the last dispatcher, so a node that has stopped leaves no timer.

    /// <summary>For the batches that all groups keep.</summary>
    public MemoryAccount Memory { get; } = new(limits.ShareBatchMemory);

    /// <summary>Begins a fetch. Call <see cref="Leave"/> at its end.</summary>
    public ShareDispatcher Enter(string groupId)
    {
        lock (_lock)
        {
            if (!_byGroup.TryGetValue(groupId, out ShareDispatcher? dispatcher))
            {
                dispatcher = new ShareDispatcher(groupId, Memory, time);
                _byGroup.Add(groupId, dispatcher);
                _sweeps ??= time.CreateTimer(_ => Sweep(), null, SweepInterval, SweepInterval);
            }

            dispatcher.Fetches++;
            return dispatcher;
        }
    }

    public void Leave(ShareDispatcher dispatcher)
    {
        lock (_lock)
        {
            dispatcher.Fetches--;
            DropIfUnused(dispatcher);
        }
    }

    private void Sweep()
    {
        lock (_lock)
        {
            foreach (ShareDispatcher dispatcher in _byGroup.Values)
            {
                dispatcher.Sweep();
                DropIfUnused(dispatcher);
            }

            if (_byGroup.Count > 0) return;
            _sweeps?.Dispose();
            _sweeps = null;
        }
    }

    private void DropIfUnused(ShareDispatcher dispatcher)
    {
        if (dispatcher is { Fetches: 0, HasReaders: false }) _byGroup.Remove(dispatcher.GroupId);
    }
}
