using System.Buffers;

namespace Chronik.Protocol.Compression;

/// <summary>Writes to a buffer, without compression.</summary>
internal sealed class BufferWriterStream(IBufferWriter<byte> destination) : PushStream
{
    public override void Write(ReadOnlySpan<byte> buffer) => destination.Write(buffer);
}
