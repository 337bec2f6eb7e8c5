using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Reads a partition's committed records. Coordinators and the controller rebuild their state with it.</summary>
internal static class CommittedRecords
{
    private const int ReadBytes = 1 << 20;

    /// <summary>The record is valid only during the call; the reader copies what it keeps.</summary>
    public delegate void Reader(in RecordView record);

    /// <summary>Calls <paramref name="reader"/> for every record from the log start up to the high watermark, in order.</summary>
    public static void ForEach(PartitionView view, Reader reader) => ForEach(view, view.LogStartOffset, reader);

    /// <summary>Calls <paramref name="reader"/> for every batch from the log start up to the high watermark, in order.</summary>
    /// <exception cref="StorageException">The log is damaged, or records were deleted during the read.</exception>
    public static void ForEachBatch(PartitionView view, BatchReader reader) => Walk(view, view.LogStartOffset, reader);

    /// <summary>
    /// Calls the reader for every record from an offset, or from the log start if that is later, up to the high watermark.
    /// </summary>
    /// <exception cref="StorageException">
    /// The log is damaged: report it to the replica, see <see cref="ReportDamage"/>. Or records were deleted during the read: read again
    /// from the new log start.
    /// </exception>
    public static void ForEach(PartitionView view, KafkaOffset from, Reader reader)
    {
        if (from < view.LogStartOffset) from = view.LogStartOffset;
        Walk(view, from, (in batch) =>
        {
            foreach (RecordView record in batch.Records())
                if (record.Offset >= from)
                    reader(record);
        });
    }

    private static void Walk(PartitionView view, KafkaOffset from, BatchReader reader)
    {
        KafkaOffset next = view.Log.Walk(from, view.HighWatermark, ReadBytes, reader);
        if (next < view.HighWatermark) throw new StorageException($"the records from offset {next} were deleted during the read");
    }
}
