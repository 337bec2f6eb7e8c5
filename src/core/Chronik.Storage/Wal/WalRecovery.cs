using System.Diagnostics;
using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Reads the WAL at start. The first write of each file names the file before it and its end. So every byte of the older files must be
/// correct. In the last file, the first invalid write is normally torn by a power failure. But if a later write says that the WAL was
/// durable beyond it, the file is damaged and recovery stops.
/// </summary>
/// <remarks>
/// Changes nothing on disk before <see cref="Finish"/>. A file's number is its generation. A leftover is a file without a valid first
/// write. Each write begins with a start record: its fields A and B are the generation and position up to which the WAL was durable before,
/// and C is the write's length.
/// </remarks>
internal sealed class WalRecovery(WalFiles folder, IDisk disk, Action<RecoveryProgress>? progress)
{
    private readonly Dictionary<PartitionId, RecoveringGroup> _groups = [];
    private readonly List<WalFile> _files = [];
    private readonly List<uint> _leftovers = [];
    private RecoveringGroup? _cachedGroup;
    private long _read;
    private long _total;
    private WalPosition _replaying;

    public IReadOnlyList<WalFile> Files => _files;

    public long BytesRead => _read;

    public TimeSpan Time { get; private set; }

    public IEnumerable<WalGroup> Groups => _groups.Values.Select(g => g.Index);

    public IReadOnlyDictionary<PartitionId, RecoveringGroup> GroupsById => _groups;

    /// <summary>Deleted partitions whose files may still exist.</summary>
    public HashSet<PartitionId> Deleted { get; } = [];

    public WalPosition End { get; private set; }

    public uint NextGeneration { get; private set; } = 1;

    public void Read(IReadOnlyDictionary<PartitionId, StoredCheckpoint> checkpoints)
    {
        long began = Stopwatch.GetTimestamp();
        foreach ((PartitionId id, StoredCheckpoint stored) in checkpoints) _groups.Add(id, new RecoveringGroup(id, stored));
        List<(WalFile File, WalPosition PreviousEnd)> chain = Open(checkpoints);
        for (int i = 0; i < chain.Count; i++)
        {
            long? end = i + 1 < chain.Count ? chain[i + 1].PreviousEnd.Position : null;
            ReadFile(chain[i].File, end);
        }

        DropEmptyLast();
        if (_files.Count > 0) End = new WalPosition(_files[^1].Generation, _files[^1].End);
        foreach (uint leftover in _leftovers) CheckLeftover(leftover);
        foreach (RecoveringGroup group in _groups.Values)
        {
            if (group.Gap is { } gap) throw new StorageException(gap) { IsDamage = true };
        }

        Time = Stopwatch.GetElapsedTime(began);
        progress?.Invoke(new RecoveryProgress(_total, _total));
    }

    /// <summary>Truncates a torn write and syncs the rest, because the node now relies on it.</summary>
    public void Finish()
    {
        // With left: 0, the leftovers are renamed for reuse and never deleted. Until the next file exists, their names may be the only
        // trace of the latest generation.
        foreach (uint leftover in _leftovers) folder.Retire(leftover, left: 0);
        if (_files.Count == 0) return;
        WalFile last = _files[^1];
        if (last.File.Length > last.End) last.File.Truncate(last.End);
        last.File.Sync();
        disk.SyncDirectory(folder.Directory);
    }

    public void CloseFiles()
    {
        foreach (WalFile file in _files) file.File.Dispose();
    }

    /// <summary>If the first write of the last file was torn, the file counts as never written. No file may follow it.</summary>
    private void DropEmptyLast()
    {
        if (_files.Count == 0 || _files[^1].End > 0) return;
        _leftovers.Add(_files[^1].Generation);
        _files[^1].File.Dispose();
        _files.RemoveAt(_files.Count - 1);
    }

