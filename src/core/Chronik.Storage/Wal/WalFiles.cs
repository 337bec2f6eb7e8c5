using System.Globalization;

namespace Chronik.Storage;

/// <summary>A file of the WAL. Its generation is its name, and part of each of its records.</summary>
internal sealed class WalFile(uint generation, IDiskFile file, long end)
{
    public uint Generation { get; } = generation;

    public IDiskFile File { get; } = file;

    /// <summary>The position of the next write. The WAL's writer sets it.</summary>
    public long End { get; set; } = end;

    /// <summary>Size of the batches that this file refers to. The WAL's writer sets it.</summary>
    public long ReferencedBytes { get; set; }

    /// <summary>How many bytes a start may have to read because of this file.</summary>
    public long RecoveryBytes => End + ReferencedBytes;

    /// <summary>Number of current reads. A file with readers is not reused. Guarded by the lock of <see cref="WalIndex"/>.</summary>
    public int Readers { get; set; }
}

/// <summary>
/// The WAL's folder: its files, the spare ones, and the zeros ahead of the writer. Files are retired oldest first, each durably before the
/// next. Otherwise entries could come back after a crash that a later, lost record had removed.
/// </summary>
/// <remarks>
/// A retired file is deleted, or kept as a spare for reuse. Zeros allocate a file's blocks in advance, which makes the writer's syncs
/// faster. A purge deletes old files instead of reusing them, so that erased records leave the disk.
/// </remarks>
internal sealed class WalFiles(IDisk disk, string directory, StorageOptions options)
{
    private const int FillStepBytes = 1 << 20;
    private const int LargeWriteBytes = 128 << 10; // For such writes, the zeros cost the disk more time than they save each sync.
    private const int AveragedWrites = 16;
    private const string Suffix = ".wal";
    private const string SparePrefix = "spare-";

    private static readonly TimeSpan HandleRetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Queue<(string Name, uint Generation)> _spares = new();
    private uint _newest;
    private volatile uint _purgeTo;
    private uint _filling; // The generation that is filled with zeros; 0 before the first file.
    private long _filled; // Where its zeros end. Usually ahead of _written, but the writer may pass it.
    private long _written;
    private long _averageWriteBytes; // A moving average.
    private bool _fillInProgress;

    public string Directory => directory;

    /// <summary>The largest generation of the spare files that <see cref="Scan"/> has found.</summary>
    public uint NewestSpare { get; private set; }

    /// <summary>The files up to this generation may have erased records, so they are not reused.</summary>
    public uint PurgeTo => _purgeTo;

    public string PathOf(uint generation) => Path.Combine(directory, generation.ToString("D10", CultureInfo.InvariantCulture) + Suffix);

    /// <summary>Returns the generations on disk, oldest first, and notes the spare files.</summary>
    public List<uint> Scan()
    {
        List<uint> generations = [];
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (!entry.Name.EndsWith(Suffix, StringComparison.Ordinal)) continue;
            if (entry.Name.StartsWith(SparePrefix, StringComparison.Ordinal))
            {
                if (TryParse(entry.Name.AsSpan(SparePrefix.Length), out uint spare)) NewestSpare = Math.Max(NewestSpare, spare);
                _spares.Enqueue((entry.Name, spare));
            }
            else if (TryParse(entry.Name, out uint generation))
            {
                generations.Add(generation);
            }
        }

        generations.Sort();
        return generations;

