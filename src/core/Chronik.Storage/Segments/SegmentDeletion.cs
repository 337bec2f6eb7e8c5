namespace Chronik.Storage;

/// <summary>Deletes removed segments, and frees their blocks in small steps.</summary>
/// <remarks>
/// A file system may tell the disk at once which blocks are free (the mount option <c>discard</c>). The WAL's syncs wait behind that, for
/// about 0.5 ms for each MiB.
/// </remarks>
internal static class SegmentDeletion
{
    /// <summary>
    /// How much one truncation frees: a huge page, the largest page in Linux's page cache. So no cut falls inside a page. Linux would fill
    /// the rest of such a page with zeros, and a consumer would receive them if sendfile has left the page in its socket's send queue.
    /// </summary>
    /// <remarks>A huge page spans one page for each 8-byte entry of a page table. On x64: 4,096 / 8 pages of 4 KiB, or 2 MiB.</remarks>
    public static readonly long StepBytes = (long)Environment.SystemPageSize * Environment.SystemPageSize / sizeof(long);

    /// <param name="removed">Segments whose reference count still includes the log. Each is released and leaves the list.</param>
    /// <param name="disk">The segments' disk.</param>
    public static void Delete(List<Segment> removed, IDisk disk)
    {
        while (removed is [Segment segment, ..])
        {
            using IDiskFile? file = OperatingSystem.IsLinux() && segment.Bytes > StepBytes ? TryOpen(segment, disk) : null;
            segment.Unlink();
            removed.RemoveAt(0);
            bool hasReaders = !segment.Release();

            // A reader, or a backup made of hard links, still needs the bytes.
            if (!hasReaders && file?.Handle is { } handle && Posix.HasNoName(handle)) Shrink(file);
        }
    }

    private static void Shrink(IDiskFile file)
    {
        for (long steps = (file.Length - 1) / StepBytes; steps > 0; steps--)
        {
            if (!TryTruncate(file, steps * StepBytes)) return;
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
