using Chronik.Model;

namespace Chronik.Storage;

/// <summary>The place of an entry's record.</summary>
/// <param name="PayloadBytes">For a reference, the size of its batch.</param>
internal readonly record struct WalLocation(uint Generation, uint Position, int PayloadBytes, bool IsReference = false);

/// <summary>The WAL's entries of one partition after its checkpoint, and the oldest file that it needs.</summary>
/// <remarks>Guarded by the lock of <see cref="WalIndex"/>. An idle partition without entries has no array.</remarks>
internal sealed class WalGroup(PartitionId id)
{
    private WalLocation[] _locations = [];
    private int _head; // Where in _locations the first entry is.
    private int _count;
    private long _first = 1;
    private HardState _hardState;
    private uint _hardStateGeneration; // The number of the WAL file with the hard state; 0 if no file is needed for it.

    public PartitionId Id { get; } = id;

    /// <summary>The first index after the checkpoint, even if it has no entry yet.</summary>
    public LogIndex First => new(_first);

    /// <summary>The last written entry, or the checkpoint's index.</summary>
    public LogIndex Last => new(_first + _count - 1);

    /// <summary>The last entry of a write that has started. <see cref="Last"/> follows when the write has ended.</summary>
    public LogIndex LastSubmitted { get; set; }

    /// <summary>True once the write of the partition's deletion has started. Checkpoints that end later no longer count.</summary>
    public bool Deleted { get; set; }

    /// <summary>The number of the last write that has started, counted over all partitions; 0 before the first.</summary>
    public long Submission { get; set; }

    /// <summary>The latest hard state, unless a checkpoint has it or a newer one.</summary>
    public HardState? PinnedHardState => _hardStateGeneration == 0 ? null : _hardState;

    /// <summary>Size of the entries after the checkpoint.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>The value of <see cref="LiveBytes"/> at which the replica is asked for its next checkpoint.</summary>
    public long CheckpointAtBytes { get; set; }

    /// <summary>True while the partition waits in the <see cref="CheckpointSchedule"/>.</summary>
    public bool IsCheckpointDue { get; set; }

    /// <summary>The oldest file that the partition needs; <see cref="uint.MaxValue"/> if it needs none.</summary>
    public uint PinnedGeneration
    {
        get
        {
            uint entries = _count > 0 ? _locations[_head].Generation : uint.MaxValue;
            return Math.Min(entries, _hardStateGeneration == 0 ? uint.MaxValue : _hardStateGeneration);
        }
    }

    public void SetHardState(HardState state, uint generation)
    {
        _hardState = state;
        _hardStateGeneration = generation;
    }

    /// <summary>Removes everything after a deletion, but still needs the file that holds the deletion's record.</summary>
    public void MarkDeleted(uint generation)
    {
        _locations = [];
        _head = 0;
        _count = 0;
        _first = 1;
        LiveBytes = 0;
        SetHardState(default, generation); // An empty hard state, only so that the file stays needed.
    }

    /// <summary>
    /// Adds a written entry. Ignores it if a checkpoint covers it: other replicas may have committed it before this write ended.
    /// </summary>
    public void Add(LogIndex index, WalLocation location)
    {
        if (index < First) return;
        Invariant.Require(index == Last.Next);
        if (_head + _count == _locations.Length) MakeRoom();
        _locations[_head + _count] = location;
        _count++;
        LiveBytes += WalFormat.RecordBytes(location.PayloadBytes);
    }

    public void TruncateFrom(LogIndex index)
    {
        while (_count > 0 && Last >= index)
        {
            _count--;
            LiveBytes -= WalFormat.RecordBytes(_locations[_head + _count].PayloadBytes);
        }
    }

    /// <summary>Removes entries up to a checkpoint's index, and the hard state unless it is newer than the checkpoint's.</summary>
    public void Release(LogIndex index, HardState hardState)
    {
        if (Deleted) return;
        while (_count > 0 && _first <= index.Value)
        {
            LiveBytes -= WalFormat.RecordBytes(_locations[_head].PayloadBytes);
            _head++;
            _count--;
            _first++;
        }

        if (_count == 0)
        {
            _locations = [];
            _head = 0;
            _first = Math.Max(_first, index.Value + 1);
        }

        if (LastSubmitted < index) LastSubmitted = index;
        if (!IsNewer(_hardState, hardState)) _hardStateGeneration = 0;
    }

    public bool TryFind(LogIndex index, out WalLocation location)
    {
        long at = index.Value - _first;
        location = at >= 0 && at < _count ? _locations[_head + (int)at] : default;
        return at >= 0 && at < _count;
    }

    /// <summary>
    /// Whether <paramref name="a"/> is newer than <paramref name="b"/>. Terms only grow, and each term has at most one vote.
    /// </summary>
    public static bool IsNewer(HardState a, HardState b) => a.Term > b.Term || (a.Term == b.Term && a.Vote.IsSome && !b.Vote.IsSome);

    private void MakeRoom()
    {
        // Reuse the room of released entries at the front before the array grows.
        bool inPlace = _head > 0 && _head >= _locations.Length / 2;
        WalLocation[] target = inPlace ? _locations : new WalLocation[Math.Max(4, _locations.Length * 2)];
        Array.Copy(_locations, _head, target, 0, _count);
        _locations = target;
        _head = 0;
    }
}
