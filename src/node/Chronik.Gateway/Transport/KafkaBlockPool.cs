using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Gateway.Network;

/// <summary>
/// Gives Kestrel's transport blocks of 64 KiB instead of 4 KiB, so that one receive takes all that the kernel has. Kestrel finds the
/// factory through the service provider. An idle connection holds no block, because the transport waits for data before it rents one.
/// </summary>
/// <remarks>
/// A connection keeps its block while it waits, for example for request memory. So the large blocks are few. When all are in use, further
/// connections get small ones, which <see cref="ConnectionLimits"/> counts as their own memory.
/// </remarks>
internal sealed class KafkaBlockPoolFactory : IMemoryPoolFactory<byte>
{
    public const int BlockBytes = 64 << 10;

    /// <summary>Bytes of all large blocks, which are kept for reuse.</summary>
    public const int KeptBytes = 32 << 20;

    private const int SmallBlockBytes = 4 << 10;

    // Kestrel creates a pool for each port and processor. They all share these blocks.
    private readonly ConcurrentQueue<Block> _free = new();
    private int _blocks;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => new KafkaBlockPool(this);

    private IMemoryOwner<byte> Rent(int minBytes)
    {
        if (_free.TryDequeue(out Block? block)) return block;
        if (Volatile.Read(ref _blocks) >= KeptBytes / BlockBytes) return MemoryPool<byte>.Shared.Rent(Math.Max(minBytes, SmallBlockBytes));
        Interlocked.Increment(ref _blocks);
        return new Block(this);
    }

    private sealed class KafkaBlockPool(KafkaBlockPoolFactory blocks) : MemoryPool<byte>
    {
        public override int MaxBufferSize => BlockBytes;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, BlockBytes);
            return blocks.Rent(minBufferSize);
        }

        protected override void Dispose(bool disposing)
        {
        }
    }

    private sealed class Block(KafkaBlockPoolFactory blocks) : IMemoryOwner<byte>
    {
        // Pinned once, so that receives need not pin it.
        private readonly byte[] _bytes = GC.AllocateUninitializedArray<byte>(BlockBytes, pinned: true);

        // A connection that has ended with an error may never return its block. A new one may then take its place.
        ~Block() => Interlocked.Decrement(ref blocks._blocks);

        public Memory<byte> Memory => System.Runtime.InteropServices.MemoryMarshal.CreateFromPinnedArray(_bytes, 0, BlockBytes);

        public void Dispose() => blocks._free.Enqueue(this);
    }
}
