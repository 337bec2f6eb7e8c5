using System.Buffers.Binary;
using Chronik.Protocol.RecordBatches;
using Snappier;

namespace Chronik.Protocol.Compression;

/// <summary>
/// Reads both Snappy formats of Kafka clients: one raw block, or the framing of Java's snappy library, which has a header and
/// blocks with a length prefix.
/// </summary>
internal sealed unsafe class SnappyFrame : PullStream
{
    public const int HeaderSize = 16;

    /// <summary>No element of the format turns three bytes into more than 64, so a block that claims more is damaged.</summary>
    private const int LargestRatio = 22;

    private readonly byte* _source;
    private readonly int _length;
    private readonly bool _framed;
    private int _position;
    private byte[] _block = [];
    private int _blockLength;
    private int _blockPosition;

    public SnappyFrame(byte* source, int length)
    {
        _source = source;
        _length = length;
        _framed = new ReadOnlySpan<byte>(source, length).StartsWith(Magic);
        if (!_framed) return;
        if (length < HeaderSize) throw new InvalidDataException("the header of the snappy framing is cut short");
        _position = HeaderSize;
    }

    public static ReadOnlySpan<byte> Magic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    public override int Read(Span<byte> buffer)
    {
        while (_blockPosition == _blockLength)
        {
            if (_position == _length) return 0;
            Decode(NextBlock());
        }

        int count = Math.Min(buffer.Length, _blockLength - _blockPosition);
        _block.AsSpan(_blockPosition, count).CopyTo(buffer);
        _blockPosition += count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        Decompressor.Return(_block);
        _block = [];
        _blockPosition = 0;
        _blockLength = 0;
        _position = _length;
        base.Dispose(disposing);
    }

    private void Decode(ReadOnlySpan<byte> block)
    {
        int claimed = Snappy.GetUncompressedLength(block);
        if (claimed > (long)block.Length * LargestRatio) throw new InvalidDataException($"a snappy block claims {claimed} bytes");
        if (claimed > RecordLimits.BlockBytes)
            ProtocolException.Throw(RecordLimits.DescribeExcess("a snappy block", claimed, RecordLimits.BlockBytes));
        if (claimed > _block.Length)
        {
            Decompressor.Return(_block);
            _block = []; // If Rent throws, Dispose must not return the old array again.
            _block = Decompressor.Rent(claimed);
        }

        _blockPosition = 0;
        _blockLength = 0; // If Decompress throws, no old bytes remain readable.
        _blockLength = Snappy.Decompress(block, _block);
    }

    private ReadOnlySpan<byte> NextBlock()
    {
        int size = _length - _position;
        if (_framed)
        {
            if (size < sizeof(int)) throw new InvalidDataException("a snappy block is cut short");
            size = BinaryPrimitives.ReadInt32BigEndian(new ReadOnlySpan<byte>(_source + _position, sizeof(int)));
            _position += sizeof(int);
            if (size < 0 || size > _length - _position) throw new InvalidDataException("a snappy block is cut short");
        }

        ReadOnlySpan<byte> block = new(_source + _position, size);
        _position += size;
        return block;
    }
}
