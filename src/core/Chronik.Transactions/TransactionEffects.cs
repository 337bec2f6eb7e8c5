using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Transactions;

/// <summary>
/// Asks the caller to write the end of a transaction into partitions. The caller reports each partition's answer with
/// <see cref="TransactionCoordinator.Marked"/>.
/// </summary>
/// <param name="Decision">The offset of the decision. A partition accepts only a higher one than before.</param>
/// <param name="IsRaised">True if the marker's epoch is higher than that of the transaction.</param>
/// <param name="Partitions">At least one.</param>
internal sealed record TransactionMarker(
    string TransactionalId, long Decision, long ProducerId, short ProducerEpoch, bool IsCommit, bool IsRaised,
    IReadOnlyList<TopicPartition> Partitions)
{
    /// <summary>The time of the decision, which is also the markers' timestamp, in milliseconds since 1970.</summary>
    public long DecidedAtMs { get; init; } = -1;
}

internal sealed class TransactionEffects : CoordinatorEffects
{
    public List<TransactionMarker> Markers { get; } = [];

    /// <summary>True if a request waits for producer ids. Supply them with <see cref="TransactionCoordinator.AddProducerIds"/>.</summary>
    public bool NeedsProducerIds { get; internal set; }

    public override void Clear()
    {
        base.Clear();
        Markers.Clear();
        NeedsProducerIds = false;
    }
}
