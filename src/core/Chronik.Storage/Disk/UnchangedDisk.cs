using Chronik.Model;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage;

/// <summary>A disk that ignores all writes. Opening a storage repairs and deletes files, which an inspection must not do.</summary>
internal sealed class UnchangedDisk(IDisk disk) : IDisk
{
    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public bool FileExists(string path) => disk.FileExists(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public IDiskFile Open(string path, DiskOpen mode) =>
        new UnchangedFile(path, mode == DiskOpen.Read || FileExists(path) ? disk.Open(path, DiskOpen.Read) : null);

    public IDisposable? TryLock(string directory) => disk.TryLock(directory);

    public long FreeBytes(string directory) => disk.FreeBytes(directory);

    public long TotalBytes(string directory) => disk.TotalBytes(directory);

    public void CreateDirectory(string path) { }

    public void Rename(string from, string to) { }

    public void AwaitWriteback(string path, long position, long length) { }

    public void Delete(string path) { }

    public void DeleteDirectory(string path) { }

    public void SyncDirectory(string path) { }

    /// <param name="file">Null for a file that would have been created.</param>
    private sealed class UnchangedFile(string path, IDiskFile? file) : IDiskFile
    {
        public string Path => path;

        public long Length => file?.Length ?? 0;

        public SafeFileHandle? Handle => null;

        public int Read(Span<byte> bytes, long position) => file?.Read(bytes, position) ?? 0;

        public void Dispose() => file?.Dispose();

        public void Write(ReadOnlySpan<byte> bytes, long position) { }

        public void Write(ReadOnlySpan<BufferSlice> slices, long position) { }

        public void ZeroFill(long position, int length) { }

        public void StartWriteback(long position, long length) { }

        public void Truncate(long length) { }

        public void DropCache(long position = 0, long length = 0) { }

        public void Sync() { }
    }
}
