using System.Buffers;
using System.Runtime.InteropServices;
using Chronik.Protocol;

namespace Chronik.Storage;

/// <summary>Where a block begins, and the checksum of all numbers before it. So no block of another file fits there.</summary>
internal readonly record struct BlockPosition(long Position, uint Crc);

/// <summary>Writes numbers of 64 bits, in blocks with a checksum. See docs/internals/formats.md.</summary>
internal sealed class BlockWriter(IDiskFile file, BlockPosition from) : IDisposable
{
    /// <summary>The most numbers in a block. The first is its header: the checksum, and above it the count of the others.</summary>
    public const int Capacity = 8192;

    private readonly long[] _block = ArrayPool<long>.Shared.Rent(Capacity);
    private readonly long _first = from.Position;
    private int _count = 1;

    public BlockPosition Next { get; private set; } = from;

    public void Write(long number)
    {
        if (_count == Capacity) EndBlock();
        _block[_count++] = number;
    }

    public void EndBlock()
    {
        uint crc = Crc32C.Append(Next.Crc, MemoryMarshal.AsBytes(_block.AsSpan(1.._count)));
        _block[0] = ((_count - 1L) << 32) | crc;
        file.Write(MemoryMarshal.AsBytes(_block.AsSpan(0, _count)), Next.Position);
        Next = new BlockPosition(Next.Position + ((long)_count * sizeof(long)), crc);
        _count = 1;
    }

    /// <summary>Also sends the blocks to the disk, so that no later sync of the WAL waits behind the whole file.</summary>
    public void Dispose()
    {
        ArrayPool<long>.Shared.Return(_block);
        using (file) file.StartWriteback(_first, Next.Position - _first);
    }
}
