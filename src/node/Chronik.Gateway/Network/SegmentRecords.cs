using Chronik.Protocol;
using Chronik.Storage;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Gateway.Network;

/// <summary>Fetched batches that stay in their segment file until they are sent.</summary>
internal sealed class SegmentRecords(FileRecords records) : Records
{
    public override int Length => records.Length;

    /// <summary>Null when the storage has no real files.</summary>
    public SafeFileHandle? Handle => records.Handle;

    public long Position => records.Position;

    /// <inheritdoc cref="FileRecords.TryMoveToFile"/>
    public bool TryMoveToFile() => records.TryMoveToFile();

    public override void CopyTo(Span<byte> destination) => records.CopyTo(destination);

    /// <exception cref="StorageException">The disk has failed. The replica knows, and the next fetch ends before these bytes.</exception>
    public void CopyPart(int from, Span<byte> destination) => records.CopyPart(from, destination);

    protected override void Dispose(bool disposing) => records.Dispose();
}
