namespace Chronik.Model;

/// <summary>A range of committed records that an object store holds as one object. Its values form the object's name.</summary>
/// <param name="Next">The offset after the last record.</param>
/// <param name="Epoch">
/// The epoch of the leader that wrote the object, so no two leaders write the same one. A joined object has that of its last part.
/// </param>
/// <param name="LogStart">The partition's log start offset at that time.</param>
/// <param name="Bytes">Size of the batches; 0 if unknown.</param>
/// <param name="MaxTimestamp">
/// The largest timestamp, or the time of the copy for records without timestamps. If <paramref name="Bytes"/> is 0 it is unknown, and
/// retention time does not apply.
/// </param>
internal readonly record struct RemoteRange(
    KafkaOffset First, KafkaOffset Next, LeaderEpoch Epoch, KafkaOffset LogStart, long Bytes = 0, long MaxTimestamp = long.MaxValue)
{
    /// <summary>0 for the first upload of these records. A leader numbers rewritten and joined objects, so each has its own name.</summary>
    internal long Number { get; init; }

    /// <summary>The epoch of the leader that has joined smaller objects into this one; 0 for other objects.</summary>
    internal int JoinedIn { get; init; }

    /// <summary>True if the object has exactly the batches of its parts, so either can stand in for the other.</summary>
    internal bool IsJoined => JoinedIn > 0;

    /// <summary>True if the leader has copied a compacted log again. The object may lack tombstones for records in older ones.</summary>
    internal bool IsRewritten => Number > 0 && !IsJoined;

    /// <summary>The epoch of the leader that wrote this very object.</summary>
    internal int WrittenIn => IsJoined ? JoinedIn : Epoch.Value;

    /// <summary>Sorts rewritten and joined objects by the time of their writing.</summary>
    internal (int Epoch, long Number) Order => (WrittenIn, Number);

    /// <summary>
    /// The offset after the last record or marker of a transaction. 0 if there is none, and below level 7. A rewritten object has
    /// it only for records that the store did not have before.
    /// </summary>
    internal KafkaOffset TransactionsTo { get; init; }

    internal bool HasTransactions => TransactionsTo > KafkaOffset.Zero;

    internal bool Overlaps(RemoteRange other) => First < other.Next && other.First < Next;

    internal bool Contains(RemoteRange other) => First <= other.First && other.Next <= Next;

    /// <summary>True if this object can end the part of a log that a recovery has kept. A rewrite's objects need their list.</summary>
    internal bool IsUploadEndingAt(KafkaOffset end) => Next == end && !IsRewritten;

    internal bool IsOfClusterBefore(int epoch) => RecoveryGaps.IsRecoveryBetween(Epoch.Value, epoch);

    internal bool IsOfSameCluster(RemoteRange other) => !IsOfClusterBefore(other.Epoch.Value) && !other.IsOfClusterBefore(Epoch.Value);
}
