using System.Collections.Concurrent;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>All data of a node on disk: identity, WAL, checkpoints and the logs of its partitions.</summary>
/// <remarks>
/// It has three threads. One only writes and syncs the WAL, and one writes the tails of segments. The third does the slow work:
/// checkpoints, deletions and filling new WAL files with zeros. Each partition has one writer, its actor, which appends to the WAL and to
/// the log, and requests checkpoints. Large flows get further threads, which sync their segments (<see cref="DirectWrites"/>).
/// docs/internals/formats.md shows the files.
/// </remarks>
internal sealed class NodeStorage : IDisposable
{
    private readonly StorageContext _context;
    private readonly StorageOptions _options;
    private readonly IDisk _disk;
    private readonly IDisposable _lock;
    private readonly FailureLatch _latch;
    private readonly StorageMeters _meters;
    private readonly ConcurrentDictionary<PartitionId, RecoveredGroup> _recovered = new();
    private readonly ConcurrentDictionary<PartitionId, GroupFiles> _groups = new();
    private readonly DiskSpace _space;
    private readonly StorageMaintenance _maintenance;
    private readonly Thread? _walThread;
    private readonly Thread? _tailThread;
    private readonly Thread? _maintenanceThread;
    private bool _disposed;

    internal NodeStorage(StorageContext context, IDisposable held, NodeIdentity identity, WalFiles walFiles, WalRecovery recovery)
    {
        StorageOptions options = context.Options;
        IDisk disk = context.Disk;
        _context = context;
        _options = options;
        _disk = disk;
        _lock = held;
        Owner = new DirectoryOwner(disk, options.DataDirectory, identity);
        _latch = context.Latch;
        _meters = new StorageMeters(options.Meters);
        Wal = new Wal(context, walFiles, _meters, recovery);
        ElectionTimeout = new ElectionTimeoutFile(disk, options.DataDirectory);
        Scrub = new ScrubFile(disk, options.DataDirectory);
        SetAside = new SetAsideFolder(disk, options.DataDirectory, Wal, _latch);
        SetAside.FindUnfinished();
        _space = new DiskSpace(options, disk, context.Time, context.Ballast, _latch, () => _maintenance!.Wake());
        Tails = new TailWriter(context, _space);
        StuckEntries = new StuckEntries(options, Wal, _space, () => _maintenance!.Wake());
        _maintenance = new StorageMaintenance(context, _meters, walFiles, _space, Wal, StuckEntries);
        foreach (RecoveringGroup group in recovery.GroupsById.Values)
        {
            _recovered[group.Id] = new RecoveredGroup(group.HardState, group.Stored?.Checkpoint, group.Entries);
            _groups[group.Id] = new GroupFiles { Stored = group.Stored?.WithoutState(), Referenced = group.ReferencedFiles() };
        }

        foreach (PartitionId partitionId in DataDirectory.Logs(disk, options.DataDirectory)) FilesOf(partitionId).HasFolder = true;
        _latch.Failed += failure => Failed?.Invoke(failure);
        Wal.Writer.ShortageChanged += shortage => ShortageChanged?.Invoke(shortage);
        Wal.Writer.CheckpointWanted += partitionId => CheckpointWanted?.Invoke(partitionId);
        _maintenance.CheckpointWanted += partitionId => CheckpointWanted?.Invoke(partitionId);
        Wal.Writer.MaintenanceWanted += _maintenance.Wake;
        _meters.Observe("chronik.wal.queue", "By", "Bytes that wait to be written to the WAL.", () => Wal.QueueBytes);
        _meters.Observe("chronik.wal.size", "By", "Size of the WAL's files, in bytes.", () => Wal.SizeBytes);
        _meters.Observe("chronik.wal.bound", "By", "Size of the WAL at which producers must wait for checkpoints, in bytes.",
            () => Wal.Throttle.BoundBytes);
        _meters.Observe("chronik.disk.reserve", "By", "Free bytes below which Produce requests are refused.", () => options.ReserveBytes);
        _meters.Observe("chronik.storage.failed", "{flag}", "1 after a disk error: the node writes nothing until it is restarted.",
            () => _latch.Failure is null ? 0 : 1);
        _meters.Observe("chronik.storage.aside", "By", "Bytes of records in the folder set-aside.", () => SetAside.Bytes);
        _meters.RecordRecovery(recovery.Time);
        long recovered = recovery.BytesRead;
        _meters.Observe("chronik.wal.recovered", "By", "Bytes of the WAL that the last start read.", () => recovered);
        _meters.Observe("chronik.disk.free", "By", "Free bytes on the file system of the data directory.", () => FreeBytes);
        Wal.Writer.Start();
        if (!options.OwnThreads) return;
        _walThread = new Thread(Wal.Writer.Run) { Name = "chronik-wal", IsBackground = true };
        _maintenanceThread = new Thread(_maintenance.Run) { Name = "chronik-storage", IsBackground = true };
        _tailThread = new Thread(Tails.Run) { Name = "chronik-tails", IsBackground = true };
        _walThread.Start();
        _tailThread.Start();
        _maintenanceThread.Start();
    }

