using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Returns where a <see cref="RecordCopier"/> has the record's copy; null to make none.</summary>
internal delegate Range? CopyRecord(in RecordView record);

/// <summary>Copies single records out of a log, in any order. It reads each batch once, and only so much for one move.</summary>
internal sealed class RecordPicker(PartitionLog log, IEnumerable<long> wanted, int scanBytes, CopyRecord copy)
{
    private readonly HashSet<long> _wanted = [.. wanted];
    private readonly Dictionary<long, Range> _copies = [];
    private long _budget = 4L * scanBytes;
    private long _copiedBytes;

    /// <summary>False if the record must wait for the next move.</summary>
    /// <param name="found">Null if the log has no such record, or no copy was made.</param>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public bool TryPick(long offset, out Range? found)
    {
        found = null;
        if (_wanted.Contains(offset))
        {
            if (_budget <= 0) return false;
            ReadBatchOf(offset);
        }

        if (_copies.TryGetValue(offset, out Range range)) found = range;
        return true;
    }

    private void ReadBatchOf(long offset) =>
        log.WalkWhile(() => _wanted.Contains(offset), new KafkaOffset(offset), log.NextOffset, maxBytes: 1, (in batch) =>
        {
            if (batch is { RecordCount: > 0, IsControl: false }) Read(batch, offset);
            _wanted.Remove(offset);
        });

    private void Read(in RecordBatchView batch, long needed)
    {
        foreach (RecordView record in batch.Records())
        {
            _budget -= record.Bytes;
            bool hasRoom = _copiedBytes < scanBytes || record.Offset.Value == needed;
            if (!hasRoom || !_wanted.Remove(record.Offset.Value) || copy(record) is not { } made) continue;
            _copies[record.Offset.Value] = made;
            _copiedBytes += record.Bytes;
        }
    }
}
