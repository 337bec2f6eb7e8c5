using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Starts checkpoints, which make all applied entries durable without the WAL. A checkpoint describes the whole log, including the batches
/// of an incomplete snapshot (<c>StateMachine.IsAhead</c>). Only one checkpoint or snapshot is written at a time.
/// </summary>
internal sealed class Checkpoints(GroupContext group, StateMachine machine)
{
    private LogIndex _index; // The last entry that the latest checkpoint covers.
    private long _receivedBytes; // Bytes of a snapshot since the latest checkpoint.
    private bool _isWanted; // Start another one as soon as possible.

    public bool IsInProgress { get; private set; }

    /// <summary>True while a snapshot is being made durable in place of everything applied.</summary>
    public bool IsInstalling { get; set; }

    /// <summary>True while the storage writes the checkpoint of that snapshot. The WAL may drop the entries up to it at any time.</summary>
    public bool IsWritingSnapshot { get; set; }

    /// <summary>
    /// Starts a checkpoint, or notes that one is wanted. It must wait for the previous checkpoint, for the installation of a snapshot, and
    /// until this node's WAL has all applied entries.
    /// </summary>
    public void Start()
    {
        RaftCore core = group.Core;
        bool awaitsWal = core.AppliedIndex > core.DurableIndex;
        _isWanted = IsInProgress || awaitsWal || IsInstalling;
        if (_isWanted) return;
        IsInProgress = true;
        _receivedBytes = 0;
        _index = core.AppliedIndex;
        // Only a checkpoint that covers all entries may free the purged segments.
        if (_index == core.LastIndex) machine.Log.Removed.ReleasePurged();
        Write(new SnapshotPoint(_index, core.TermAt(_index), machine.AppliedNext, machine.Log.LogStartOffset),
            machine.SerializeState(core));
    }

    public void Want() => _isWanted = true;

    public void StartIfWanted()
    {
        if (_isWanted) Start();
    }

    /// <summary>Asks the storage to make the log durable, together with the state at a point of it.</summary>
    public void Write(in SnapshotPoint point, byte[] state) => group.Effects.Checkpoint(
        new Checkpoint(point.Index, point.Term, point.NextOffset, machine.Log.LogStartOffset, group.Core.HardState, state)
        {
            LogEndOffset = machine.Log.NextOffset,
        });

    /// <summary>Called when the checkpoint is durable, or when the disk had no space for it.</summary>
    public void OnCheckpointEnded(bool isShort)
    {
        IsInProgress = false;
        if (isShort) _isWanted = true;
        else if (_index >= group.Core.FirstIndex) group.Core.Compact(_index); // A snapshot may have gone further meanwhile.
    }

    /// <summary>Counts received bytes of a snapshot. Now and then a checkpoint saves them, so that they survive this process.</summary>
    public void CountSnapshotBytes(int bytes)
    {
        _receivedBytes += bytes;
        if (_receivedBytes >= group.Node.Storage.CheckpointBytes) Start();
    }
}