    /// <summary>Opens or creates a data directory, and recovers its content.</summary>
    /// <param name="nodeId">Must match the directory.</param>
    /// <param name="clusterId">Must match the directory. Null accepts any cluster, and creates a new id for a new directory.</param>
    /// <param name="progress">Called while the WAL is read.</param>
    /// <exception cref="StorageException">
    /// The directory is locked, not writable, damaged, in an unknown format, or belongs to another node or cluster. It was not changed. If
    /// other nodes can restore a damaged directory, the node starts with an empty one instead: see <see cref="Damage"/>.
    /// </exception>
    public static NodeStorage Open(
        StorageOptions options, NodeId nodeId, string? clusterId, IDisk disk, BufferPool pool, TimeProvider time,
        Action<RecoveryProgress>? progress = null)
    {
        // WalLocation stores positions in a file as 32-bit numbers.
        if (options.WalFileBytes is < WalFormat.BlockBytes or > int.MaxValue)
            throw new StorageException(
                $"a WAL file has between {WalFormat.BlockBytes} and {int.MaxValue} bytes, not {options.WalFileBytes}");
        string directory = options.DataDirectory;
        IDisposable? held = null;
        try
        {
            DataDirectory.Make(disk, directory);
            held = disk.TryLock(directory)
                ?? throw new StorageException($"data directory {directory} is locked: another process is using it") { IsLocked = true };
            NodeIdentity? identity = IdentityFile.Read(disk, directory, nodeId, clusterId, options.NewestLevel);
            if (identity is null) DataDirectory.RefuseForeign(disk, directory);
            NodeStorage storage;
            try
            {
                storage = DataDirectory.Recover(new StorageContext(options, disk, pool, time), nodeId, clusterId, identity, held, progress);
            }
            catch (StorageException damage)
                when (damage.IsConfirmedDamage && identity?.MetadataVoters.Any(voter => voter.Id != nodeId) == true)
            {
                // The cluster has other nodes, which can restore the replicas. Keep the damaged files, and start empty.
                identity = DataDirectory.SetAside(disk, directory, identity);
                storage = DataDirectory.Recover(new StorageContext(options, disk, pool, time), nodeId, clusterId, identity, held, progress);
                storage.Damage = damage.Message;
            }

            held = null; // The storage now owns the lock.
            return storage;
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException and not StorageException)
        {
            throw new StorageException($"cannot use data directory {directory}: {e.Message.ReplaceLineEndings(" ")}", e);
        }
        finally
        {
            held?.Dispose();
        }
    }

    public DirectoryOwner Owner { get; }

    /// <inheritdoc cref="DirectoryOwner.Identity"/>
    public NodeIdentity Identity => Owner.Identity;

    public Wal Wal { get; }

    internal TailWriter Tails { get; }

