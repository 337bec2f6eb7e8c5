namespace Chronik.Storage;

/// <summary>Deletes removed segments, and frees their blocks in small steps.</summary>
/// <remarks>
/// A file system may tell the disk at once which blocks are free (the mount option <c>discard</c>). The WAL's syncs wait behind that, for
/// about 0.5 ms for each MiB.
/// </remarks>
internal static class SegmentDeletion
{
    /// <summary>
    /// The size of the largest page in Linux's page cache: 2 MiB on x64. A cut inside a page would fill the rest of it with zeros, even
    /// while sendfile has left that page in the send queue of a consumer's socket.
    /// </summary>
    /// <remarks>A huge page spans as many pages as one page table has entries, and an entry has 8 bytes.</remarks>
    public static readonly long StepBytes = (long)Environment.SystemPageSize * Environment.SystemPageSize / sizeof(long);

    /// <param name="removed">Segments with the log's reference. Each one that is deleted is released, and leaves the list.</param>
    /// <param name="disk">The segments' disk.</param>
    /// <param name="afterStep">Work that must not wait for the whole deletion.</param>
    public static void Delete(List<Segment> removed, IDisk disk, Action afterStep)
    {
        while (removed is [Segment segment, ..])
        {
            using IDiskFile? file = OperatingSystem.IsLinux() && segment.Bytes > StepBytes ? TryOpen(segment, disk) : null;
            segment.Unlink();
            removed.RemoveAt(0);
            bool hasReaders = !segment.Release();

            // A reader, or a backup made of hard links, still needs the bytes.
            if (!hasReaders && file?.Handle is { } handle && Posix.HasNoName(handle)) Shrink(file, afterStep);
        }
    }

    private static void Shrink(IDiskFile file, Action afterStep)
    {
        for (long steps = (file.Length - 1) / StepBytes; steps > 0; steps--)
        {
            if (!TryTruncate(file, steps * StepBytes)) return;
            afterStep();
        }
    }

    private static IDiskFile? TryOpen(Segment segment, IDisk disk)
    {
        try
        {
            return disk.Open(segment.LogPath, DiskOpen.ReadWrite);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // No file handle is free, or an earlier attempt has deleted the file.
        }
    }

    private static bool TryTruncate(IDiskFile file, long length)
    {
        try
        {
            file.Truncate(length);
            return true;
        }
        catch (IOException)
        {
            return false; // A full copy-on-write file system may refuse. Closing the file frees the rest.
        }
    }
}
