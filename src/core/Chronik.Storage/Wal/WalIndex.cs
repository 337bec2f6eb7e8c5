using System.Diagnostics.CodeAnalysis;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Maps entries to files of the WAL, and knows which files are still needed. Thread-safe.</summary>
/// <remarks>
/// A file's number is its generation. A partition pins the oldest file that it needs. Entries are carried when they are copied to the end
/// of the WAL, which frees their old files.
/// </remarks>
internal sealed class WalIndex
{
    private readonly StorageOptions _options;
    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionId, WalGroup> _groups = [];
    private readonly SortedDictionary<uint, WalFile> _files = [];
    private readonly WalPosition _recoveredEnd;
    private readonly CheckpointSchedule _schedule;
    private WalFile? _current;
    private long _sizeBytes;
    private long _submissions; // One counter for all partitions, so that one that is deleted and created again repeats no number.
    private long _endedSubmissions; // Writes with a higher number are under way: the index does not show them yet.
    private uint _checkedGeneration;
    private bool _mayRetire = true; // True if the oldest file may have become unneeded since TakeUnneeded last looked.

    public WalIndex(StorageOptions options, WalRecovery recovered)
    {
        _options = options;
        _recoveredEnd = recovered.End;
        _schedule = new CheckpointSchedule(options, _groups);
        foreach (WalFile file in recovered.Files) _files.Add(file.Generation, file);
        _sizeBytes = recovered.Files.Sum(file => file.End);
        foreach (WalGroup group in recovered.Groups)
        {
            group.LastSubmitted = group.Last;
            group.CheckpointAtBytes = options.CheckpointBytes;
            group.Submission = ++_submissions;
            _groups.Add(group.Id, group);
        }

        _endedSubmissions = _submissions;
    }

    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    public WalPosition End
    {
        get { lock (_lock) return _current is null ? _recoveredEnd : new WalPosition(_current.Generation, _current.End); }
    }

    public uint OldestGeneration
    {
        get { lock (_lock) return _files.Keys.First(); }
    }

    /// <summary>
    /// Makes checkpoints due for the partitions that need a file up to a generation, and returns those to ask now. Also makes
    /// <see cref="TakeUnneeded"/> look again.
    /// </summary>
    public List<PartitionId> ScheduleUpTo(uint generation)
    {
        List<PartitionId> wanted = [];
        lock (_lock)
        {
            _mayRetire = true; // A new vote or a truncation may have freed the file, without a checkpoint.
            _schedule.MakeDueUpTo(generation);
            _schedule.TakeDue(wanted);
        }

        return wanted;
    }

    public void Add(WalFile file)
    {
        lock (_lock)
        {
            _files.Add(file.Generation, file);
            _current = file;
            _mayRetire = true;
        }
    }

    public void SetEnd(WalFile file, long end, long referenced)
    {
        lock (_lock)
        {
            _sizeBytes += end - file.End;
            file.End = end;
            if (_options.PlantedFault != StorageFault.IgnoreReferenced) file.ReferencedBytes += referenced;
        }
    }

    /// <summary>Checks that each write continues its partition's log. Adds the reason of a refusal, or null, per write.</summary>
    public void Submit(List<WalWrite> writes, List<Exception?> refusals)
    {
        lock (_lock)
        {
            foreach (WalWrite write in writes) refusals.Add(Submit(write));
        }
    }

    /// <summary>Notes the places of written entries, and collects the partitions that should take a checkpoint.</summary>
    public void Add(List<WalWrite> writes, List<Exception?> refusals, List<WrittenEntry> entries, List<PartitionId> wanted)
    {
        int next = 0;
        lock (_lock)
        {
            for (int i = 0; i < writes.Count; i++)
            {
                WalWrite write = writes[i];
                if (refusals[i] is not null) continue;
                if (write.DeletesGroup)
                {
                    // Keep the file with the deletion's record until the partition's files are deleted.
                    GroupOf(write.Group).MarkDeleted(_current!.Generation);
                    continue;
                }

                WalGroup group = GroupOf(write.Group);
                if (write.HardState is { } state) group.SetHardState(state, _current!.Generation);
                if (write.TruncateFrom is { } from) group.TruncateFrom(from);
                for (int n = 0; n < write.Entries.Count; n++, next++) group.Add(entries[next].Index, entries[next].Location);
                if (write.CarriedAt is not null) _mayRetire = true;
                if (group.LiveBytes < group.CheckpointAtBytes) continue;
                group.CheckpointAtBytes = group.LiveBytes + _options.CheckpointBytes;
                wanted.Add(write.Group);
            }

            _endedSubmissions = _submissions; // The writer has one round at a time.
            if (_current!.Generation != _checkedGeneration) _schedule.MakeDueUpTo(LastExcessGeneration());
            _checkedGeneration = _current.Generation;
            _schedule.Advance(_current);
            _schedule.TakeDue(wanted);
        }
    }

