using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The payload of a reference record: where a batch lies among the files of its partition. See docs/internals/formats.md.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct WalReference(SegmentName Segment, int Position, BatchStamp Batch)
{
    public const int Bytes = 36;

    /// <summary>Reads the batch. The caller releases it.</summary>
    /// <exception cref="StorageException">The file is missing or has other bytes, or no file handle is free.</exception>
    public BufferSlice Read(IDisk disk, string logDirectory, BufferPool pool)
    {
        string path = Path.Combine(logDirectory, Segment.LogFile);
        PooledBuffer buffer = pool.Rent(Batch.Bytes);
        try
        {
            using IDiskFile file = disk.Open(path, DiskOpen.Read);
            Span<byte> bytes = buffer.Span[..Batch.Bytes];
            if (SegmentSearch.Read(file, bytes, Position) < bytes.Length || !Batch.Matches(bytes))
                throw Damaged($"{path} is damaged at position {Position}");
            return buffer.Slice(0, Batch.Bytes);
        }
        catch (Exception e)
        {
            buffer.Release();
            if (e is FileNotFoundException or DirectoryNotFoundException) throw Damaged($"{path} is missing");
            throw;
        }
    }

    private StorageException Damaged(string what) =>
        new($"{what}: the WAL refers to the batch at offset {Batch.BaseOffset} there") { IsDamage = true };
}

/// <summary>A file that entries after the checkpoint refer to.</summary>
/// <param name="End">The end of the last referenced batch.</param>
/// <param name="Last">The entry of that batch.</param>
internal readonly record struct ReferencedFile(SegmentName Name, long End, LogIndex Last);
