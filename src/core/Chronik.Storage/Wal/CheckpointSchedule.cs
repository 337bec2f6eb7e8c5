using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Decides when partitions take the checkpoints that free the WAL's old files (docs/decisions/checkpoints.md). Guarded by the lock of
/// <see cref="WalIndex"/>.
/// </summary>
/// <remarks>
/// Each partition has one turn while <see cref="StorageOptions.WalMaxBytes"/> are written, so that checkpoints come evenly. Its checkpoint
/// is first due, then asked for, and then running. A replica may also answer a request late, or never.
/// </remarks>
internal sealed class CheckpointSchedule(StorageOptions options, Dictionary<PartitionId, WalGroup> groups)
{
    private const int Turns = 128;

    // A checkpoint covers the entries up to its start. So one that waited for the disk behind thousands of others would free little.
    private const int RunningMax = 64;

    private readonly long _turnBytes = Math.Max(options.WalMaxBytes, options.WalFileBytes) / Turns;
    private readonly PriorityQueue<WalGroup, uint> _due = new(); // The partition with the oldest file comes first.
    private readonly HashSet<PartitionId> _running = [];
    private long? _turn;
    private (uint Generation, int Count)? _awaited; // Cached, because each append asks while the WAL is at its bound.

    /// <summary>Makes the partitions due whose turn has come, if they need a file before the current one.</summary>
    public void Advance(WalFile current)
    {
        // Counted from the position in the WAL, so that a restart does not change the order.
        long turn = ((current.Generation * options.WalFileBytes) + current.RecoveryBytes) / _turnBytes;
        long passedTurns = turn - (_turn ?? turn);
        _turn = turn;
        if (passedTurns <= 0) return;
        foreach (WalGroup group in groups.Values)
        {
            long turnsSinceOwn = (turn + (uint)group.Id.Topic.Value.GetHashCode() + (uint)group.Id.Partition) % Turns;
            if (turnsSinceOwn < passedTurns && group.PinnedGeneration < current.Generation) MakeDue(group);
        }
    }

    /// <summary>Makes the partitions due that need a file up to a generation, without waiting for their turns.</summary>
    public void MakeDueUpTo(uint generation)
    {
        foreach (WalGroup group in groups.Values)
        {
            if (group.PinnedGeneration <= generation) MakeDue(group);
        }
    }

    /// <summary>Adds the partitions to ask now.</summary>
    public void TakeDue(List<PartitionId> wanted)
    {
        _awaited = null;
        while (_running.Count + wanted.Count < RunningMax && _due.TryDequeue(out WalGroup? group, out uint pinned))
        {
            group.IsCheckpointDue = false;
            if (group.PinnedGeneration <= pinned && !group.Deleted) wanted.Add(group.Id);
        }
    }

    public void OnStarted(PartitionId id)
    {
        _running.Add(id);
        _awaited = null;
    }

    public void OnEnded(PartitionId id) => _running.Remove(id);

    /// <summary>How many checkpoints must still end before a file is free. 0 if none is running: then waiting would not help.</summary>
    public int CountAwaited(uint generation)
    {
        if (_running.Count == 0) return 0;
        if (_awaited?.Generation != generation)
            _awaited = (generation, groups.Values.Count(group => group.PinnedGeneration <= generation && IsDueOrRunning(group)));
        return _awaited.Value.Count;
    }

    private bool IsDueOrRunning(WalGroup group) => group.IsCheckpointDue || _running.Contains(group.Id);

    private void MakeDue(WalGroup group)
    {
        if (IsDueOrRunning(group)) return;
        group.IsCheckpointDue = true;
        _due.Enqueue(group, group.PinnedGeneration);
    }
}
