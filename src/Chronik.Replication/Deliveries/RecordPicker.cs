using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Returns where a <see cref="RecordRewriter"/> has the record's copy; null to make none.</summary>
internal delegate Range? CopyRecord(in RecordView record);

/// <summary>Copies single records out of a log, in any order. It reads each batch once, and only so much for one move.</summary>
internal sealed class RecordPicker(PartitionLog log, IEnumerable<long> wanted, int scanBytes, CopyRecord copy)
{
    private readonly HashSet<long> _wanted = [.. wanted];
    private readonly Dictionary<long, Range> _copies = [];
    private readonly Dictionary<long, string> _tooLarge = [];
    private long _budget = 4L * scanBytes;
    private long _copiedBytes;

    /// <summary>The codec of the last compressed batch that was read.</summary>
    public CompressionType Compression { get; private set; }

    /// <summary>Null unless the record has no copy because this node cannot expand it.</summary>
    public string? WhyTooLarge(long offset) => _copies.ContainsKey(offset) ? null : _tooLarge.GetValueOrDefault(offset);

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
            try
            {
                if (batch is { RecordCount: > 0, IsControl: false }) Read(batch, offset);
            }
            catch (ProtocolException failure)
            {
                _tooLarge[offset] = failure.Message; // A node with more memory has accepted the batch.
            }
            catch (Exception failure) when (UnreadableRecordsException.IsCause(failure))
            {
                throw new UnreadableRecordsException(batch.BaseOffset, failure);
            }

            _wanted.Remove(offset);
        });

    private void Read(in RecordBatchView batch, long needed)
    {
        if (batch.Compression != CompressionType.None) Compression = batch.Compression;
        foreach (RecordView record in batch.BoundedRecords())
        {
            _budget -= record.Bytes;
            bool hasRoom = _copiedBytes < scanBytes || record.Offset.Value == needed;
            if (!hasRoom || !_wanted.Remove(record.Offset.Value)) continue;
            if (record.IsValueSkipped) _tooLarge[record.Offset.Value] = record.WhySkipped;
            if (record.IsValueSkipped || copy(record) is not { } made) continue;
            _copies[record.Offset.Value] = made;
            _copiedBytes += record.Bytes;
        }
    }
}
