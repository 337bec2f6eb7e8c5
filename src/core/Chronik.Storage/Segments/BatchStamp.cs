using System.Runtime.InteropServices;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>Identifies a batch. The checksum is the batch's own, which covers everything but the other three fields.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct BatchStamp(long BaseOffset, int Bytes, int Epoch, uint Crc)
{
    public static BatchStamp Of(ReadOnlySpan<byte> bytes)
    {
        RecordBatchView batch = new(bytes);
        return new BatchStamp(batch.BaseOffset.Value, (int)batch.Size, batch.LeaderEpoch.Value, batch.Crc);
    }

    /// <summary>True if the bytes are this batch, undamaged.</summary>
    public bool Matches(ReadOnlySpan<byte> bytes) =>
        BatchHeader.TryRead(bytes, out _) && Of(bytes) == this && new RecordBatchView(bytes).IsIntact;
}
