namespace Chronik.Protocol;

/// <summary>
/// The content of a records field: any number of record batches, byte for byte. A response keeps a reference to it until it is sent, so
/// that fetched data are never copied.
/// </summary>
/// <remarks>
/// The creator owns the memory or file behind an instance. Writing the instance to a <see cref="KafkaWriter"/> makes the writer its owner,
/// which disposes it.
/// </remarks>
internal abstract class Records : IDisposable
{
    public static Records Empty { get; } = new MemoryRecords(ReadOnlyMemory<byte>.Empty);

    /// <summary>In bytes.</summary>
    public abstract int Length { get; }

    /// <summary>Copies all bytes. <paramref name="destination"/> must have at least <see cref="Length"/> bytes.</summary>
    public abstract void CopyTo(Span<byte> destination);

    /// <summary>Releases the buffer or file behind the bytes.</summary>
    public void Dispose()
    {
        Dispose(true);
        GC.SuppressFinalize(this);
    }

    protected virtual void Dispose(bool disposing)
    {
    }
}

/// <summary>Records in memory: a field of a decoded request, or batches made for a response. Does not keep the buffer alive.</summary>
internal sealed class MemoryRecords(ReadOnlyMemory<byte> memory) : Records
{
    /// <summary>Valid as long as the buffer that they were read from.</summary>
    public ReadOnlyMemory<byte> Memory { get; } = memory;

    public override int Length => Memory.Length;

    public override void CopyTo(Span<byte> destination) => Memory.Span.CopyTo(destination);
}