    internal StuckEntries StuckEntries { get; }

    internal SetAsideFolder SetAside { get; }

    internal ElectionTimeoutFile ElectionTimeout { get; }

    internal ScrubFile Scrub { get; }

    public NodeMeters Meters => _options.Meters;

    public DurationCounts SyncTimes => _meters.SyncTimes;

    /// <summary>How long the WAL's writes took, each with its sync if it had one.</summary>
    internal DurationCounts WriteTimes => Wal.Writer.WriteTimes;

    /// <summary>The partitions that were found at start, without those that <see cref="TakeRecovered"/> has returned.</summary>
    public IReadOnlyDictionary<PartitionId, RecoveredGroup> Recovered => _recovered;

    /// <summary>
    /// The damage that was found at start; null if there was none. The node has then started with an empty directory, and other nodes
    /// restore its replicas.
    /// </summary>
    public string? Damage { get; private set; }

    /// <summary>See <see cref="StorageOptions.CheckpointBytes"/>.</summary>
    public long CheckpointBytes => _options.CheckpointBytes;

    /// <summary>See <see cref="StorageOptions.DirectBytes"/>. It is less while the disk is saturated.</summary>
    public long DirectBytes => Wal.Writer.DirectBytes;

    /// <summary>Why the storage has failed; null if it works. It stays failed until the process restarts.</summary>
    public Exception? Failure => _latch.Failure;

    /// <summary>Free bytes on the data directory's file system, at most 1 s old.</summary>
    public long FreeBytes => _space.FreeBytes;

    /// <summary>The free bytes beyond chronik.storage.reserve-bytes; null if they are unknown.</summary>
    internal long? UsableBytes => FreeBytes is >= 0 and var free ? free - _options.ReserveBytes : null;

    public long TotalBytes => _space.TotalBytes;

    /// <inheritdoc cref="DiskSpace.LastFreeBytes"/>
    internal long LastFreeBytes => _space.LastFreeBytes;

    /// <summary>See <see cref="StorageOptions.ReserveBytes"/>.</summary>
    internal long ReserveBytes => _options.ReserveBytes;

    /// <summary>
    /// True if more space is free than the reserve. If false, the node should refuse new records from clients. Accepted records still fit.
    /// </summary>
    public bool HasRoom => _space.HasRoom;

    /// <summary>
    /// How many bytes of records from other leaders this node may still write. They may use half of the reserve; deletions need the rest.
    /// </summary>
    public long RoomToFollow => _space.RoomToFollow;

    /// <summary>
    /// Scheduled records and dead letters may use 3/8 of the reserve (the followers' half, less 1/8), because retention waits for their
    /// delivery.
    /// </summary>
    internal bool HasRoomToDeliver => RoomToFollow > _options.ReserveBytes / 8;

    /// <summary>
    /// Cancellations of scheduled records may use 1/4 of the reserve (the followers' half, less 1/4), which leaves room for deliveries.
    /// </summary>
    internal bool HasRoomToCancel => RoomToFollow > _options.ReserveBytes / 4;

    /// <summary>Raised with the new value when <see cref="HasRoom"/> has changed, on the thread that read it.</summary>
    public event Action<bool>? RoomChanged
    {
        add => _space.RoomChanged += value;
        remove => _space.RoomChanged -= value;
    }

    /// <summary>
    /// Raised with the reason when the WAL cannot write because space or file handles are short, or when the disk does not finish a write.
    /// Raised with null when writing continues. Meanwhile writes wait, and reads work.
    /// </summary>
    public event Action<string?>? ShortageChanged;

    /// <summary>Raised once when the storage fails, on one of its threads.</summary>
    public event Action<Exception>? Failed;

    /// <summary>
    /// Raised when a partition has more than <see cref="StorageOptions.CheckpointBytes"/> in the WAL, or when it is to free the WAL's old
    /// files. Runs on the storage's threads, so handlers must return at once.
    /// </summary>
    public event Action<PartitionId>? CheckpointWanted;

