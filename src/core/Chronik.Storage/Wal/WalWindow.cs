namespace Chronik.Storage;

/// <summary>Reads a file from front to back through one large buffer.</summary>
internal sealed class WalWindow(IDiskFile file) : IDisposable
{
    private const int WindowBytes = 4 << 20;

    private byte[] _buffer = System.Buffers.ArrayPool<byte>.Shared.Rent(WindowBytes);
    private long _start;
    private int _count;
    private bool _hasAdvanced;

    public long Length { get; } = file.Length;

    /// <summary>True if the buffer was filled again since the last call.</summary>
    public bool TakeHasAdvanced()
    {
        bool hasAdvanced = _hasAdvanced;
        _hasAdvanced = false;
        return hasAdvanced;
    }

    /// <summary>Returns the bytes at a position; fewer at the end of the file. Valid until the next call.</summary>
    public ReadOnlySpan<byte> Get(long position, int length)
    {
        if (position < _start || position + length > _start + _count)
        {
            if (length > _buffer.Length)
            {
                System.Buffers.ArrayPool<byte>.Shared.Return(_buffer);
                _buffer = System.Buffers.ArrayPool<byte>.Shared.Rent(length);
            }

            _start = position;
            _count = SegmentSearch.ReadWhole(file, _buffer, position);
            _hasAdvanced = true;
        }

        int from = (int)(position - _start);
        return _buffer.AsSpan(from, Math.Max(0, Math.Min(length, _count - from)));
    }

    public void Dispose() => System.Buffers.ArrayPool<byte>.Shared.Return(_buffer);
}
