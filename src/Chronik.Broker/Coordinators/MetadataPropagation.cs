using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>To /user/chronik/rpc: answer with <see cref="MetadataPropagated"/> once clients see the metadata up to an offset.</summary>
internal sealed record AwaitMetadata(long End) : IRpcMessage;

internal sealed record MetadataPropagated : IRpcMessage;

/// <summary>
/// Waits until all nodes show a new topic. A member hears of its partitions only once, and asks any node for their leaders: some clients
/// give up a topic that this node does not know. Thread-safe.
/// </summary>
internal sealed class MetadataPropagation(NodeContext node, LocalPartitions partitions, NodeRpcClient calls)
{
    /// <summary>The longest time for which a slow node delays the groups of all others.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private (KafkaOffset End, Task Shown) _last = (KafkaOffset.Unknown, Task.CompletedTask); // All coordinators ask at the same time.

    /// <summary>Completes when every node that is alive shows the metadata that this one has now. Never fails.</summary>
    public Task WaitAsync()
    {
        if (node.Metadata.Image.Level < FeatureLevel.Secured || partitions.Find(PartitionId.Metadata) is not { } log)
            return Task.CompletedTask;
        KafkaOffset end = log.View.HighWatermark;
        lock (_lock)
        {
            if (end > _last.End) _last = (end, AskAllAsync(end));
            return _last.Shown;
        }
    }

    private async Task AskAllAsync(KafkaOffset end)
    {
        IEnumerable<Task> answers = node.Metadata.Image.Brokers.Keys.Select(broker =>
            broker == node.Self ? node.Metadata.WaitForAsync(end, MaxWait) : calls.AskAsync(broker, new AwaitMetadata(end.Value)));
        await Task.WhenAll(answers).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
