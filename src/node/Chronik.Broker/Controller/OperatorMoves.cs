using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>
/// Remembers when an operator last placed partitions. The balancer then waits; otherwise it would undo an uneven placement within seconds.
/// Kept only in this node's memory: another controller does not know it, but it still counts if this node takes over again. Thread-safe.
/// </summary>
internal sealed class OperatorMoves(TimeProvider time)
{
    /// <summary>How long the balancer waits.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(10);

    private volatile Placement? _last;

    /// <summary>The timestamp of the last placement; null without one.</summary>
    public long? LastAt => _last?.At;

    /// <summary>Records a command that was carried out. Cancelling a move does not count.</summary>
    public void RecordIfPlacement(MetadataCommand command, MetadataImage image)
    {
        if (command is AlterReassignments { IsFromBalancer: false } moves && moves.Items.Any(item => item.Target is not null))
            _last = new Placement(time.GetTimestamp(), [.. image.Brokers.Keys]);
    }

    /// <summary>True while the last placement is recent and no broker has joined since.</summary>
    public bool IsInGracePeriod(MetadataImage image) =>
        _last is { } last && time.GetElapsedTime(last.At) < GracePeriod && image.Brokers.Keys.All(last.Brokers.Contains);

    private sealed record Placement(long At, HashSet<NodeId> Brokers);
}