    private List<(WalFile File, WalPosition PreviousEnd)> Open(IReadOnlyDictionary<PartitionId, StoredCheckpoint> checkpoints)
    {
        List<uint> generations = folder.Scan();
        List<(WalFile File, WalPosition PreviousEnd)> chain = [];
        Span<byte> first = stackalloc byte[WalFormat.HeaderBytes];
        foreach (uint generation in generations)
        {
            IDiskFile file = disk.Open(folder.PathOf(generation), DiskOpen.ReadWrite);
            int read = SegmentSearch.ReadWhole(file, first, 0);
            if (!WalFormat.TryRead(first[..read], generation, 0, out WalHeader header) || header.Type != WalRecordType.WriteStart)
            {
                file.Dispose();
                _leftovers.Add(generation);
                continue;
            }

            WalFile opened = new(generation, file, 0);
            _files.Add(opened);
            WalPosition before = new(header.A, header.B);
            // Only the newest file may lack a valid first write. Each older file was durable to its end before the next one started.
            if (_leftovers.Count > 0)
                throw new StorageException($"{file.Path} follows {folder.PathOf(_leftovers[^1])}, which is damaged at position 0")
                {
                    IsDamage = true,
                };
            if (chain.Count > 0 && before.Generation != chain[^1].File.Generation)
                throw new StorageException($"{file.Path} follows WAL file {before.Generation}, which is missing") { IsDamage = true };

            chain.Add((opened, before));
            // A file's first write gives the used length of the previous file. The last file counts with its whole length.
            _total += chain.Count > 1 ? before.Position : 0;
        }

        if (chain.Count > 0) _total += chain[^1].File.File.Length;
        uint newest = Math.Max(generations.Count > 0 ? generations[^1] : 0, folder.NewestSpare);
        foreach ((PartitionId id, StoredCheckpoint stored) in checkpoints)
        {
            if (stored.WalEnd.Generation > newest)
                throw new StorageException(
                    $"{folder.Directory} lacks WAL file {stored.WalEnd.Generation}, which the checkpoint of partition {id} names")
                {
                    IsDamage = true,
                };
        }

        NextGeneration = newest + 1;
        return chain;
    }

    /// <param name="end">Where the next file says that this one ends; null for the last file.</param>
    private void ReadFile(WalFile file, long? end)
    {
        using WalWindow window = new(file.File);
        long position = 0;
        while (end is null || position < end)
        {
            ReadOnlySpan<byte> write = ValidWrite(window, file, position);
            if (write.IsEmpty)
            {
                WalPosition suspect = new(file.Generation, position);
                if (end is not null || HasLaterDurableWrite(window, file.Generation, position + WalFormat.BlockBytes, suspect))
                    throw Damaged(file.File.Path, position);
                break;
            }

            Replay(write, file, position);
            long next = WalFormat.AlignToBlock(position + write.Length);
            _read += next - position;
            position = next;
            if (window.TakeHasAdvanced()) progress?.Invoke(new RecoveryProgress(_read, _total));
        }

        if (end is not null && position != end) throw Damaged(file.File.Path, position);
        file.End = position;
    }

    /// <summary>The write at a position if all its records are valid; otherwise empty.</summary>
    private static ReadOnlySpan<byte> ValidWrite(WalWindow window, WalFile file, long position)
    {
        ReadOnlySpan<byte> start = window.Get(position, WalFormat.HeaderBytes);
        if (!WalFormat.TryRead(start, file.Generation, position, out WalHeader header)) return default;
        if (header.Type != WalRecordType.WriteStart) return default;
        if (header.C < WalFormat.HeaderBytes || header.C > window.Length - position) return default;
        ReadOnlySpan<byte> write = window.Get(position, checked((int)header.C));
        int at = WalFormat.HeaderBytes;
        while (at < write.Length)
        {
            if (!WalFormat.TryRead(write[at..], file.Generation, position + at, out WalHeader record)) return default;
            at += WalFormat.RecordBytes(record.Length);
        }

        return at == write.Length ? write : default;
    }

