using System.Buffers;
using System.IO.Compression;
using K4os.Compression.LZ4.Streams;
using ZstdSharp;

namespace Chronik.Protocol.Compression;

/// <summary>Compresses record batches, and decompresses them up to a limit.</summary>
internal static class Codecs
{
    private const int FirstBlock = 64 * 1024;

    // Java's reader does not accept blocks that depend on each other.
    private static readonly LZ4EncoderSettings IndependentBlocks = new() { ChainBlocks = false };

    public static bool IsKnown(CompressionType type) => type is >= CompressionType.None and <= CompressionType.Zstd;

    /// <summary>Adds the compressed block to <paramref name="destination"/>. Without a codec, copies the block.</summary>
    /// <exception cref="NotSupportedException">Kafka has no such codec.</exception>
    public static void Compress(CompressionType type, ReadOnlySpan<byte> source, IBufferWriter<byte> destination)
    {
        using Stream stream = OpenWrite(type, destination);
        stream.Write(source);
    }

    /// <summary>Decompresses a block. Without a codec, copies it.</summary>
    /// <param name="maxLength">The longest result allowed.</param>
    /// <returns>An array from <see cref="ArrayPool{T}.Shared"/>, which the caller must return.</returns>
    /// <exception cref="InvalidDataException">The block is damaged, or the result would be too long.</exception>
    /// <exception cref="NotSupportedException">Kafka has no such codec.</exception>
    public static unsafe byte[] Decompress(CompressionType type, ReadOnlySpan<byte> source, int maxLength, out int length)
    {
        byte[] result = ArrayPool<byte>.Shared.Rent(Math.Min(maxLength, Math.Max(FirstBlock, source.Length)));
        length = 0;
        try
        {
            fixed (byte* start = source)
            {
                using Stream stream = OpenRead(type, start, source.Length);
                while (true)
                {
                    if (length == result.Length) Enlarge(ref result, maxLength);
                    int count = stream.Read(result.AsSpan(length));
                    if (count == 0) break;
                    length += count;
                    if (length > maxLength) throw new InvalidDataException($"more than {maxLength} bytes when decompressed");
                }
            }

            return result;
        }
        catch (Exception e) when (IsDamage(e))
        {
            ArrayPool<byte>.Shared.Return(result);
            throw e as InvalidDataException ?? new InvalidDataException($"{type}: {e.Message}", e);
        }
    }

    /// <summary>Returns a stream of the decompressed bytes. The block must not move in memory while the stream is read.</summary>
    internal static unsafe Stream OpenRead(CompressionType type, byte* source, int length) =>
        type switch
        {
            CompressionType.None => Bytes(source, length),
            CompressionType.Gzip => new GZipStream(Bytes(source, length), CompressionMode.Decompress),
            CompressionType.Snappy => new SnappyFrame(source, length),
            CompressionType.Lz4 => new Lz4Frame(source, length),
            CompressionType.Zstd => new DecompressionStream(Bytes(source, length)),
            _ => throw Unknown(type),
        };

    /// <summary>Returns a stream that compresses. Dispose it to complete the output.</summary>
    internal static Stream OpenWrite(CompressionType type, IBufferWriter<byte> destination) =>
        type switch
        {
            CompressionType.None => new BufferWriterStream(destination),
            CompressionType.Gzip => new GZipStream(new BufferWriterStream(destination), CompressionLevel.Optimal),
            CompressionType.Snappy => new SnappyWriter(destination),
            CompressionType.Lz4 => LZ4Stream.Encode(new BufferWriterStream(destination), IndependentBlocks),
            CompressionType.Zstd => new CompressionStream(new BufferWriterStream(destination)),
            _ => throw Unknown(type),
        };

    /// <summary>True for the exceptions by which the codec libraries report damaged data.</summary>
    internal static bool IsDamage(Exception e) => e is InvalidDataException or IOException or ZstdException;

    private static NotSupportedException Unknown(CompressionType type) => new($"compression type {(int)type} is not known");

    // An empty block has a null address, which UnmanagedMemoryStream refuses.
    private static unsafe Stream Bytes(byte* source, int length) => length == 0 ? Stream.Null : new UnmanagedMemoryStream(source, length);

    private static void Enlarge(ref byte[] array, int maxLength)
    {
        // One byte more than allowed, so that a result that is too long is noticed.
        byte[] larger = ArrayPool<byte>.Shared.Rent((int)Math.Min(array.Length * 2L, maxLength + 1L));
        array.CopyTo(larger, 0);
        ArrayPool<byte>.Shared.Return(array);
        array = larger;
    }
}
