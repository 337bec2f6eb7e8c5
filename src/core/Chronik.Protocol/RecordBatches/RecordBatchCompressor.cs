using System.Buffers;
using System.Buffers.Binary;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Compresses a batch again, for a topic whose compression.type differs from the producer's codec.</summary>
internal static class RecordBatchCompressor
{
    private const int ChunkSize = 64 * 1024;

    /// <summary>Returns null for "producer", which keeps each batch as it is.</summary>
    /// <exception cref="ArgumentException">Kafka has no such value.</exception>
    public static CompressionType? CodecOf(string compressionType) => compressionType switch
    {
        "producer" => null,
        "uncompressed" => CompressionType.None,
        "gzip" => CompressionType.Gzip,
        "snappy" => CompressionType.Snappy,
        "lz4" => CompressionType.Lz4,
        "zstd" => CompressionType.Zstd,
        _ => throw new ArgumentException($"compression.type cannot be {compressionType}", nameof(compressionType)),
    };

    /// <summary>Adds a copy of the batch to <paramref name="destination"/>, with the records compressed by another codec.</summary>
    /// <remarks>Needs only a buffer of 64 KiB for the records, independent of their size.</remarks>
    /// <param name="batch">A complete, valid batch.</param>
    /// <param name="type">The codec of the copy.</param>
    /// <param name="maxBytes">The longest copy allowed.</param>
    /// <param name="destination">An empty buffer.</param>
    /// <returns>False when the copy would be longer than allowed; it is then incomplete.</returns>
    public static unsafe bool TryCompress(RecordBatchView batch, CompressionType type, int maxBytes, ArrayBufferWriter<byte> destination)
    {
        destination.Write(batch.Bytes[..RecordBatchView.HeaderSize]);
        ReadOnlySpan<byte> payload = batch.Payload;
        byte[] chunk = ArrayPool<byte>.Shared.Rent(ChunkSize);
        try
        {
            fixed (byte* start = payload)
            {
                using Stream source = Codecs.OpenRead(batch.Compression, start, payload.Length);
                using Stream target = Codecs.OpenWrite(type, destination);
                while (true)
                {
                    int count = source.Read(chunk);
                    if (count == 0 || destination.WrittenCount > maxBytes) break;
                    target.Write(chunk.AsSpan(0, count));
                }
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }

        if (destination.WrittenCount > maxBytes) return false;
        Span<byte> copy = System.Runtime.InteropServices.MemoryMarshal.AsMemory(destination.WrittenMemory).Span;
        BinaryPrimitives.WriteInt32BigEndian(copy[RecordBatchView.LengthAt..], copy.Length - RecordBatchView.LengthOverhead);
        short attributes = (short)((batch.Attributes & ~RecordBatchView.CodecMask) | (int)type);
        BinaryPrimitives.WriteInt16BigEndian(copy[RecordBatchView.AttributesAt..], attributes);
        RecordBatchStamp.RenewCrc(copy);
        return true;
    }
}