    private static bool HasLaterDurableWrite(WalWindow window, uint generation, long from, WalPosition suspect)
    {
        for (long position = from; position < window.Length; position += WalFormat.BlockBytes)
        {
            ReadOnlySpan<byte> bytes = window.Get(position, WalFormat.HeaderBytes);
            if (WalFormat.TryRead(bytes, generation, position, out WalHeader header) && header.Type == WalRecordType.WriteStart
                && new WalPosition(header.A, header.B).CompareTo(suspect) > 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Checks a file without a valid first write. It was never written, or the write was torn, or the file is damaged.</summary>
    private void CheckLeftover(uint generation)
    {
        using IDiskFile file = disk.Open(folder.PathOf(generation), DiskOpen.Read);
        using WalWindow window = new(file);
        // Without an earlier file, any later write that claims durable data proves damage.
        WalPosition suspect = _files.Count > 0 && End.Generation < generation ? End : new WalPosition(generation, 0);
        if (HasLaterDurableWrite(window, generation, 0, suspect)) throw Damaged(file.Path, 0);
    }

    private void Replay(ReadOnlySpan<byte> write, WalFile file, long position)
    {
        int at = WalFormat.HeaderBytes;
        while (at < write.Length)
        {
            WalHeader record = MemoryMarshal.Read<WalHeader>(write[at..]);
            _replaying = new WalPosition(file.Generation, position + at);
            Replay(record, write.Slice(at + WalFormat.HeaderBytes, record.Length), file);
            at += WalFormat.RecordBytes(record.Length);
        }
    }

    private void Replay(in WalHeader record, ReadOnlySpan<byte> payload, WalFile file)
    {
        uint generation = file.Generation;
        if (record.Version > 0 || !Enum.IsDefined(record.Type) || (record.Type == WalRecordType.Entry && !Enum.IsDefined(record.Kind)))
            throw OfNewerVersion(record, generation);
        RecoveringGroup group = GroupOf(record.Group);
        switch (record.Type)
        {
            case WalRecordType.HardState:
                group.SetHardState(new HardState(new Term(record.B), new NodeId((int)record.A)), generation);
                break;
            case WalRecordType.Truncate:
                group.TruncateFrom(new LogIndex(record.A));
                break;
            case WalRecordType.Entry:
                Add(group, record, null);
                break;
            case WalRecordType.Reference when record is { Kind: EntryKind.Batch, Length: WalReference.Bytes }:
                WalReference reference = MemoryMarshal.Read<WalReference>(payload);
                file.ReferencedBytes += reference.Batch.Bytes;
                Add(group, record, reference);
                break;
            case WalRecordType.DeleteGroup:
                Delete(group);
                break;
            default:
                throw OfNewerVersion(record, generation); // A start record inside a write.
        }
    }

    private void Add(RecoveringGroup group, in WalHeader record, WalReference? reference)
    {
        LogEntry entry = new(new LogIndex(record.A), new Term(record.B), record.Kind, new KafkaOffset(record.C), BufferSlice.Empty);
        uint generation = (uint)_replaying.Generation;
        WalLocation location = new(generation, (uint)_replaying.Position, reference?.Batch.Bytes ?? record.Length, reference.HasValue);
        if (group.TryAdd(entry, location, reference)) return;
        group.Gap ??= $"{folder.PathOf(generation)} has entry {entry.Index} of partition {group.Id} "
            + $"at position {_replaying.Position}, which cannot follow entry {group.Index.Last}";
    }

    private StorageException OfNewerVersion(in WalHeader record, uint generation) => new(
        $"{folder.PathOf(generation)} has a record of type {(byte)record.Type}, kind {(byte)record.Kind}, version {record.Version} at "
        + $"position {_replaying.Position}: this program reads types to {(byte)WalRecordType.Reference}, kinds to "
        + $"{(byte)EntryKind.Move}, version 0");

    private void Delete(RecoveringGroup group)
    {
        _groups.Remove(group.Id);
        _cachedGroup = null;
        if (group.Stored is { } stored && stored.WalEnd.CompareTo(_replaying) > 0)
        {
            // The checkpoint was taken after the deletion: it belongs to a new partition with the same id.
            _groups.Add(group.Id, new RecoveringGroup(group.Id, stored));
            return;
        }

        Deleted.Add(group.Id);
    }

    private RecoveringGroup GroupOf(PartitionId id)
    {
        if (_cachedGroup is not null && _cachedGroup.Id == id) return _cachedGroup;
        ref RecoveringGroup? group = ref CollectionsMarshal.GetValueRefOrAddDefault(_groups, id, out _);
        group ??= new RecoveringGroup(id, null);
        _cachedGroup = group;
        return group;
    }

    private static StorageException Damaged(string path, long position) =>
        new($"{path} is damaged at position {position}: later data was durable, so no crash has interrupted this write")
        {
            IsDamage = true,
        };
}
