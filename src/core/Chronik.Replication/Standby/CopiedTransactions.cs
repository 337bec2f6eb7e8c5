using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A transaction that is open in a standby's replica of a partition when the standby takes over.</summary>
/// <param name="LastMarkerMs">The time of the producer's last marker in that partition; -1 if it has none.</param>
internal sealed record CopiedTransaction(PartitionId Partition, long ProducerId, short Epoch, long LastMarkerMs)
{
    /// <summary>False if the transaction is aborted.</summary>
    public bool IsCommitted { get; init; }
}

/// <summary>How transactions end when a standby takes over.</summary>
/// <param name="Open">The transactions that are open in its replicas.</param>
/// <param name="Logs">The partitions of <c>__transaction_state</c>.</param>
internal sealed record CopiedTransactions(IReadOnlyList<CopiedTransaction> Open, IReadOnlyCollection<PartitionId> Logs)
{
    public static readonly CopiedTransactions None = new([], []);
}
