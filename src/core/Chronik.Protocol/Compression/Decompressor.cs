using System.Buffers;

namespace Chronik.Protocol.Compression;

/// <summary>Expands a compressed block piece by piece, into one buffer. Dispose returns the pooled memory.</summary>
internal sealed unsafe class Decompressor : IDisposable
{
    private const int PieceBytes = 64 << 10;
    private const int PooledBytesMax = 1 << 20; // The pool would keep a larger array for each thread.

    private readonly CompressionType _type;
    private readonly int _length;
    private readonly int _limit;
    private readonly byte* _block;
    private MemoryHandle _pin;
    private byte[] _copy = [];
    private byte[] _buffer = [];
    private Stream? _stream;
    private long _expanded;
    private bool _isDisposed;

    /// <summary>For a block that the caller keeps in place.</summary>
    /// <param name="limit">The most bytes that the whole block may expand to.</param>
    public Decompressor(CompressionType type, byte* block, int length, int limit)
    {
        _type = type;
        _length = length;
        _limit = limit;
        _block = block;
    }

    /// <summary>Copies the block, because a span cannot be kept in place between calls.</summary>
    public Decompressor(CompressionType type, ReadOnlySpan<byte> block, int limit)
        : this(type, null, block.Length, limit)
    {
        _copy = Rent(block.Length);
        block.CopyTo(_copy);
        _pin = _copy.AsMemory().Pin();
        _block = (byte*)_pin.Pointer;
    }

    /// <summary>Returns the unread end of the last piece, followed by new bytes. Earlier pieces are no longer valid.</summary>
    /// <param name="wanted">The result is shorter only at the end of the block.</param>
    /// <exception cref="InvalidDataException">The block is damaged.</exception>
    /// <exception cref="ProtocolException">The block expands beyond the limit.</exception>
    public ReadOnlySpan<byte> Next(scoped ReadOnlySpan<byte> unread, int wanted)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        RequireWithinLimit(wanted);
        byte[] former = _buffer;
        if (wanted > _buffer.Length) _buffer = Rent(Math.Max(wanted, PieceBytes));
        unread.CopyTo(_buffer);
        if (former != _buffer) Return(former);
        int count = Read(_buffer.AsSpan(unread.Length), wanted - unread.Length);
        _expanded += count;
        RequireWithinLimit(_expanded);
        return _buffer.AsSpan(0, unread.Length + count);
    }

    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _stream?.Dispose();
        _pin.Dispose();
        Return(_copy);
        Return(_buffer);
        _copy = [];
        _buffer = [];
    }

    public static byte[] Rent(int bytes) =>
        bytes > PooledBytesMax ? GC.AllocateUninitializedArray<byte>(bytes) : ArrayPool<byte>.Shared.Rent(bytes);

    public static void Return(byte[] array)
    {
        if (array.Length <= PooledBytesMax) ArrayPool<byte>.Shared.Return(array);
    }

    private int Read(Span<byte> target, int atLeast)
    {
        try
        {
            _stream ??= Codecs.OpenRead(_type, _block, _length);
            return _stream.ReadAtLeast(target, atLeast, throwOnEndOfStream: false);
        }
        catch (Exception e) when (Codecs.IsDamage(e) && e is not InvalidDataException)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    private void RequireWithinLimit(long bytes)
    {
        if (bytes > _limit) ProtocolException.Throw($"the records have more than {_limit} bytes when decompressed");
    }
}
