using ZstdSharp.Unsafe;

namespace Chronik.Protocol.Compression;

/// <summary>
/// A zstd decoder keeps its last output, the window, outside the heap. The producer chooses the size, up to 128 MiB. Only the part that
/// the output has filled takes memory.
/// </summary>
internal static class ZstdWindow
{
    /// <summary>The largest window that a block's frames ask for. Like a decoder, it stops at the first damaged frame.</summary>
    public static unsafe ulong LargestIn(byte* block, int length)
    {
        ulong largest = 0;
        for (nuint left = (nuint)length; left > 0;)
        {
            ZSTD_frameHeader header;
            if (Methods.ZSTD_getFrameHeader(&header, block, left) != 0) break;
            largest = Math.Max(largest, header.windowSize);
            nuint size = Methods.ZSTD_findFrameCompressedSize(block, left);
            if (Methods.ZSTD_isError(size)) break;
            block += size;
            left -= size;
        }

        return largest;
    }
}