    /// <summary>
    /// Returns a recovered partition and removes it from <see cref="Recovered"/>, to free its memory. Null if there is none.
    /// </summary>
    public RecoveredGroup? TakeRecovered(PartitionId group) => _recovered.TryRemove(group, out RecoveredGroup? found) ? found : null;

    /// <summary>
    /// Opens a partition's log as of its last checkpoint. Later records are in the WAL. Creates no file before the first append. Call this
    /// only once per partition.
    /// </summary>
    /// <exception cref="StorageException">A segment is missing or damaged.</exception>
    public PartitionLog OpenLog(PartitionId group, LogOptions options)
    {
        if (SetAside.IsUnfinished(group))
            throw new StorageException($"the log of partition {group} is being moved to {SetAsideFolder.Name}") { IsDamage = true };
        GroupFiles files = FilesOf(group);
        lock (files)
        {
            if (files.Log is not null || files.Deleted)
                throw new InvalidOperationException($"the log of partition {group} is open or deleted");
            files.Log = new PartitionLog(group, options, _context, Tails, files);
            return files.Log;
        }
    }

    /// <summary>Opens a log only for a reader. Afterwards, <see cref="OpenLog"/> may be called for the partition.</summary>
    internal void ReadLog(PartitionId group, Action<PartitionLog> read)
    {
        PartitionLog log = OpenLog(group, LogOptions.Default);
        try
        {
            read(log);
        }
        finally
        {
            GroupFiles files = FilesOf(group);
            lock (files) files.Log = null;
            log.Close();
        }
    }

    /// <summary>
    /// Syncs a partition's log, writes the checkpoint and releases the WAL up to the checkpoint's index. This happens on the maintenance
    /// thread. Only the partition's writer calls this, when the log ends at the checkpoint's offset.
    /// </summary>
    /// <param name="group">The partition. It may have no log.</param>
    /// <param name="checkpoint">Its state must not change afterwards.</param>
    /// <param name="done">
    /// Called with null, or with the reason of a failure. After a shortage (<see cref="StorageException.IsShortage"/>) the caller may try
    /// again.
    /// </param>
    public void Checkpoint(PartitionId group, Checkpoint checkpoint, Action<Exception?>? done)
    {
        GroupFiles files = FilesOf(group);
        CheckpointJob job;
        lock (files)
        {
            if (files.Deleted)
            {
                done?.Invoke(new InvalidOperationException($"partition {group} is deleted"));
                return;
            }

            LogCapture? capture = null;
            if (files.Log is { } log)
            {
                Invariant.Require(log.NextOffset == checkpoint.LogEndOffset);
                try
                {
                    capture = log.Capture(checkpoint.Index);
                }
                catch (StorageException shortage) when (shortage.IsShortage)
                {
                    done?.Invoke(shortage);
                    return;
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    done?.Invoke(_latch.Fail(e));
                    return;
                }
            }

            StoredCheckpoint stored = new(group, checkpoint, Wal.End, capture?.Segments ?? files.Stored?.Segments ?? [])
            {
                Cleaning = files.Log?.Cleaning ?? files.Stored?.Cleaning ?? CleaningState.None,
            };
            files.Stored = stored.WithoutState();
            job = new CheckpointJob(stored, capture, done);
        }

        _maintenance.Add(job);
    }

    /// <summary>
    /// Deletes a partition for good: first with a record in the WAL, then its files. Do not use the partition before
    /// <paramref name="done"/> is called. Afterwards it may be created again.
    /// </summary>
    public void DeleteGroup(PartitionId group, Action<Exception?>? done = null)
    {
        if (SetAside.IsUnfinished(group))
        {
            SetGroupAside(group, _ => { }, failure => done?.Invoke(failure));
            return;
        }

        GroupFiles files = FilesOf(group);
        lock (files) files.Deleted = true;
        _recovered.TryRemove(group, out _);
        GroupDeletion deletion = new(_maintenance, group, isRepeated => Remove(group, files, isRepeated), done);
        Wal.Append(new WalWrite { Group = group, DeletesGroup = true, Completion = deletion });
    }

