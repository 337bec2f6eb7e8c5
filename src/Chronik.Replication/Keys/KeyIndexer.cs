using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Lets the <see cref="KeyIndex"/> follow the log up to the last stable offset. It always reads the log, so a commit, a restart and a
/// snapshot take the same way. Each step is short, and other inputs of the replica get their turn between two steps.
/// </summary>
internal sealed class KeyIndexer(GroupContext group, StateMachine machine, DamagedLog damage)
{
    private const int SweptSlots = 50_000; // In one step.

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private (KafkaOffset LogStart, KafkaOffset CleanedTo, KafkaOffset TombstonesTo) _swept;
    private KafkaOffset _tombstonesTo;
    private int _unswept; // Tables.
    private bool _isScheduled;
    private string? _damage; // Reporting it steps the replica, which must not happen inside another step.

    private LogScanner Scanner => field ??= new(group, machine, Add);

    /// <summary>Begins or ends the index, as the topic's settings say.</summary>
    public void Configure()
    {
        if (group.Config.KeyIndex == KeyIndexMode.Off) End();
        else machine.Keys ??= new KeyIndex(group.Node.KeyMemory);
    }

    public void End()
    {
        machine.Keys?.Clear();
        machine.Keys = null;
    }

    public void TaskDue()
    {
        if (_damage is not null) damage.Report(_damage);
        (_damage, _isScheduled) = (null, false);
        Advance();
    }

    /// <summary>Called after each change of the log.</summary>
    public void Advance()
    {
        if (machine.Keys is not { } index || _isScheduled || machine.IsAhead) return;
        KafkaOffset stable = Scanner.End;
        SkipDeleted(index);
        string? problem = MissingRecords() ?? (index.End < stable ? MemoryShortage() ?? Read(index) : null);
        if (problem is not null && index.Problem is null) group.Effects.Log($"{group.Name}: the key index waits: {problem}");
        index.Problem = problem;
        Sweep(index);
        _isScheduled = problem is not null || index.End < stable || _unswept > 0;
        if (_isScheduled) group.Effects.Schedule(ReplicaTask.IndexKeys, problem is null || _unswept > 0 ? TimeSpan.Zero : Pause);
    }

    private void SkipDeleted(KeyIndex index)
    {
        // Compaction may have removed an unread tombstone of a key in the index. Only reading from the start forgets that key.
        KafkaOffset tombstonesTo = machine.Log.Cleaning.TombstonesTo;
        if (tombstonesTo != _tombstonesTo && index.End < tombstonesTo && !group.Has(ReplicaFault.KeepStaleKeys)) index.Clear();
        _tombstonesTo = tombstonesTo;
        if (index.End < machine.Log.LogStartOffset) index.SkipTo(machine.Log.LogStartOffset);
    }

    private string? MissingRecords() => machine.LogStartOffset < machine.Log.LogStartOffset
        ? $"the records before offset {machine.Log.LogStartOffset} are only in the object store"
        : null;

    private string? MemoryShortage()
    {
        KeyMemory memory = group.Node.KeyMemory;
        bool mustWait = group.Config.KeyIndex == KeyIndexMode.Versions ? memory.IsFull : memory.IsShort;
        return mustWait ? memory.Shortage : null;
    }

    /// <summary>Returns why the log cannot be read, or null.</summary>
    private string? Read(KeyIndex index)
    {
        try
        {
            Scanner.Step(index.End);
            return null;
        }
        catch (StorageException failure) when (failure.IsDamage || failure.IsShortage)
        {
            if (failure.IsDamage) _damage = failure.Message;
            return failure.Message;
        }
    }

    private long Add(in RecordBatchView batch, bool isVisible)
    {
        KeyIndex index = machine.Keys!;
        if (isVisible || group.Has(ReplicaFault.IndexAborted)) return index.Add(batch, group.Config.KeyIndex == KeyIndexMode.Versions);
        index.SkipTo(batch.NextOffset);
        return 0;
    }

    private void Sweep(KeyIndex index)
    {
        PartitionLog log = machine.Log;
        (KafkaOffset, KafkaOffset, KafkaOffset) removed = (log.LogStartOffset, log.Cleaning.CleanedTo, log.Cleaning.TombstonesTo);
        if (_unswept == 0 && removed != _swept) (_swept, _unswept) = (removed, KeyIndex.Tables);
        for (int slots = 0; _unswept > 0 && slots < SweptSlots;) slots += index.Sweep(--_unswept, log.LogStartOffset, log.Cleaning);
    }
}
