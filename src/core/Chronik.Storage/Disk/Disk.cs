using Chronik.Model;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage;

internal enum DiskOpen
{
    Read,

    ReadWrite,

    /// <summary>Creates a file for reading and writing. Fails if it exists.</summary>
    CreateNew,

    /// <summary>Creates a file for reading and writing. Empties it if it exists.</summary>
    Replace,
}

/// <param name="Name">Without the directory.</param>
/// <param name="Length">In bytes; 0 for a directory.</param>
internal readonly record struct DiskEntry(string Name, long Length, bool IsDirectory);

/// <summary>
/// File access for all of the storage. Every reader sees writes and renames at once. They survive a power failure only after a sync:
/// <see cref="IDiskFile.Sync"/> for a file's content and length, <see cref="SyncDirectory"/> for the names in a directory.
/// </summary>
/// <remarks>
/// Thread-safe. Members throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>. If space or file handles are short,
/// the exception is a <see cref="StorageException"/> with <see cref="StorageException.IsShortage"/>, and the caller may try again.
/// </remarks>
internal interface IDisk
{
    /// <summary>Creates a directory and its missing parents. Does nothing if it exists.</summary>
    void CreateDirectory(string path);

    bool DirectoryExists(string path);

    bool FileExists(string path);

    /// <summary>In no particular order; empty if the directory does not exist.</summary>
    IReadOnlyList<DiskEntry> List(string directory);

    IDiskFile Open(string path, DiskOpen mode);

    /// <summary>Renames or moves a file within the data directory, and replaces an existing file of that name.</summary>
    void Rename(string from, string to);

    /// <summary>Waits until the disk has the bytes for which <see cref="IDiskFile.StartWriteback"/> was called. Only a hint, too.</summary>
    void AwaitWriteback(string path, long position, long length);

    /// <summary>Deletes a file. Readers that have it open can continue.</summary>
    void Delete(string path);

    /// <summary>The directory must be empty.</summary>
    void DeleteDirectory(string path);

    /// <summary>Makes the names in a directory survive a power failure.</summary>
    void SyncDirectory(string path);

    /// <summary>
    /// Locks a directory until the result is disposed or the process ends. Returns null if it is locked already. Creates no file that
    /// stays.
    /// </summary>
    IDisposable? TryLock(string directory);

    long FreeBytes(string directory);

    long TotalBytes(string directory);

    /// <summary>The number of open files; 0 on a disk that uses no file handles.</summary>
    int OpenFiles => 0;
}

/// <summary>An open file. Each read and write names its position, so all threads can share it.</summary>
internal interface IDiskFile : IDisposable
{
    string Path { get; }

    long Length { get; }

    /// <summary>The operating system's handle, for sendfile; null if the disk has none.</summary>
    SafeFileHandle? Handle { get; }

    /// <summary>Reads until the span is full or the file ends. Returns the number of bytes read.</summary>
    int Read(Span<byte> bytes, long position);

    void Write(ReadOnlySpan<byte> bytes, long position);

    /// <summary>Writes all slices one after another, with as few system calls as possible.</summary>
    void Write(ReadOnlySpan<BufferSlice> slices, long position);

    /// <summary>Writes zeros, so that later writes to this range need not allocate blocks.</summary>
    void ZeroFill(long position, int length);

    /// <summary>
    /// Asks the system to start writing this range to disk, and returns at once. Only a hint: it never fails, and does not replace a sync.
    /// </summary>
    void StartWriteback(long position, long length);

    /// <summary>Shortens the file. It never grows.</summary>
    void Truncate(long length);

    /// <summary>
    /// Drops clean pages of this range from the page cache, so that the next read comes from the disk. Without a length, the range ends
    /// with the file. Only a hint: it never fails.
    /// </summary>
    void DropCache(long position = 0, long length = 0);

    /// <summary>
    /// Makes all writes survive a power failure. A failure is final, because a later success would prove nothing. So it never counts as
    /// <see cref="StorageException.IsShortage"/>.
    /// </summary>
    void Sync();
}