    public void OnCheckpointStarted(PartitionId id)
    {
        lock (_lock) _schedule.OnStarted(id);
    }

    /// <summary>Call this after failed checkpoints, too. Returns the partitions that should take the next ones.</summary>
    public List<PartitionId> OnCheckpointsEnded(IEnumerable<PartitionId> ids)
    {
        List<PartitionId> wanted = [];
        lock (_lock)
        {
            foreach (PartitionId id in ids) _schedule.OnEnded(id);
            _schedule.TakeDue(wanted);
        }

        return wanted;
    }

    /// <summary>How many checkpoints must still end before the oldest file is free.</summary>
    public int CountAwaitedCheckpoints()
    {
        lock (_lock) return _schedule.CountAwaited(OldestGeneration);
    }

    public LogIndex FirstIndexOf(PartitionId id)
    {
        lock (_lock) return _groups.GetValueOrDefault(id)?.First ?? LogIndex.Zero;
    }

    /// <summary>Finds an entry. Its file is kept until <see cref="EndRead"/>.</summary>
    public bool TryBeginRead(PartitionId id, LogIndex index, [NotNullWhen(true)] out WalFile? file, out WalLocation location)
    {
        file = null;
        location = default;
        lock (_lock)
        {
            if (!_groups.TryGetValue(id, out WalGroup? group) || !group.TryFind(index, out location)
                || !_files.TryGetValue(location.Generation, out file)) return false;
            file.Readers++;
            return true;
        }
    }

    /// <summary>False once a checkpoint covers the entry, or it was removed or carried.</summary>
    public bool IsStillAt(PartitionId id, LogIndex index, WalLocation location)
    {
        lock (_lock) return _groups.TryGetValue(id, out WalGroup? group) && group.TryFind(index, out WalLocation now) && now == location;
    }

    public void EndRead(WalFile file)
    {
        lock (_lock) file.Readers--;
    }

    /// <summary>Removes a partition's entries up to an index, after a durable checkpoint covers them.</summary>
    public void Release(PartitionId id, LogIndex index, HardState hardState)
    {
        lock (_lock)
        {
            WalGroup group = GroupOf(id);
            group.Release(index, hardState);
            _mayRetire = true;
            group.CheckpointAtBytes = _options.CheckpointBytes;
        }
    }

    /// <summary>Removes a deleted partition after its files are gone.</summary>
    public void Forget(PartitionId id)
    {
        lock (_lock)
        {
            if (_groups.TryGetValue(id, out WalGroup? group) && group.LastSubmitted == LogIndex.Zero) _groups.Remove(id);
            _mayRetire = true;
        }
    }

    /// <summary>The size of a partition's entries if it pins a file up to a generation, and that file must go; otherwise 0.</summary>
    public long StuckBytesOf(PartitionId id, long generation)
    {
        lock (_lock)
        {
            if (!_groups.TryGetValue(id, out WalGroup? group) || group.PinnedGeneration > generation) return 0;
            return group.PinnedGeneration <= LastExcessGeneration() ? group.LiveBytes : 0;
        }
    }

    /// <summary>Finds the entries of a partition to carry.</summary>
    /// <exception cref="StorageException">There are none, they are too large, or a write is under way.</exception>
    public CarriedGroup FindCarried(PartitionId id, long maxBytes)
    {
        lock (_lock)
        {
            if (!_groups.TryGetValue(id, out WalGroup? group) || group.Deleted || group.PinnedGeneration == uint.MaxValue)
                throw new StorageException($"the WAL has no entries of partition {id} to copy");
            if (group.Submission > _endedSubmissions) throw new StorageException($"partition {id} is being written to");
            if (group.LiveBytes > maxBytes)
            {
                throw new StorageException(
                    $"partition {id} has {group.LiveBytes} bytes in the WAL, too much to copy: the limit is {maxBytes} "
                    + "(twice chronik.snapshot.threshold, at most 1 GiB)");
            }

            return new CarriedGroup(group.First, group.Last, group.PinnedHardState, group.Submission, (int)group.LiveBytes);
        }
    }

