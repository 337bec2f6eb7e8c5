using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Keeps records that a replica must give up, and that no other node may have. Each occasion gets a folder with files of Kafka's record
/// batches. Only an operator reads or deletes them.
/// </summary>
internal sealed class SetAsideFolder(IDisk disk, string directory, Wal wal, FailureLatch latch)
{
    public const string Name = "set-aside";

    private readonly string _root = Path.Combine(directory, Name);

    public long Bytes => List(_root).SelectMany(folder => List(Path.Combine(_root, folder.Name))).Sum(file => file.Length);

    public bool Has(PartitionId group) => List(_root).Any(folder => folder.Name.StartsWith($"{group}.", StringComparison.Ordinal));

    /// <summary>Copies the batches of the WAL's entries from an index on. Returns the folder once it is durable; null for none.</summary>
    /// <exception cref="StorageException">Space is short, an entry is damaged, or the storage has failed.</exception>
    public string? CopyEntries(PartitionId group, LogIndex from)
    {
        try
        {
            return Copy(group, from, KafkaOffset.Zero);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException and not StorageException)
        {
            throw new StorageException($"cannot write to {_root}: {e.Message}", latch.Fail(e));
        }
    }

    /// <summary>Moves the segments of a closed log, and copies the later batches of the WAL. Returns the folder; null for none.</summary>
    public string? MoveLog(PartitionId group, KafkaOffset logEnd)
    {
        string? folder = Copy(group, wal.FirstOf(group), logEnd); // First: the WAL may refer to the segments.
        string log = DataDirectory.LogOf(directory, group);
        foreach (DiskEntry segment in disk.List(log))
        {
            if (segment.Length == 0 || !segment.Name.EndsWith(".log", StringComparison.Ordinal)) continue;
            folder ??= Create(group);
            (string from, string to) = (Path.Combine(log, segment.Name), Path.Combine(folder, segment.Name));
            if (disk.FileExists(to)) continue; // The copy of the WAL has all batches from this offset on.
            using (IDiskFile file = disk.Open(from, DiskOpen.ReadWrite)) file.Sync();
            disk.Rename(from, to);
        }

        if (folder is not null) disk.SyncDirectory(folder);
        return folder;
    }

    private string? Copy(PartitionId group, LogIndex from, KafkaOffset after)
    {
        string? folder = null;
        IDiskFile? file = null;
        try
        {
            foreach (LogEntry entry in wal.ReadBatches(group, from).Where(entry => entry.NextOffset > after))
            {
                folder ??= Create(group);
                SegmentName name = new(new RecordBatchView(entry.Payload.Span).BaseOffset.Value, 0);
                file ??= disk.Open(Path.Combine(folder, name.LogFile), DiskOpen.CreateNew);
                file.Write(entry.Payload.Span, file.Length);
            }

            file?.Sync();
            if (folder is not null) disk.SyncDirectory(folder);
            return folder;
        }
        finally
        {
            file?.Dispose();
        }
    }

    private string Create(PartitionId group)
    {
        string folder = Enumerable.InfiniteSequence(1, 1).Select(n => Path.Combine(_root, $"{group}.{n}"))
            .First(path => !disk.DirectoryExists(path));
        disk.CreateDirectory(_root);
        disk.CreateDirectory(folder);
        disk.SyncDirectory(directory);
        disk.SyncDirectory(_root);
        return folder;
    }

    private IReadOnlyList<DiskEntry> List(string folder)
    {
        try
        {
            return disk.List(folder);
        }
        catch (IOException e) when (e is DirectoryNotFoundException or FileNotFoundException)
        {
            return []; // An operator is deleting the folder.
        }
    }
}
