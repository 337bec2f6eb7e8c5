namespace Chronik.Model;

/// <summary>A range of committed records that an object store holds as one object. Its values form the object's name.</summary>
/// <param name="Next">The offset after the last record.</param>
/// <param name="Epoch">The epoch of the leader that wrote the object. So no two leaders write the same object.</param>
/// <param name="LogStart">The partition's log start offset at that time.</param>
/// <param name="Bytes">Size of the batches; 0 if unknown.</param>
/// <param name="MaxTimestamp">
/// The largest timestamp, or the time of the copy for records without timestamps. If <paramref name="Bytes"/> is 0 it is unknown, and
/// retention time does not apply.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RemoteRange(
    KafkaOffset First, KafkaOffset Next, LeaderEpoch Epoch, KafkaOffset LogStart, long Bytes = 0, long MaxTimestamp = long.MaxValue)
{
    /// <summary>
    /// 0 for the first upload of these records. Above 0 if the leader has copied a compacted log again: it numbers those objects, so that
    /// each has its own name. Such an object may lack the tombstones for records in older objects.
    /// </summary>
    internal long Rewrite { get; init; }

    internal bool IsRewritten => Rewrite > 0;

    /// <summary>
    /// The offset after the last record or marker of a transaction. 0 if there is none, and below level 7. A rewritten object has
    /// it only for records that the store did not have before.
    /// </summary>
    internal KafkaOffset TransactionsTo { get; init; }

    internal bool HasTransactions => TransactionsTo > KafkaOffset.Zero;
}
