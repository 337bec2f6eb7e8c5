using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>To /user/chronik/rpc: answer with <see cref="MetadataPropagated"/> once clients see the metadata up to an offset.</summary>
internal sealed record AwaitMetadata(long End) : IRpcMessage;

internal sealed record MetadataPropagated : IRpcMessage;

/// <summary>
/// Waits until all nodes know a new topic. A group's member gets its assignment only once, and asks any node for the leaders. Some clients
/// give up a topic if the node that they ask does not know it. Thread-safe.
/// </summary>
internal sealed class MetadataPropagation(NodeContext node, LocalPartitions partitions, NodeRpcClient rpc)
{
    /// <summary>The longest time for which a slow node delays the groups of all others.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private (KafkaOffset End, Task Propagated) _last = (KafkaOffset.Unknown, Task.CompletedTask); // All coordinators ask at the same time.

    /// <summary>Completes when every node that is alive shows the metadata that this one has now. Never fails.</summary>
    public Task WaitAsync()
    {
        if (partitions.Find(PartitionId.Metadata) is not { } log) return Task.CompletedTask;
        KafkaOffset end = log.View.HighWatermark;
        lock (_lock)
        {
            if (end > _last.End) _last = (end, AskAllAsync(end));
            return _last.Propagated;
        }
    }

    private async Task AskAllAsync(KafkaOffset end)
    {
        IEnumerable<Task> answers = node.Metadata.Image.Brokers.Keys.Select(broker =>
            broker == node.Self ? node.Metadata.WaitForAsync(end, MaxWait) : rpc.AskAsync(broker, new AwaitMetadata(end.Value)));
        await Task.WhenAll(answers).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
