using System.Globalization;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The folders of a data directory: creates and recovers them, sets damaged ones aside, and deletes the files of deleted partitions.
/// </summary>
internal static class DataDirectory
{
    public const string WalName = "wal";
    public const string CheckpointsName = "checkpoints";
    public const string LogsName = "logs";
    private const string DamagedInfix = ".damaged-";

    /// <summary>Creates the data directory and its missing parents, and syncs their names.</summary>
    public static void Make(IDisk disk, string directory)
    {
        List<string> parentsToSync = [];
        string at = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        while (!disk.DirectoryExists(at) && Path.GetDirectoryName(at) is { } parent)
        {
            parentsToSync.Add(parent);
            at = parent;
        }

        if (parentsToSync.Count == 0) return;
        disk.CreateDirectory(directory);
        foreach (string above in parentsToSync) disk.SyncDirectory(above);
    }

    public static string LogDirectoryOf(string directory, PartitionId partitionId) =>
        Path.Combine(directory, LogsName, partitionId.ToString());

    /// <summary>The partitions whose logs have a folder.</summary>
    public static IEnumerable<PartitionId> Logs(IDisk disk, string directory)
    {
        foreach (DiskEntry entry in disk.List(Path.Combine(directory, LogsName)))
            if (PartitionNamed(entry.Name) is { } partition) yield return partition;
    }

    /// <summary>Null if the name is not that of a partition's folder.</summary>
    public static PartitionId? PartitionNamed(string name)
    {
        if (name.Split('-', 2) is not [var topic, var number]) return null;
        if (!Guid.TryParseExact(topic, "N", out Guid id)) return null;
        if (!int.TryParse(number, CultureInfo.InvariantCulture, out int partition)) return null;
        return new PartitionId(new TopicId(id), partition);
    }

    /// <summary>For a directory without an identity file: throws if it already has one of the storage's folders.</summary>
    public static void RefuseForeign(IDisk disk, string directory)
    {
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (entry.IsDirectory && entry.Name is WalName or CheckpointsName or LogsName)
                throw new StorageException($"data directory {directory} has a folder {entry.Name}, but no {IdentityFile.Name}");
        }
    }

    /// <summary>Recovers the content of a directory, or creates what a new one needs.</summary>
    /// <param name="held">The lock on the directory. The returned storage releases it when it is disposed.</param>
    public static NodeStorage Recover(
        StorageContext context, NodeId nodeId, string? clusterId, NodeIdentity? identity, IDisposable held,
        Action<RecoveryProgress>? progress)
    {
        StorageOptions options = context.Options;
        IDisk disk = context.Disk;
        string directory = options.DataDirectory;
        // The ballast is a file that only reserves space. On a full disk, delete it so that the node can start.
        if (options.BallastBytes > 0 && disk.FreeBytes(directory) < options.BallastBytes) context.Ballast.Release();
        WalFiles walFiles = new(disk, Path.Combine(directory, WalName), options);
        WalRecovery recovery = new(walFiles, disk, progress);
        try
        {
            recovery.Read(ReadCheckpoints(disk, Path.Combine(directory, CheckpointsName)));
            if (identity is null)
            {
                identity = IdentityFile.Make(nodeId, clusterId, options.AwaitsCluster, options.NewestLevel);
                IdentityFile.Write(disk, directory, identity);
            }

            foreach (string name in (string[])[WalName, CheckpointsName, LogsName]) disk.CreateDirectory(Path.Combine(directory, name));
            disk.SyncDirectory(directory);
            recovery.Finish();

            // The last process may have ended before it synced the rename of a checkpoint. Sync the rename now, because this start deletes
            // files that only the previous checkpoint needs.
            disk.SyncDirectory(Path.Combine(directory, CheckpointsName));
            foreach (PartitionId deleted in recovery.Deleted)
            {
                // A crash interrupted the deletion, unless the partition was created again since.
                bool isRecreated = recovery.GroupsById.TryGetValue(deleted, out RecoveringGroup? fresh)
                    && (fresh.Stored is not null || fresh.ReferencedFiles().Count > 0);
                if (!isRecreated) RemoveGroup(disk, directory, deleted);
            }

            return new NodeStorage(context, held, identity, walFiles, recovery);
        }
        catch
        {
            recovery.CloseFiles();
            throw;
        }
    }

    /// <summary>
    /// Starts an empty data directory after the WAL or a checkpoint was damaged, because it is unknown which partitions lost records. Other
    /// nodes still have them all. The new directory id tells these nodes that this one lost everything. The old files stay beside the new
    /// ones under names that no program reads.
    /// </summary>
    public static NodeIdentity SetAside(IDisk disk, string directory, NodeIdentity identity)
    {
        NodeIdentity fresh = identity with { DirectoryId = Guid.NewGuid() };
        IdentityFile.Write(disk, directory, fresh); // First: the old id must never stand beside half of the old files.
        foreach (string folder in (string[])[Path.Combine(directory, CheckpointsName), Path.Combine(directory, WalName)])
        {
            foreach (DiskEntry entry in disk.List(folder))
            {
                if (entry.Name.Contains(DamagedInfix, StringComparison.Ordinal)) continue;
                disk.Rename(Path.Combine(folder, entry.Name), Path.Combine(folder, $"{entry.Name}{DamagedInfix}{fresh.DirectoryId:N}"));
            }

            disk.SyncDirectory(folder);
        }

        return fresh;
    }

    public static Dictionary<PartitionId, StoredCheckpoint> ReadCheckpoints(IDisk disk, string directory)
    {
        Dictionary<PartitionId, StoredCheckpoint> checkpoints = [];
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (!entry.Name.EndsWith(CheckpointFile.Suffix, StringComparison.Ordinal)) continue;
            StoredCheckpoint stored = CheckpointFile.Read(disk, Path.Combine(directory, entry.Name));
            if (entry.Name != stored.Group + CheckpointFile.Suffix)
                throw new StorageException($"{Path.Combine(directory, entry.Name)} is the checkpoint of partition {stored.Group}");
            checkpoints.Add(stored.Group, stored);
        }

        return checkpoints;
    }

    /// <param name="isRepeated">True if an earlier attempt may have deleted files without syncing the folders.</param>
    public static void RemoveGroup(IDisk disk, string directory, PartitionId partitionId, bool isRepeated = false)
    {
        string checkpoints = Path.Combine(directory, CheckpointsName);
        string checkpoint = CheckpointFile.PathOf(checkpoints, partitionId);
        bool hasCheckpoint = disk.FileExists(checkpoint);
        if (hasCheckpoint) disk.Delete(checkpoint);
        if (hasCheckpoint || isRepeated) disk.SyncDirectory(checkpoints);

        string log = LogDirectoryOf(directory, partitionId);
        bool hasLog = disk.DirectoryExists(log);
        if (hasLog)
        {
            foreach (DiskEntry entry in disk.List(log)) disk.Delete(Path.Combine(log, entry.Name));
            disk.DeleteDirectory(log);
        }

        if (hasLog || isRepeated) disk.SyncDirectory(Path.Combine(directory, LogsName));
    }
}
