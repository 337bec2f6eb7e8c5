using K4os.Compression.LZ4.Streams;
using K4os.Compression.LZ4.Streams.Adapters;
using K4os.Compression.LZ4.Streams.Frames;

namespace Chronik.Protocol.Compression;

/// <summary>Decompresses exactly one LZ4 frame.</summary>
internal sealed unsafe class Lz4Frame(byte* source, int length) : PullStream
{
    private readonly ByteSpanLZ4FrameReader _reader =
        new(UnsafeByteSpan.Create(source, length), static descriptor => descriptor.CreateDecoder());

    private readonly int _length = length;
    private bool _ended;

    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty || _ended) return 0;
        try
        {
            // Interactive reads stop after one block. Otherwise the reader would take bytes after the frame for another frame.
            int count = _reader.ReadManyBytes(buffer, interactive: true);
            if (count > 0) return count;
        }
        catch (Exception e) when (e is not (InvalidDataException or OutOfMemoryException))
        {
            throw new InvalidDataException("an lz4 block is damaged", e);
        }

        _ended = true;
        if (_length == 0) throw new InvalidDataException("the lz4 frame is cut short");
        // StreamState is the number of compressed bytes that the reader has consumed.
        if (_reader.StreamState != _length) throw new InvalidDataException("bytes follow the lz4 frame");
        return 0;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _reader.Dispose();
        base.Dispose(disposing);
    }
}
