using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Keeps records that a replica must give up, and that no other node may have. Each occasion gets a folder with files of Kafka's record
/// batches. Only an operator reads or deletes them.
/// </summary>
/// <remarks>
/// A folder is named PARTITION.N, where N counts from 1. So its name without the extension is the partition. After metadata were set aside,
/// this node may have replicas that only those metadata knew. The caller's check for such replicas is the review.
/// </remarks>
internal sealed class SetAsideFolder(IDisk disk, string directory, Wal wal, FailureLatch latch)
{
    public const string Name = "set-aside";

    private const string MovingFlag = "moving"; // An empty file, until the folder has all segments.
    private const string ReviewedFlag = "reviewed"; // An empty file beside metadata that no replica of this node depends on.

    private readonly string _root = Path.Combine(directory, Name);
    private readonly ConcurrentDictionary<string, string> _unfinished = new(); // The folders that are moving, by their partitions.

    public long Bytes => Folders.SelectMany(List).Sum(file => file.Length);

    /// <summary>True if metadata were set aside since the last <see cref="EndReview"/>.</summary>
    public bool HasMetadataToReview => MetadataToReview.Any();

    private IEnumerable<string> Folders => List(_root).Where(entry => entry.IsDirectory).Select(entry => Path.Combine(_root, entry.Name));

    private IEnumerable<string> MetadataToReview => Folders.Where(
        folder => Path.GetFileNameWithoutExtension(folder) == $"{PartitionId.Metadata}" && !Has(folder, ReviewedFlag));

    /// <summary>The folders of the wanted partitions that still have records.</summary>
    public IEnumerable<(PartitionId Id, string Folder)> FoldersWithRecords(Func<PartitionId, bool> isWanted)
    {
        foreach (string folder in Folders)
        {
            if (DataDirectory.PartitionNamed(Path.GetFileNameWithoutExtension(folder)) is not { } id || !isWanted(id)) continue;
            if (List(folder).Any(file => file.Length > 0)) yield return (id, folder);
        }
    }

    public void EndReview()
    {
        try
        {
            foreach (string folder in MetadataToReview) CreateFlag(folder, ReviewedFlag);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next start repeats the review.
        }
    }

    /// <summary>Makes a review necessary by creating an empty folder for the metadata.</summary>
    public void MarkForReview() => CreateFolder(PartitionId.Metadata);

    /// <summary>Call at the start, before any log is opened.</summary>
    public void FindUnfinished()
    {
        foreach (string folder in Folders.Where(path => Has(path, MovingFlag)))
            _unfinished[Path.GetFileNameWithoutExtension(folder)] = folder;
    }

    /// <summary>True if a crash or an error has interrupted <see cref="MoveLog"/>. The log must be neither used nor deleted.</summary>
    public bool IsUnfinished(PartitionId group) => _unfinished.ContainsKey($"{group}");

    /// <summary>Copies the batches of the WAL's entries from an index on. Returns the folder once it is durable; null for none.</summary>
    /// <exception cref="StorageException">Space is short, an entry is damaged, or the storage has failed.</exception>
    public string? CopyEntries(PartitionId group, LogIndex from)
    {
        try
        {
            return CopyFromWal(group, from, KafkaOffset.Zero);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException and not StorageException)
        {
            throw new StorageException($"cannot write to {_root}: {e.Message}", latch.Fail(e));
        }
    }

    /// <summary>Moves the segments of a closed log, and copies the later batches of the WAL. Returns the folder; null for none.</summary>
    public string? MoveLog(PartitionId group, KafkaOffset logEnd)
    {
        // The copy comes first: the WAL may refer to the segments.
        string? folder = _unfinished.GetValueOrDefault($"{group}") ?? CopyFromWal(group, wal.FirstIndexOf(group), logEnd);
        string log = DataDirectory.LogDirectoryOf(directory, group);
        if (!IsUnfinished(group) && !SegmentsIn(log).Any()) return folder;
        folder ??= CreateFolder(group);
        _unfinished[$"{group}"] = folder;
        CreateFlag(folder, MovingFlag);
        disk.SyncDirectory(folder);
        MoveSegments(log, folder);
        _unfinished.TryRemove($"{group}", out _);
        return folder;
    }

    private void MoveSegments(string log, string folder)
    {
        foreach (string segment in SegmentsIn(log))
        {
            if (Has(folder, segment)) continue; // The copy of the WAL has all batches from this offset on.
            string from = Path.Combine(log, segment);
            using (IDiskFile file = disk.Open(from, DiskOpen.ReadWrite)) file.Sync();
            disk.Rename(from, Path.Combine(folder, segment));
        }

        disk.SyncDirectory(folder);
        disk.Delete(Path.Combine(folder, MovingFlag));
        disk.SyncDirectory(folder); // Otherwise a later start could move the segments of the next replica.
    }

    private IEnumerable<string> SegmentsIn(string log) =>
        disk.List(log).Where(file => file.Length > 0 && file.Name.EndsWith(".log", StringComparison.Ordinal)).Select(file => file.Name);

    private bool Has(string folder, string name) => disk.FileExists(Path.Combine(folder, name));

    private void CreateFlag(string folder, string name) => disk.Open(Path.Combine(folder, name), DiskOpen.Replace).Dispose();

    private string? CopyFromWal(PartitionId group, LogIndex from, KafkaOffset after)
    {
        string? folder = null;
        IDiskFile? file = null;
        try
        {
            foreach (LogEntry entry in wal.ReadBatches(group, from).Where(entry => entry.NextOffset > after))
            {
                folder ??= CreateFolder(group);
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

    private string CreateFolder(PartitionId group)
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
