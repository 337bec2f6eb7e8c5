using Chronik.Broker.Controller;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Schemas;
using Chronik.Storage;

namespace Chronik.Broker.Schemas;

/// <summary>Committed records of _schemas, as its leader has them.</summary>
/// <param name="Next">Where the next page begins.</param>
/// <param name="End">The last stable offset.</param>
/// <param name="Epoch">Tells leaders apart. Each has compacted its log in its own way.</param>
/// <param name="TombstonesTo">Below this offset, the log may lack tombstones.</param>
internal sealed record SchemaPage(IReadOnlyList<SchemaRecord> Records, long Next, long End, int Epoch, long TombstonesTo) : IRpcMessage
{
    /// <summary>Small pages do not hold up the messages of Raft groups, which share the connection between two nodes.</summary>
    public const int UsualBytes = 256 << 10;

    /// <summary>Why nothing could be read; null if the page is valid.</summary>
    public string? Failure { get; init; }

    public static SchemaPage Failed(string reason) => new([], 0, 0, 0, 0) { Failure = reason };

    /// <summary>Reads until the page has this many bytes, or to the end.</summary>
    /// <exception cref="StorageException">The log is damaged, or records were deleted during the read.</exception>
    public static SchemaPage Read(PartitionView view, long from, int bytes = UsualBytes)
    {
        List<SchemaRecord> records = [];
        KafkaOffset end = view.LastStableOffset;
        KafkaOffset next = new(Math.Max(from, view.LogStartOffset.Value));
        view.Log.WalkWhile(() => bytes > 0, next, end, UsualBytes, Add);
        if (bytes > 0 && next < end) throw new StorageException("records were deleted during the read");

        // Last, because compaction may have replaced a segment during the read.
        long tombstonesTo = Math.Max(view.Log.Cleaning.TombstonesTo.Value, view.LogStartOffset.Value);
        return new SchemaPage(records, next.Value, end.Value, view.Epoch.Value, tombstonesTo);

        void Add(in RecordBatchView batch)
        {
            if (bytes <= 0) return;
            if (view.Transactions.IsVisible(batch))
            {
                foreach (RecordView record in batch.Records())
                {
                    if (record.Offset < next) continue;
                    records.Add(new SchemaRecord(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray()));
                    bytes -= record.Key.Length + record.Value.Length;
                }
            }

            next = batch.NextOffset;
        }
    }
}