    /// <summary>Removes and returns the oldest file if no partition needs it; otherwise returns null.</summary>
    public WalFile? TakeUnneeded(out int left)
    {
        left = 0;
        lock (_lock)
        {
            // Always keep the newest file, so that generations never repeat.
            if (!_mayRetire || _files.Count <= 1) return null;
            WalFile oldest = _files.First().Value;
            if (oldest == _current || oldest.Readers > 0 || oldest.Generation >= OldestPinned())
            {
                _mayRetire = oldest.Readers > 0; // The end of a read does not set the flag, so the next call must look again.
                return null;
            }

            _files.Remove(oldest.Generation);
            _sizeBytes -= oldest.End;
            left = _files.Count;
            return oldest;
        }
    }

    /// <summary>Call this only after both threads of the storage have ended.</summary>
    public void CloseFiles()
    {
        lock (_lock)
        {
            foreach (WalFile file in _files.Values) file.File.Dispose();
        }
    }

    /// <summary>Checks that a write continues its partition's log, and notes it as started. Returns why it is refused, or null.</summary>
    private Exception? Submit(WalWrite write)
    {
        if (write.CarriedAt is not null && IsOutdated(write))
            return new InvalidOperationException($"partition {write.Group} has changed since its entries were read");
        WalGroup group = GroupOf(write.Group);
        group.Submission = ++_submissions;
        if (write.DeletesGroup)
        {
            group.LastSubmitted = LogIndex.Zero;
            group.Deleted = true;
            return null;
        }

        LogIndex last = group.LastSubmitted;
        if (write.TruncateFrom is { } from && from <= last)
        {
            if (from < group.First)
                return new InvariantViolationException(
                    $"entry {from} of partition {write.Group} is covered by a checkpoint and cannot be removed");
            last = from.Previous;
        }

        for (int i = 0; i < write.Entries.Count; i++)
        {
            if (!group.Deleted && write.Entries[i].Index < group.First) continue; // A checkpoint has covered it while it was queued.
            if (write.Entries[i].Index != last.Next)
            {
                return new InvariantViolationException(
                    $"entry {write.Entries[i].Index} of partition {write.Group} cannot follow entry {last}");
            }

            last = last.Next;
        }

        group.LastSubmitted = last;
        return null;
    }

    /// <summary>True if a deletion, a write or a checkpoint came after the carried entries were read.</summary>
    private bool IsOutdated(WalWrite carried) => !_groups.TryGetValue(carried.Group, out WalGroup? group)
        || group.Submission != carried.CarriedAt || carried.TruncateFrom < group.First;

    /// <summary>The generation up to which files must go, so that the rest is within both limits; 0 if none must.</summary>
    private uint LastExcessGeneration()
    {
        long bytes = -_current!.RecoveryBytes; // The file in use does not count.
        int files = _files.Count;
        foreach (WalFile file in _files.Values) bytes += file.RecoveryBytes;
        uint upTo = 0;
        foreach (WalFile file in _files.Values)
        {
            if (file == _current || (bytes <= _options.WalMaxBytes && files <= _options.WalMaxFiles)) break;
            upTo = file.Generation;
            bytes -= file.RecoveryBytes;
            files--;
        }

        return upTo;
    }

    private uint OldestPinned()
    {
        uint oldest = uint.MaxValue;
        foreach (WalGroup group in _groups.Values) oldest = Math.Min(oldest, group.PinnedGeneration);
        return oldest;
    }

    private WalGroup GroupOf(PartitionId id)
    {
        if (_groups.TryGetValue(id, out WalGroup? group)) return group;
        group = new WalGroup(id) { CheckpointAtBytes = _options.CheckpointBytes };
        _groups.Add(id, group);
        return group;
    }
}

internal readonly record struct WrittenEntry(LogIndex Index, WalLocation Location);

/// <param name="First">The first index after the checkpoint.</param>
/// <param name="HardState">Null if a checkpoint has it.</param>
/// <param name="Submission">See <see cref="WalGroup.Submission"/>. The same number later means that nothing was written since.</param>
internal readonly record struct CarriedGroup(LogIndex First, LogIndex Last, HardState? HardState, long Submission, int Bytes);
