using System.Buffers;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Checks and decompresses the batches in one message of a snapshot.</summary>
internal static class SnapshotChunk
{
    /// <summary>The largest size of a decompressed chunk: the largest batch, and the batches before it.</summary>
    private const int RawBytesMax = 256 << 20;

    /// <summary>Returns the offset after the last batch. The batches must be whole, undamaged and without gaps.</summary>
    /// <param name="offset">The first batch must hold this offset.</param>
    /// <exception cref="InvalidDataException">The batches are damaged, or some are missing.</exception>
    public static KafkaOffset EndOf(ReadOnlySpan<byte> batches, KafkaOffset offset)
    {
        BatchWalk walk = BatchWalk.Holding(batches, offset);
        while (walk.MoveNext())
        {
        }

        if (walk.Damage is { } damage) throw new InvalidDataException($"the log is damaged, {damage}");
        return walk.Bytes > 0 ? walk.Next : throw new InvalidDataException($"there is no batch at offset {offset}");
    }

    /// <summary>Returns the batches of a payload, with a reference for the caller.</summary>
    /// <exception cref="InvalidDataException">The payload is damaged.</exception>
    public static BufferSlice Unpack(in BufferSlice payload, int rawBytes, BufferPool pool)
    {
        if (rawBytes == 0)
        {
            payload.Retain();
            return payload;
        }

        if (rawBytes > RawBytesMax) throw new InvalidDataException($"a chunk of {rawBytes} bytes is larger than any");
        byte[] raw = Codecs.Decompress(CompressionType.Zstd, payload.Span, rawBytes, out int length);
        try
        {
            if (length != rawBytes) throw new InvalidDataException($"a chunk has {length} bytes instead of {rawBytes}");
            return pool.Copy(raw.AsSpan(0, length));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(raw);
        }
    }
}

/// <summary>
/// Compresses the chunks of one transfer if that helps; the first bytes of a chunk show whether it does. If producers have compressed their
/// batches already, the next chunks are sent as they are, and a later one is tried again.
/// </summary>
internal sealed class SnapshotCompressor(BufferPool pool)
{
    private const int SampleBytes = 16 << 10;
    private const int SkippedChunks = 31;
    private const double MaxRatio = 0.9; // The compressed size must be below this part of the original.

    private readonly ArrayBufferWriter<byte> _compressed = new();
    private int _chunksToSkip;

    /// <summary>The caller gets a reference. RawBytes is the original length if the payload is compressed, otherwise 0.</summary>
    public (BufferSlice Payload, int RawBytes) Pack(in BufferSlice raw)
    {
        bool sampleShrinks = _chunksToSkip == 0 && TryCompress(raw.Span[..Math.Min(SampleBytes, raw.Length)]);
        bool chunkShrinks = sampleShrinks && (raw.Length <= SampleBytes || TryCompress(raw.Span));
        if (chunkShrinks) return (pool.Copy(_compressed.WrittenSpan), raw.Length);

        _chunksToSkip = _chunksToSkip == 0 ? SkippedChunks : _chunksToSkip - 1;
        raw.Retain();
        return (raw, 0);
    }

    private bool TryCompress(ReadOnlySpan<byte> bytes)
    {
        _compressed.ResetWrittenCount();
        Codecs.Compress(CompressionType.Zstd, bytes, _compressed);
        return _compressed.WrittenCount < bytes.Length * MaxRatio;
    }
}