    /// <summary>Like <see cref="DeleteGroup"/>, but first sets all records aside. If that fails, nothing is deleted.</summary>
    /// <param name="kept">Called with the folder, if there were records.</param>
    internal void SetGroupAside(PartitionId group, Action<string> kept, Action<Exception?> done) => _maintenance.Add(() =>
    {
        GroupFiles files = FilesOf(group);
        try
        {
            lock (files)
            {
                KafkaOffset end = files.Log?.NextOffset ?? files.Stored?.Checkpoint.LogEndOffset ?? KafkaOffset.Zero;
                files.Log?.FlushTails(); // If that fails, the tails stay, and nothing is deleted.
                files.Log?.Close();
                files.Log = null;
                if (SetAside.MoveLog(group, end) is { } folder) kept(folder);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            done(failure);
            return;
        }

        DeleteGroup(group, done);
    });

    /// <summary>
    /// Copies a partition's entries from the oldest WAL files to the end of the WAL, on the maintenance thread. This frees the oldest files
    /// when the partition's actor has stopped and takes no checkpoints. A restart recovers the same entries as before.
    /// After many copies, it waits until other writes have filled another file.
    /// </summary>
    /// <param name="done">Called with null, or with the reason why nothing was changed.</param>
    public void CarryOver(PartitionId group, Action<Exception?>? done = null) =>
        _maintenance.Add(() => StuckEntries.Request(group, done));

    /// <summary>
    /// While the WAL is deleting its old files (<see cref="Wal.TryBeginPurge"/>), asks the partitions that still need these files for a
    /// checkpoint. Call this regularly.
    /// </summary>
    internal void ContinuePurge()
    {
        if (!Wal.IsPurging) return;
        foreach (PartitionId group in Wal.ContinuePurge()) CheckpointWanted?.Invoke(group);
        _maintenance.Wake();
    }

    /// <inheritdoc cref="DiskSpace.InspectFolder"/>
    internal void InspectFolder()
    {
        if (!_disposed) _space.InspectFolder();
    }

    /// <summary>For storage without its own threads: does all queued work on this thread. Returns false if there was none.</summary>
    /// <param name="isWalSlow">True to do the WAL's work last, as can happen with two threads.</param>
    public bool RunQueued(bool isWalSlow = false)
    {
        if (_options.OwnThreads) throw new InvalidOperationException("storage has its own threads");
        bool any = false;
        while (RunBoth() | Tails.WriteDue()) any = true;
        return any;

        // The operator | does not short-circuit, so both always run.
        bool RunBoth() => isWalSlow
            ? _maintenance.RunQueued() | Wal.Writer.WriteQueued()
            : Wal.Writer.WriteQueued() | _maintenance.RunQueued();
    }

    /// <summary>Finishes queued writes and checkpoints, ends the threads and unlocks the directory.</summary>
    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        Wal.Stop();
        if (_walThread is null) Wal.Writer.CloseCleanly();
        else _walThread.Join();
        _maintenance.Stop();
        if (_maintenanceThread is null) _maintenance.RunQueued();
        else _maintenanceThread.Join();
        Tails.Stop();
        _tailThread?.Join();
        foreach (GroupFiles files in _groups.Values) files.Log?.Close();
        Wal.CloseFiles();
        _meters.Dispose();
        _lock.Dispose();
    }

    private void Remove(PartitionId partitionId, GroupFiles files, bool isRepeated)
    {
        lock (files)
        {
            files.Log?.Close();
            files.Log = null;
        }

        DataDirectory.RemoveGroup(_disk, _options.DataDirectory, partitionId, isRepeated);
        _groups.TryRemove(partitionId, out _);
        Wal.Forget(partitionId);
    }

    private GroupFiles FilesOf(PartitionId partitionId) => _groups.GetOrAdd(partitionId, static _ => new GroupFiles());
}
