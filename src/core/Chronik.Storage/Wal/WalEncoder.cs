using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Encodes queued writes for one gathered write, padded to whole blocks. It copies headers and small payloads into staging buffers. Large
/// payloads are written from where they are.
/// </summary>
internal sealed class WalEncoder(BufferPool pool) : IDisposable
{
    private const int GatherFromBytes = 4096;
    private const int StagingBytes = 256 << 10;

    private readonly List<PooledBuffer> _staging = [];
    private readonly List<BufferSlice> _slices = [];
    private long _generation;
    private long _start;
    private int _stagingIndex;
    private int _used;
    private int _sliceStart;
    private long _bytes;

    public ReadOnlySpan<BufferSlice> Slices => CollectionsMarshal.AsSpan(_slices);

    public long Position => _start + _bytes;

    public void BeginWrite(long generation, long position)
    {
        if (_staging.Count == 0) _staging.Add(pool.Rent(StagingBytes));
        _slices.Clear();
        _generation = generation;
        _start = position;
        _stagingIndex = 0;
        _sliceStart = 0;
        // Leave room for the start record, which FinishWrite fills in when the length is known.
        _bytes = WalFormat.HeaderBytes;
        _used = WalFormat.HeaderBytes;
    }

    /// <summary>Adds a record without a payload. <see cref="WalRecordType"/> says what A and B mean.</summary>
    public void Add(WalRecordType type, PartitionId partitionId, long a, long b = 0) =>
        AddHeader(new WalHeader { Type = type, A = a, B = b }, partitionId, payload: default);

    /// <summary>Returns the position of the record.</summary>
    public long AddEntry(PartitionId partitionId, in LogEntry entry)
    {
        BufferSlice payload = entry.Payload;
        long position = AddHeader(WalRecordType.Entry, partitionId, entry, payload.Span);
        if (payload.Length < GatherFromBytes)
        {
            Copy(payload.Span);
            return position;
        }

        CloseSlice();
        _slices.Add(payload);
        _bytes += payload.Length;
        Reserve(PaddingAfter(payload.Length)).Clear();
        return position;
    }

    /// <summary>Returns the position of the record.</summary>
    public long AddReference(PartitionId partitionId, in LogEntry entry, in WalReference reference)
    {
        ReadOnlySpan<byte> payload = MemoryMarshal.AsBytes(new ReadOnlySpan<WalReference>(in reference));
        long position = AddHeader(WalRecordType.Reference, partitionId, entry, payload);
        Copy(payload);
        return position;
    }

    /// <summary>Writes the start record and the padding. Returns the length of the write in bytes, a multiple of the block size.</summary>
    public long FinishWrite(WalPosition durable)
    {
        long length = _bytes;
        Span<byte> padding = Reserve((int)(WalFormat.AlignToBlock(length) - length));
        padding.Clear();
        CloseSlice();
        WalHeader start = new()
        {
            Generation = _generation,
            Position = _start,
            Type = WalRecordType.WriteStart,
            A = durable.Generation,
            B = durable.Position,
            C = length,
        };
        WalFormat.WriteHeader(_staging[0].Span[..WalFormat.HeaderBytes], start, default);
        return _bytes;
    }

    /// <summary>Releases all staging buffers but one, which the next write uses.</summary>
    public void Reset()
    {
        _slices.Clear();
        for (int i = _staging.Count - 1; i > 0; i--)
        {
            _staging[i].Release();
            _staging.RemoveAt(i);
        }
    }

    public void Dispose()
    {
        foreach (PooledBuffer buffer in _staging) buffer.Release();
        _staging.Clear();
    }

    /// <summary>Records are aligned to 8 bytes.</summary>
    private static int PaddingAfter(int length) => -length & 7;

    private long AddHeader(WalRecordType type, PartitionId partitionId, in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        WalHeader header = new()
        {
            Type = type,
            Kind = entry.Kind,
            A = entry.Index.Value,
            B = entry.Term.Value,
            C = entry.NextOffset.Value,
        };
        return AddHeader(header, partitionId, payload);
    }

    /// <summary>Completes a header with the fields that all types of records have, and returns its position.</summary>
    private long AddHeader(WalHeader header, PartitionId partitionId, ReadOnlySpan<byte> payload)
    {
        long position = Position;
        header.Length = payload.Length;
        header.Generation = _generation;
        header.Position = position;
        header.Topic = partitionId.Topic.Value;
        header.Partition = partitionId.Partition;
        WalFormat.WriteHeader(Reserve(WalFormat.HeaderBytes), header, payload);
        return position;
    }

    private void Copy(ReadOnlySpan<byte> payload)
    {
        Span<byte> copy = Reserve(payload.Length + PaddingAfter(payload.Length));
        payload.CopyTo(copy);
        copy[payload.Length..].Clear();
    }

    private Span<byte> Reserve(int length)
    {
        if (_used + length > StagingBytes)
        {
            CloseSlice();
            _stagingIndex++;
            _used = 0;
            _sliceStart = 0;
            if (_stagingIndex == _staging.Count) _staging.Add(pool.Rent(StagingBytes));
        }

        Span<byte> span = _staging[_stagingIndex].Span.Slice(_used, length);
        _used += length;
        _bytes += length;
        return span;
    }

    /// <summary>Adds the bytes that were staged since the last slice to <see cref="Slices"/>.</summary>
    private void CloseSlice()
    {
        if (_used > _sliceStart) _slices.Add(_staging[_stagingIndex].Slice(_sliceStart, _used - _sliceStart));
        _sliceStart = _used;
    }
}
