using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Chronik.Model;

/// <summary>
/// A block of pinned memory that counts references. The caller of <see cref="BufferPool.Rent"/> owns the first one. Code that keeps the
/// buffer after a call returns must call <see cref="Retain"/> and later <see cref="Release"/>. The last release returns the block to its
/// pool.
/// </summary>
/// <remarks>Counting is thread-safe. The owner writes the bytes before it shares the buffer.</remarks>
internal sealed class PooledBuffer
{
    private readonly BufferPool _pool;
    private readonly byte[] _array;
    private GCHandle _pin; // Pins an array from outside the pool. The pool's own arrays are always pinned.
    private int _references;

    internal PooledBuffer(BufferPool pool, byte[] array, int sizeClass, GCHandle pin = default)
    {
        _pool = pool;
        _pin = pin;
        _array = array;
        SizeClass = sizeClass;
    }

    /// <summary>May be longer than <see cref="Length"/>.</summary>
    public byte[] Array
    {
        get
        {
            if (BufferPoison.IsOn) RequireLent();
            return _array;
        }
    }

    /// <summary>The requested length in bytes.</summary>
    public int Length { get; private set; }

    internal int SizeClass { get; }

    internal int Capacity => _array.Length;

    public Memory<byte> Memory => new(Array, 0, Length);

    public Span<byte> Span => new(Array, 0, Length);

    /// <summary>Returns a part of the buffer. Does not add a reference.</summary>
    public BufferSlice Slice(int start, int length) => new(this, start, length);

    public void Retain()
    {
        int now = Interlocked.Increment(ref _references);
        Invariant.Require(now > 1);
    }

    public void Release()
    {
        int now = Interlocked.Decrement(ref _references);
        Invariant.Require(now >= 0);
        if (now > 0) return;
        if (_pin.IsAllocated) _pin.Free();
        else if (BufferPoison.IsOn) _array.AsSpan(0, Length).Fill(BufferPoison.Filler);
        _pool.Return(this);
    }

    internal void Lend(int length)
    {
        Debug.Assert(_references == 0);
        _references = 1;
        Length = length;
    }

    private void RequireLent()
    {
        if (Volatile.Read(ref _references) == 0) _pool.Fail("A buffer is used after its return to the pool.");
    }
}

/// <summary>A part of a <see cref="PooledBuffer"/>, in bytes. Copying the struct does not add a reference.</summary>
internal readonly record struct BufferSlice(PooledBuffer? Buffer, int Start, int Length)
{
    public static readonly BufferSlice Empty = default;

    public Span<byte> Span => Buffer is null ? default : new Span<byte>(Buffer.Array, Start, Length);

    public Memory<byte> Memory => Buffer is null ? default : new Memory<byte>(Buffer.Array, Start, Length);

    public void Retain() => Buffer?.Retain();

    public void Release() => Buffer?.Release();
}

/// <summary>
/// Lends pinned blocks of 4 KiB to 8 MiB, in powers of two, and keeps a limited number of returned ones. Allocates larger blocks each time.
/// Has no limit for lent memory: callers charge the client's quota first. Thread-safe.
/// </summary>
internal sealed class BufferPool
{
    private const int SmallestShift = 12; // 4 KiB: the blocks of size class 0. Each further class doubles the size.
    private const int LargestShift = 23; // 8 MiB. New pinned blocks cause full collections, which are slow with many partitions.
    private const int Unpooled = -1; // The size class of a block that the pool never keeps.

    private readonly Stack<PooledBuffer>[] _free;
    private readonly long _keepBytes;
    private long _keptBytes;
    private long _lentBytes;

    /// <param name="keepBytes">Maximum size of the returned blocks that the pool keeps, in bytes.</param>
    public BufferPool(long keepBytes = 64 << 20)
    {
        _keepBytes = keepBytes;
        _free = new Stack<PooledBuffer>[LargestShift - SmallestShift + 1];
        for (int i = 0; i < _free.Length; i++) _free[i] = new Stack<PooledBuffer>();
    }

