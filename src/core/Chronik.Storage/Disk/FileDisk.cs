using Chronik.Model;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage;

/// <summary>
/// The operating system's files: one handle per file, positional reads and writes, and pwritev for several slices on Linux.
/// </summary>
internal sealed class FileDisk : IDisk
{
    private int _openFiles;

    public int OpenFiles => Volatile.Read(ref _openFiles);

    public void CreateDirectory(string path)
    {
        try
        {
            if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
            else Directory.CreateDirectory(path, PrivateFolders.OwnerOnly);
        }
        catch (IOException failure) when (Posix.IsShortage(failure))
        {
            throw Shortage("make", path, failure);
        }
    }

    public bool DirectoryExists(string path) => Directory.Exists(path);

    public bool FileExists(string path) => File.Exists(path);

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        DirectoryInfo info = new(directory);
        if (!info.Exists) return [];
        List<DiskEntry> entries = [];
        try
        {
            foreach (FileSystemInfo entry in info.EnumerateFileSystemInfos())
            {
                // NTFS updates the length in a directory entry only when the file is closed, so a power failure leaves an old one.
                if (OperatingSystem.IsWindows()) entry.Refresh();
                entries.Add(new DiskEntry(entry.Name, entry is FileInfo file ? file.Length : 0, entry is DirectoryInfo));
            }

            return entries;
        }
        catch (IOException failure) when (Posix.IsShortage(failure))
        {
            throw Shortage("list", directory, failure);
        }
    }

    public IDiskFile Open(string path, DiskOpen mode)
    {
        FileMode fileMode = mode switch
        {
            DiskOpen.CreateNew => FileMode.CreateNew,
            DiskOpen.Replace => FileMode.Create,
            _ => FileMode.Open,
        };
        FileAccess access = mode == DiskOpen.Read ? FileAccess.Read : FileAccess.ReadWrite;
        try
        {
            SafeFileHandle handle = FileRetry.Default.Run(
                "open", path, () => File.OpenHandle(path, fileMode, access, FileShare.ReadWrite | FileShare.Delete));
            Interlocked.Increment(ref _openFiles);
            return new DiskFile(this, path, handle);
        }
        catch (IOException failure) when (Posix.IsShortage(failure))
        {
            throw Shortage("open", path, failure);
        }
    }

    public void Rename(string from, string to) =>
        FileRetry.Default.Run("rename", $"{from} to {to}", () => FileRename.Move(from, to, overwrite: true));

    public void AwaitWriteback(string path, long position, long length)
    {
        if (!OperatingSystem.IsLinux()) return;
        try
        {
            // Linux reports lost writes once per handle. The handle that syncs must get that report, so wait on a separate handle.
            using SafeFileHandle handle = File.OpenHandle(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            Posix.AwaitWriteback(handle, position, length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file was deleted, or no file handle is free.
        }
    }

    public void Delete(string path) => FileRetry.Default.Run("delete", path, () => File.Delete(path));

    public void DeleteDirectory(string path) => FileRetry.Default.Run("delete", path, () => Directory.Delete(path, recursive: false));

    public void SyncDirectory(string path)
    {
        // Windows documents no sync of a directory. A new file's name is synced with the file, and FileRename waits for the disk.
        if (OperatingSystem.IsWindows()) return;
        SafeFileHandle handle;
        try
        {
            handle = Posix.OpenDirectory(path);
        }
        catch (IOException failure) when (Posix.IsShortage(failure))
        {
            throw Shortage("open", path, failure);
        }

        using (handle) Posix.Sync(handle, path);
    }

    public IDisposable? TryLock(string directory)
    {
        if (!OperatingSystem.IsWindows()) return Posix.TryLockDirectory(directory);
        try
        {
            return new FileStream(
                System.IO.Path.Combine(directory, ".lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 1,
                FileOptions.DeleteOnClose);
        }
        catch (IOException failure) when (FileRetry.IsSharingViolation(failure))
        {
            return null;
        }
    }

    public long FreeBytes(string directory) => Volume.FreeBytes(directory);

    public long TotalBytes(string directory) => Volume.TotalBytes(directory);

    private static StorageException Shortage(string what, string path, IOException failure) =>
        new($"cannot {what} {path}: {failure.Message.ReplaceLineEndings(" ")}", failure) { IsShortage = true };

    private sealed class DiskFile(FileDisk disk, string path, SafeFileHandle handle) : IDiskFile
    {
        private static readonly byte[] Zeros = GC.AllocateArray<byte>(256 << 10, pinned: true);

        private bool _isClosed;

        public string Path => path;

        public long Length => RandomAccess.GetLength(handle);

        public SafeFileHandle? Handle => handle;

        public int Read(Span<byte> bytes, long position)
        {
            int done = 0;
            while (done < bytes.Length)
            {
                int read = RandomAccess.Read(handle, bytes[done..], position + done);
                if (read == 0) break;
                done += read;
            }

            return done;
        }

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            try
            {
                RandomAccess.Write(handle, bytes, position);
            }
            catch (IOException failure) when (Posix.IsShortage(failure))
            {
                throw Shortage("write", path, failure);
            }
        }

        public void Write(ReadOnlySpan<BufferSlice> slices, long position)
        {
            if (!OperatingSystem.IsLinux())
            {
                foreach (BufferSlice slice in slices)
                {
                    Write(slice.Span, position);
                    position += slice.Length;
                }

                return;
            }

            try
            {
                Posix.WriteGathered(handle, slices, position, path);
            }
            catch (IOException failure) when (Posix.IsShortage(failure))
            {
                throw new StorageException(failure.Message, failure) { IsShortage = true };
            }
        }

        public void ZeroFill(long position, int length)
        {
            while (length > 0)
            {
                int step = Math.Min(length, Zeros.Length);
                Write(Zeros.AsSpan(0, step), position);
                position += step;
                length -= step;
            }
        }

        public void StartWriteback(long position, long length)
        {
            if (OperatingSystem.IsLinux()) Posix.StartWriteback(handle, position, length);
        }

        public void DropCache(long position, long length)
        {
            if (OperatingSystem.IsLinux()) Posix.DropCache(handle, position, length);
        }

        public void Truncate(long length) => RandomAccess.SetLength(handle, length);

        public void Sync()
        {
            // Except on Windows, FlushToDisk does not report a failure.
            if (OperatingSystem.IsWindows()) RandomAccess.FlushToDisk(handle);
            else if (OperatingSystem.IsLinux()) Posix.Fdatasync(handle, path);
            else Posix.Sync(handle, path);
        }

        public void Dispose()
        {
            handle.Dispose();
            if (!Interlocked.Exchange(ref _isClosed, true)) Interlocked.Decrement(ref disk._openFiles);
        }
    }
}
