namespace Chronik.Storage.Testing;

/// <summary>
/// A disk in memory for tests. On demand it loses unsynced data, tears writes, flips bits, and fails writes and syncs.
/// </summary>
/// <remarks>
/// The seed determines all random choices. A failed sync writes a random part of the data, but marks all of it as written: reads return it
/// until the cache is dropped, and no later sync writes it. After a power failure, changes of names survive in order, as on a file system
/// with a journal. Writes to a file survive in any combination of sectors. Thread-safe.
/// On every system, the paths of <see cref="Fault"/> and of open files have forward slashes and no drive letter.
/// </remarks>
internal sealed class MemoryDisk : IDisk
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, MemoryDirectory> _directories = new(StringComparer.Ordinal);
    private readonly HashSet<string> _locks = new(StringComparer.Ordinal);
    private readonly Random _random;
    private long _operations;
    private bool _dead;

    public MemoryDisk(int seed = 0)
    {
        Seed = seed;
        _random = new Random(seed);
    }

    public int Seed { get; }

    /// <summary>Number of writes, syncs and changes of names so far. A test can lose power at each of them.</summary>
    public long Operations
    {
        get { lock (_lock) return _operations; }
    }

    /// <summary>
    /// Called before each operation with its number (from 1), its kind and its path. The operation fails with the returned exception, if
    /// any. A failed write may still write a part. The disk is locked meanwhile, so the function must not wait for another thread.
    /// </summary>
    public Func<long, DiskOperation, string, Exception?>? Fault { get; set; }

    /// <summary>While true, no file can be opened.</summary>
    internal bool LacksFileHandles { get; set; }

    public TimeSpan SyncTime { get; set; }

    public long Free { get; set; } = 1L << 40;

    /// <summary>Called when a file is synced, before the caller learns of it. The disk is not locked meanwhile.</summary>
    internal Action? Synced { get; set; }

    /// <summary>True if a power failure may lose a new folder whose parent was not synced. Otherwise only its content is lost.</summary>
    internal bool LosesNewFolders { get; set; }

    /// <summary>Returns the disk as it is after a power failure. This one then refuses all operations.</summary>
    /// <param name="losesAll">True to lose all unsynced data, false to lose a random part of it.</param>
    public MemoryDisk Crash(bool losesAll = false)
    {
        lock (_lock)
        {
            _dead = true;
            MemoryDisk after = new(_random.Next());
            // Each folder whose name was not synced is lost by a coin toss, with everything below it.
            string[] lost = [.. _directories.Where(entry => !entry.Value.Durable && _random.Next(2) == 0).Select(entry => entry.Key + '/')];
            foreach ((string path, MemoryDirectory directory) in _directories)
            {
                Dictionary<string, MemoryFile> names = directory.AfterPowerLoss(_random);
                if (lost.Any(folder => (path + '/').StartsWith(folder, StringComparison.Ordinal))) continue;
                MemoryDirectory kept = new() { Durable = true };
                after._directories[path] = kept;
                foreach ((string name, MemoryFile file) in names)
                    kept.Restore(name, new MemoryFile(file.AfterPowerLoss(_random, losesAll)));
            }

            return after;
        }
    }

    /// <summary>
    /// Returns the disk as it is after the process was killed, which loses no data. This one then refuses all operations.
    /// </summary>
    public MemoryDisk Kill()
    {
        lock (_lock)
        {
            _dead = true;
            MemoryDisk after = new(_random.Next());
            foreach ((string path, MemoryDirectory directory) in _directories) after._directories[path] = directory;
            return after;
        }
    }

    /// <summary>Flips one bit of a file, in the cache and on the disk.</summary>
    public void FlipBit(string path, long position, int bit)
    {
        lock (_lock) FileAt(path).Flip(position, bit);
    }

    /// <summary>Makes reads fail with EIO in the 4 KiB page that contains a position. With null, the file is readable again.</summary>
    internal void LoseSector(string path, long? position)
    {
        lock (_lock) FileAt(path).LostPosition = position;
    }

    public void AwaitWriteback(string path, long position, long length)
    {
    }

    public void CreateDirectory(string path)
    {
        lock (_lock)
        {
            ThrowIfPoweredOff();
            for (string at = Normalize(path); at.Length > 0; at = Parent(at))
            {
                if (_directories.ContainsKey(at)) break;
                _directories.Add(at, new MemoryDirectory { Durable = !LosesNewFolders || Parent(at).Length == 0 });
            }
        }
    }

    public bool DirectoryExists(string path)
    {
        lock (_lock) return _directories.ContainsKey(Normalize(path));
    }

    public bool FileExists(string path)
    {
        lock (_lock) return _directories.TryGetValue(Parent(path), out MemoryDirectory? d) && d.Names.ContainsKey(Path.GetFileName(path));
    }

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        lock (_lock)
        {
            string normal = Normalize(directory);
            if (!_directories.TryGetValue(normal, out MemoryDirectory? found)) return [];
            List<DiskEntry> entries = [.. found.Names.Select(n => new DiskEntry(n.Key, n.Value.Length, IsDirectory: false))];
            entries.AddRange(_directories.Keys.Where(d => Parent(d) == normal).Select(d => new DiskEntry(Path.GetFileName(d), 0, true)));
            return entries;
        }
    }

    public IDiskFile Open(string path, DiskOpen mode)
    {
        if (LacksFileHandles) throw new StorageException($"{path}: too many open files") { IsShortage = true };
        lock (_lock)
        {
            MemoryDirectory directory = DirectoryOf(path);
            string name = Path.GetFileName(path);
            bool exists = directory.Names.TryGetValue(name, out MemoryFile? file);
            switch (mode)
            {
                case DiskOpen.CreateNew when exists:
                    throw new IOException($"{path} exists");
                case DiskOpen.Read or DiskOpen.ReadWrite when !exists:
                    throw new FileNotFoundException($"{path} does not exist");
                case DiskOpen.CreateNew or DiskOpen.Replace:
                    BeginOperation(DiskOperation.Create, path);
                    file = new MemoryFile([]);
                    directory.Set(name, file);
                    break;
            }

            return new OpenFile(this, Normalize(path), file!);
        }
    }

    public void Rename(string from, string to)
    {
        lock (_lock)
        {
            MemoryDirectory directory = DirectoryOf(from);
            MemoryDirectory target = DirectoryOf(to);
            if (!directory.Names.TryGetValue(Path.GetFileName(from), out MemoryFile? file))
            {
                throw new FileNotFoundException(
                    $"{from} does not exist");
            }
            BeginOperation(DiskOperation.Rename, to);
            if (target == directory)
            {
                directory.Rename(Path.GetFileName(from), Path.GetFileName(to), file);
                return;
            }

            target.Set(Path.GetFileName(to), file);
            target.Sync(); // A file system with a journal never loses both names.
            directory.Remove(Path.GetFileName(from));
        }
    }

    public void Delete(string path)
    {
        lock (_lock)
        {
            MemoryDirectory directory = DirectoryOf(path);
            BeginOperation(DiskOperation.Delete, path);
            directory.Remove(Path.GetFileName(path));
        }
    }

    public void DeleteDirectory(string path)
    {
        lock (_lock)
        {
            if (List(path).Count > 0) throw new IOException($"{path} is not empty");
            BeginOperation(DiskOperation.Delete, path);
            _directories.Remove(Normalize(path));
        }
    }

    public void SyncDirectory(string path)
    {
        lock (_lock)
        {
            if (!_directories.TryGetValue(Normalize(path), out MemoryDirectory? directory))
            {
                throw new DirectoryNotFoundException(
                    $"{path} does not exist");
            }
            BeginOperation(DiskOperation.SyncDirectory, path);
            directory.Sync();
            foreach ((string inner, MemoryDirectory folder) in _directories)
                if (!folder.Durable && Parent(inner) == Normalize(path)) folder.Durable = true;
        }
    }

    public IDisposable? TryLock(string directory)
    {
        lock (_lock)
        {
            ThrowIfPoweredOff();
            string normal = Normalize(directory);
            return _locks.Add(normal) ? new HeldLock(this, normal) : null;
        }
    }

    public long FreeBytes(string directory) => Free;

    public long TotalBytes(string directory) => long.MaxValue;

    /// <summary>The one spelling of a path. On Windows, /data/wal also comes as /data\wal and C:\data\wal.</summary>
    private static string Normalize(string path)
    {
        string trimmed = Path.TrimEndingDirectorySeparator(path);
        if (!OperatingSystem.IsWindows()) return trimmed;
        return (trimmed is [_, ':', .. string withoutDrive] ? withoutDrive : trimmed).Replace('\\', '/');
    }

    private static string Parent(string path) => Normalize(Path.GetDirectoryName(path) ?? "");

    private MemoryDirectory DirectoryOf(string path) =>
        _directories.TryGetValue(Parent(path), out MemoryDirectory? found) ? found : throw new DirectoryNotFoundException(
            $"{Parent(path)} does not exist");

    private MemoryFile FileAt(string path) =>
        DirectoryOf(path).Names.TryGetValue(Path.GetFileName(path), out MemoryFile? file) ? file : throw new FileNotFoundException(
            $"{path} does not exist");

    private void ThrowIfPoweredOff()
    {
        if (_dead) throw new IOException("the disk has lost power");
    }

    /// <summary>Counts an operation, and throws if the power is off or <see cref="Fault"/> makes the operation fail.</summary>
    private void BeginOperation(DiskOperation operation, string path)
    {
        ThrowIfPoweredOff();
        _operations++;
        if (Fault?.Invoke(_operations, operation, Normalize(path)) is { } failure) throw failure;
    }

    private sealed class HeldLock(MemoryDisk disk, string path) : IDisposable
    {
        public void Dispose()
        {
            lock (disk._lock) disk._locks.Remove(path);
        }
    }

    private sealed class OpenFile(MemoryDisk disk, string path, MemoryFile file) : IDiskFile
    {
        private bool _closed;

        public string Path => path;

        public long Length
        {
            get { lock (disk._lock) return file.Length; }
        }

        public Microsoft.Win32.SafeHandles.SafeFileHandle? Handle => null;

        public int Read(Span<byte> bytes, long position)
        {
            lock (disk._lock)
            {
                ObjectDisposedException.ThrowIf(_closed, this);
                disk.ThrowIfPoweredOff();
                return file.Read(bytes, position);
            }
        }

        public void Write(ReadOnlySpan<byte> bytes, long position) => Change(DiskOperation.Write, bytes.ToArray(), position);

        public void Write(ReadOnlySpan<Model.BufferSlice> slices, long position)
        {
            int length = 0;
            foreach (Model.BufferSlice slice in slices) length += slice.Length;
            byte[] bytes = new byte[length];
            int at = 0;
            foreach (Model.BufferSlice slice in slices)
            {
                slice.Span.CopyTo(bytes.AsSpan(at));
                at += slice.Length;
            }

            Change(DiskOperation.Write, bytes, position);
        }

        public void ZeroFill(long position, int length) => Change(DiskOperation.Write, new byte[length], position);

        public void StartWriteback(long position, long length)
        {
            lock (disk._lock) ObjectDisposedException.ThrowIf(_closed, this);
        }

        public void DropCache(long position, long length)
        {
            lock (disk._lock) file.DropCache();
        }

        public void Truncate(long length)
        {
            lock (disk._lock)
            {
                ObjectDisposedException.ThrowIf(_closed, this);
                disk.BeginOperation(DiskOperation.Truncate, path);
                file.SetLength(length);
            }
        }

        public void Sync()
        {
            if (disk.SyncTime > TimeSpan.Zero) Thread.Sleep(disk.SyncTime);
            lock (disk._lock)
            {
                ObjectDisposedException.ThrowIf(_closed, this);
                try
                {
                    disk.BeginOperation(DiskOperation.Sync, path);
                }
                catch (IOException) when (!disk._dead)
                {
                    file.FailSync(disk._random);
                    throw;
                }

                file.Sync();
            }

            disk.Synced?.Invoke();
        }

        public void Dispose()
        {
            lock (disk._lock) _closed = true;
        }

        private void Change(DiskOperation operation, byte[] bytes, long position)
        {
            lock (disk._lock)
            {
                ObjectDisposedException.ThrowIf(_closed, this);
                try
                {
                    disk.BeginOperation(operation, path);
                }
                catch (IOException) when (!disk._dead)
                {
                    // A failed write may have written any part of the bytes.
                    file.Write(bytes[..disk._random.Next(bytes.Length + 1)], position);
                    throw;
                }

                file.Write(bytes, position);
            }
        }
    }
}
