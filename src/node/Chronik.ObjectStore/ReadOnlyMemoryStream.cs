using System.Runtime.InteropServices;

namespace Chronik.ObjectStore;

/// <summary>Reads memory as a stream, if possible without a copy.</summary>
internal static class ReadOnlyMemoryStream
{
    public static MemoryStream Of(ReadOnlyMemory<byte> memory) => MemoryMarshal.TryGetArray(memory, out ArraySegment<byte> segment)
        ? new MemoryStream(segment.Array!, segment.Offset, segment.Count, writable: false)
        : new MemoryStream(memory.ToArray(), writable: false);
}
