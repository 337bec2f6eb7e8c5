using Chronik.Model;
using Chronik.Storage;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Server.Hosting;

/// <summary>Passes each call on to a disk, and tells a <see cref="DiskWatch"/> while it runs.</summary>
internal sealed class WatchedDisk(IDisk disk, DiskWatch watch) : IDisk
{
    public bool HasRealFiles => disk is FileDisk;

    public int OpenFiles => disk.OpenFiles;

    public void CreateDirectory(string path)
    {
        using (watch.BeginCall()) disk.CreateDirectory(path);
    }

    public bool DirectoryExists(string path)
    {
        using (watch.BeginCall()) return disk.DirectoryExists(path);
    }

    public bool FileExists(string path)
    {
        using (watch.BeginCall()) return disk.FileExists(path);
    }

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        using (watch.BeginCall()) return disk.List(directory);
    }

    public IDiskFile Open(string path, DiskOpen mode)
    {
        using (watch.BeginCall()) return new WatchedFile(disk.Open(path, mode), watch);
    }

    public void Rename(string from, string to)
    {
        using (watch.BeginCall()) disk.Rename(from, to);
    }

    public void AwaitWriteback(string path, long position, long length)
    {
        using (watch.BeginCall()) disk.AwaitWriteback(path, position, length);
    }

    public void Delete(string path)
    {
        using (watch.BeginCall()) disk.Delete(path);
    }

    public void DeleteDirectory(string path)
    {
        using (watch.BeginCall()) disk.DeleteDirectory(path);
    }

    public void SyncDirectory(string path)
    {
        using (watch.BeginCall()) disk.SyncDirectory(path);
    }

    public IDisposable? TryLock(string directory)
    {
        using (watch.BeginCall()) return disk.TryLock(directory);
    }

    public long FreeBytes(string directory)
    {
        using (watch.BeginCall()) return disk.FreeBytes(directory);
    }

    public long TotalBytes(string directory)
    {
        using (watch.BeginCall()) return disk.TotalBytes(directory);
    }

    private sealed class WatchedFile(IDiskFile file, DiskWatch watch) : IDiskFile
    {
        public string Path => file.Path;

        public long Length
        {
            get { using (watch.BeginCall()) return file.Length; }
        }

        public SafeFileHandle? Handle => file.Handle;

        public int Read(Span<byte> bytes, long position)
        {
            using (watch.BeginCall()) return file.Read(bytes, position);
        }

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            using (watch.BeginCall()) file.Write(bytes, position);
        }

        public void Write(ReadOnlySpan<BufferSlice> slices, long position)
        {
            using (watch.BeginCall()) file.Write(slices, position);
        }

        public void ZeroFill(long position, int length)
        {
            using (watch.BeginCall()) file.ZeroFill(position, length);
        }

        public void StartWriteback(long position, long length)
        {
            using (watch.BeginCall()) file.StartWriteback(position, length);
        }

        public void Truncate(long length)
        {
            using (watch.BeginCall()) file.Truncate(length);
        }

        public void DropCache(long position, long length)
        {
            using (watch.BeginCall()) file.DropCache(position, length);
        }

        public void Sync()
        {
            using (watch.BeginCall()) file.Sync();
        }

        public void Dispose()
        {
            using (watch.BeginCall()) file.Dispose();
        }
    }
}