        static bool TryParse(ReadOnlySpan<char> name, out uint generation) =>
            uint.TryParse(name[..^Suffix.Length], NumberStyles.None, CultureInfo.InvariantCulture, out generation);
    }

    /// <summary>Creates the file of a generation, or reuses a spare one.</summary>
    public WalFile Create(uint generation)
    {
        string path = PathOf(generation);
        bool isThere = disk.FileExists(path); // An earlier attempt created it, and then had no file handle left.
        string? spare = null;
        lock (_lock)
        {
            _newest = generation;
            if (!isThere && _spares.Count > 0 && !MustBePurged(_spares.Peek().Generation)) spare = _spares.Dequeue().Name;
        }

        if (spare is not null) disk.Rename(Path.Combine(directory, spare), path);
        IDiskFile file = disk.Open(path, isThere || spare is not null ? DiskOpen.ReadWrite : DiskOpen.CreateNew);
        try
        {
            disk.SyncDirectory(directory);
        }
        catch
        {
            file.Dispose();
            throw;
        }

        lock (_lock)
        {
            _filling = generation;
            _filled = file.Length;
            _written = 0;
        }

        return new WalFile(generation, file, 0);
    }

    /// <summary>Makes a file spare, or deletes it if there are enough spare ones. Durable on return.</summary>
    /// <param name="left">Number of files in use. With 0 the file always becomes spare.</param>
    public void Retire(uint generation, int left)
    {
        string path = PathOf(generation);
        long maxFiles = Math.Min(options.WalMaxBytes / options.WalFileBytes, options.WalMaxFiles) + options.WalSpareFiles;
        bool keep;
        lock (_lock) keep = left == 0 || left + _spares.Count < maxFiles;
        string spare = SparePrefix + generation.ToString("D10", CultureInfo.InvariantCulture) + Suffix;
        if (keep) disk.Rename(path, Path.Combine(directory, spare));
        else disk.Delete(path);
        while (!TrySyncNames()) Thread.Sleep(HandleRetryDelay); // Must be durable before the next file is retired.
        if (!keep) return;
        lock (_lock) _spares.Enqueue((spare, generation));
    }

    /// <summary>Advances <see cref="PurgeTo"/> to the newest file.</summary>
    public void BeginPurge()
    {
        lock (_lock) _purgeTo = _newest;
    }

    /// <summary>Durably deletes the spare files up to <see cref="PurgeTo"/>. Only the maintenance thread calls this.</summary>
    public void PurgeSpares()
    {
        while (TakePurged() is { } name)
        {
            disk.Delete(Path.Combine(directory, name));
            while (!TrySyncNames()) Thread.Sleep(HandleRetryDelay);
        }

        string? TakePurged()
        {
            lock (_lock) return _spares.Count > 0 && MustBePurged(_spares.Peek().Generation) ? _spares.Dequeue().Name : null;
        }
    }

    private bool MustBePurged(uint generation) => _purgeTo > 0 && generation <= _purgeTo
        && options.PlantedFault != StorageFault.KeepSpareFiles;

    private bool TrySyncNames()
    {
        try
        {
            disk.SyncDirectory(directory);
            return true;
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            return false;
        }
    }

    /// <summary>The writer calls this before it writes up to a position. Waits if zeros are being written there.</summary>
    public void BeforeWrite(long end)
    {
        lock (_lock)
        {
            // This write has end - _written bytes. The average moves a fraction of the way towards that size.
            _averageWriteBytes += (end - _written - _averageWriteBytes) / AveragedWrites;
            _written = end;
        }

        SpinWait spin = default;
        // One step of zeros takes about 1 ms, and the writer rarely catches up with it.
        while (Volatile.Read(ref _fillInProgress) && end > Volatile.Read(ref _filled)) spin.SpinOnce();
    }

    public bool NeedsFill
    {
        get
        {
            lock (_lock)
            {
                if (_averageWriteBytes >= LargeWriteBytes) return false;
                long target = Math.Min(options.WalFileBytes, _written + options.WalFillAheadBytes);
                return options.WalFillAheadBytes > 0 && _filling != 0 && Math.Max(_filled, _written) < target;
            }
        }
    }

    /// <summary>
    /// Writes one step of zeros. Syncs them here, so that the writer's next sync need not. Uses a separate handle: the system reports lost
    /// writes only once per handle, and the writer's handle must get that report. Only the maintenance thread calls this.
    /// </summary>
    public void Fill()
    {
        uint filling;
        lock (_lock) filling = _filling;
        if (filling == 0) return;
        using IDiskFile file = disk.Open(PathOf(filling), DiskOpen.ReadWrite);
        long from;
        lock (_lock)
        {
            if (_filling != filling) return;
            _filled = Math.Max(_filled, _written);
            from = _filled;
            if (from >= options.WalFileBytes) return;
            Volatile.Write(ref _fillInProgress, true);
        }

        int step = (int)Math.Min(FillStepBytes, options.WalFileBytes - from);
        try
        {
            file.ZeroFill(from, step);
        }
        finally
        {
            lock (_lock)
            {
                if (_filling == filling) _filled = from + step;
                Volatile.Write(ref _fillInProgress, false);
            }
        }

        file.Sync();
    }
}
