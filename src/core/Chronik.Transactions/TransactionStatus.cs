namespace Chronik.Transactions;

/// <summary>The state of a transactional id, with Kafka's numbers.</summary>
internal enum TransactionStatus : sbyte
{
    /// <summary>The id has a producer, which has not started a transaction yet.</summary>
    Empty = 0,

    Ongoing = 1,

    /// <summary>The commit was decided. Some partitions may lack their markers.</summary>
    PrepareCommit = 2,

    /// <summary>The abort was decided. Some partitions may lack their markers.</summary>
    PrepareAbort = 3,

    /// <summary>The last transaction was committed, and all partitions have their markers.</summary>
    CompleteCommit = 4,

    /// <summary>The last transaction was aborted, and all partitions have their markers.</summary>
    CompleteAbort = 5,

    /// <summary>Kafka writes this before it removes an id. This coordinator only writes a tombstone.</summary>
    Dead = 6,

    /// <summary>
    /// Kafka writes this before it fences a producer. This coordinator fences with the record that aborts the transaction.
    /// </summary>
    PrepareEpochFence = 7,
}
