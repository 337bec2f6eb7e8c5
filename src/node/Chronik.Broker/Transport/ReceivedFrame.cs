using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>A frame while its records are read. For one thread.</summary>
internal sealed class ReceivedFrame : IDisposable
{
    private readonly byte[] _bytes;
    private readonly int _length;
    private readonly BufferPool? _pool;
    private PooledBuffer? _buffer;

    /// <summary>A frame in an array, which becomes a pooled buffer when the first part of it is kept.</summary>
    public ReceivedFrame(byte[] bytes, BufferPool pool)
    {
        _bytes = bytes;
        _length = bytes.Length;
        _pool = pool;
    }

    /// <summary>Takes over the caller's reference.</summary>
    public ReceivedFrame(PooledBuffer buffer)
    {
        _bytes = buffer.Array;
        _length = buffer.Length;
        _buffer = buffer;
    }

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, _length);

    /// <summary>A part of the frame. Retain it to keep it.</summary>
    public BufferSlice Slice(int start, int length)
    {
        _buffer ??= _pool!.Wrap(_bytes);
        return _buffer.Slice(start, length);
    }

    public void Dispose() => _buffer?.Release();
}
