using System.Buffers;
using System.Buffers.Binary;
using Snappier;

namespace Chronik.Protocol.Compression;

/// <summary>
/// Writes Snappy in the framing of Java's snappy library, which all clients can read. Dispose it to write the last block.
/// </summary>
internal sealed class SnappyWriter : PushStream
{
    private const int BlockSize = 32 * 1024;

    private readonly IBufferWriter<byte> _destination;
    private byte[] _block = ArrayPool<byte>.Shared.Rent(BlockSize);
    private int _length;

    public SnappyWriter(IBufferWriter<byte> destination)
    {
        _destination = destination;
        Span<byte> header = destination.GetSpan(SnappyFrame.HeaderSize);
        SnappyFrame.Magic.CopyTo(header);
        BinaryPrimitives.WriteInt32BigEndian(header[8..], 1); // The version of the framing.
        BinaryPrimitives.WriteInt32BigEndian(header[12..], 1); // The oldest compatible version.
        destination.Advance(SnappyFrame.HeaderSize);
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            ReadOnlySpan<byte> part = buffer[..Math.Min(buffer.Length, BlockSize - _length)];
            part.CopyTo(_block.AsSpan(_length));
            _length += part.Length;
            buffer = buffer[part.Length..];
            if (_length == BlockSize) WriteBlock();
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (_block.Length > 0)
        {
            if (_length > 0) WriteBlock();
            ArrayPool<byte>.Shared.Return(_block);
            _block = [];
        }

        base.Dispose(disposing);
    }

    private void WriteBlock()
    {
        Span<byte> target = _destination.GetSpan(sizeof(int) + Snappy.GetMaxCompressedLength(_length));
        int size = Snappy.Compress(_block.AsSpan(0, _length), target[sizeof(int)..]);
        BinaryPrimitives.WriteInt32BigEndian(target, size);
        _destination.Advance(sizeof(int) + size);
        _length = 0;
    }
}
