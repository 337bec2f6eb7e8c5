using System.Buffers;
using System.Runtime.InteropServices;
using Chronik.Protocol;

namespace Chronik.Storage;

/// <summary>Reads what a <see cref="BlockWriter"/> wrote. It returns no number before it has checked that number's block.</summary>
internal sealed class BlockReader(IDiskFile file, BlockPosition from) : IDisposable
{
    private readonly long[] _block = ArrayPool<long>.Shared.Rent(BlockWriter.Capacity);
    private int _count;
    private int _read;

    /// <summary>The block after the one that is being read.</summary>
    public BlockPosition Next { get; private set; } = from;

    /// <exception cref="IOException">The file cannot be read, or is damaged.</exception>
    public long Read()
    {
        if (_read == _count) ReadBlock();
        return _block[_read++];
    }

    public void Dispose()
    {
        ArrayPool<long>.Shared.Return(_block);
        file.Dispose();
    }

    private void ReadBlock()
    {
        Span<byte> bytes = MemoryMarshal.AsBytes(_block.AsSpan(0, BlockWriter.Capacity));
        int available = file.Read(bytes, Next.Position) / sizeof(long);
        long count = (_block[0] >>> 32) + 1;
        uint crc = (uint)_block[0];
        if (count < 2 || count > available || crc != Crc32C.Append(Next.Crc, bytes[sizeof(long)..((int)count * sizeof(long))]))
            throw new IOException($"{file.Path} is incomplete or damaged at byte {Next.Position}");
        (_read, _count) = (1, (int)count);
        Next = new BlockPosition(Next.Position + (count * sizeof(long)), crc);
    }
}
