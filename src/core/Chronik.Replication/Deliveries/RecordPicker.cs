using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Rewrites a record for its delivery. Returns its range in a <see cref="RecordRewriter"/>; null to skip it.</summary>
internal delegate Range? RewriteRecord(in RecordView record);

/// <summary>
/// Reads single records from a log, in any order, and rewrites them for one delivery. It reads each batch once, and stops when its budget
/// of bytes is spent.
/// </summary>
/// <remarks>
/// It reads about 4 times <c>scanBytes</c>. While it reads a batch for one offset, it also rewrites the batch's other wanted records, until
/// it has rewritten <c>scanBytes</c> in all.
/// </remarks>
internal sealed class RecordPicker(PartitionLog log, IEnumerable<long> wanted, int scanBytes, RewriteRecord rewrite)
{
    private readonly HashSet<long> _pendingOffsets = [.. wanted];
    private readonly Dictionary<long, Range> _rewritten = [];
    private readonly Dictionary<long, string> _tooLarge = [];
    private long _bytesLeft = 4L * scanBytes;
    private long _rewrittenBytes;

    /// <summary>The codec of the last compressed batch that was read.</summary>
    public CompressionType Compression { get; private set; }

    /// <summary>Why this node cannot decompress the record; null if that is not the case.</summary>
    public string? WhyTooLarge(long offset) => _rewritten.ContainsKey(offset) ? null : _tooLarge.GetValueOrDefault(offset);

    /// <summary>False if the record must wait for the next delivery.</summary>
    /// <param name="found">Null if the log has no such record, or if it was skipped.</param>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public bool TryPick(long offset, out Range? found)
    {
        found = null;
        if (_pendingOffsets.Contains(offset))
        {
            if (_bytesLeft <= 0) return false;
            ReadBatchOf(offset);
        }

        if (_rewritten.TryGetValue(offset, out Range range)) found = range;
        return true;
    }

    /// <summary>Reads only the batch that holds the offset: a read of 1 byte returns one whole batch.</summary>
    private void ReadBatchOf(long offset) =>
        log.WalkWhile(() => _pendingOffsets.Contains(offset), new KafkaOffset(offset), log.NextOffset, maxBytes: 1, (in batch) =>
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

            _pendingOffsets.Remove(offset);
        });

    private void Read(in RecordBatchView batch, long neededOffset)
    {
        if (batch.Compression != CompressionType.None) Compression = batch.Compression;
        foreach (RecordView record in batch.BoundedRecords())
        {
            _bytesLeft -= record.Bytes;
            bool hasRoom = _rewrittenBytes < scanBytes || record.Offset.Value == neededOffset;
            if (!hasRoom || !_pendingOffsets.Remove(record.Offset.Value)) continue;
            if (record.IsValueSkipped)
            {
                _tooLarge[record.Offset.Value] = record.WhySkipped;
                continue;
            }

            if (rewrite(record) is not { } range) continue;
            _rewritten[record.Offset.Value] = range;
            _rewrittenBytes += record.Bytes;
        }
    }
}