    public long LentBytes => Volatile.Read(ref _lentBytes);

    /// <summary>Size of the returned blocks that the pool keeps.</summary>
    public long KeptBytes => Volatile.Read(ref _keptBytes);

    /// <summary>For <see cref="BufferPoison"/>. An exception would not fail the test: actors restart, and clients retry.</summary>
    internal Action<string> Fail { get; init; } = Environment.FailFast;

    /// <summary>Lends a buffer with one reference. Its content is undefined.</summary>
    public PooledBuffer Rent(int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        int sizeClass = SizeClassOf(length);
        PooledBuffer? buffer = sizeClass == Unpooled ? null : TakeKept(sizeClass);
        buffer ??= Allocate(length, sizeClass);
        Interlocked.Add(ref _lentBytes, buffer.Capacity);
        buffer.Lend(length);
        return buffer;
    }

    /// <summary>Copies bytes into a new buffer, which the caller releases.</summary>
    public BufferSlice Copy(ReadOnlySpan<byte> bytes)
    {
        PooledBuffer buffer = Rent(bytes.Length);
        bytes.CopyTo(buffer.Span);
        return buffer.Slice(0, bytes.Length);
    }

    /// <summary>
    /// Turns an array into a buffer with one reference, and pins it until the last release. The array must not change afterwards, and never
    /// becomes part of the pool.
    /// </summary>
    public PooledBuffer Wrap(byte[] array)
    {
        PooledBuffer buffer = new(this, array, Unpooled, GCHandle.Alloc(array, GCHandleType.Pinned));
        Interlocked.Add(ref _lentBytes, array.Length);
        buffer.Lend(array.Length);
        return buffer;
    }

    public static long BlockBytes(int length)
    {
        int sizeClass = SizeClassOf(length);
        return sizeClass == Unpooled ? length : 1L << (sizeClass + SmallestShift);
    }

    internal void Return(PooledBuffer buffer)
    {
        int size = buffer.Capacity;
        Interlocked.Add(ref _lentBytes, -size);
        if (buffer.SizeClass == Unpooled || size > _keepBytes) return;
        Stack<PooledBuffer> free = _free[buffer.SizeClass];
        lock (free)
        {
            free.Push(buffer);
            Interlocked.Add(ref _keptBytes, size);
        }

        // The fullest class gives blocks to the garbage collector, so that the blocks of a past load leave room for the present one.
        while (KeptBytes > _keepBytes) TakeKept(FullestSizeClass());
    }

    private PooledBuffer? TakeKept(int sizeClass)
    {
        Stack<PooledBuffer> free = _free[sizeClass];
        lock (free)
        {
            if (free.TryPop(out PooledBuffer? buffer)) Interlocked.Add(ref _keptBytes, -buffer.Capacity);
            return buffer;
        }
    }

    /// <summary>The class that keeps the most bytes. Reads without locks, because a wrong answer only drops another block.</summary>
    private int FullestSizeClass()
    {
        int fullest = 0;
        for (int i = 1; i < _free.Length; i++)
        {
            if ((long)_free[i].Count << i > (long)_free[fullest].Count << fullest) fullest = i;
        }

        return fullest;
    }

    private PooledBuffer Allocate(int length, int sizeClass)
    {
        int size = sizeClass == Unpooled ? length : 1 << (sizeClass + SmallestShift);
        return new PooledBuffer(this, GC.AllocateUninitializedArray<byte>(size, pinned: true), sizeClass);
    }

    private static int SizeClassOf(int length)
    {
        if (length <= 1 << SmallestShift) return 0;
        int shift = 32 - System.Numerics.BitOperations.LeadingZeroCount((uint)length - 1); // log2(length), rounded up.
        return shift > LargestShift ? Unpooled : shift - SmallestShift;
    }
}
