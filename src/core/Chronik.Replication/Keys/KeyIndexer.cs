using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Lets the <see cref="KeyIndex"/> follow the log up to the last stable offset. It reads the log, so a commit, a snapshot, and a start
/// after its saved file take the same way. Each step is short, and other inputs of the replica get their turn between two steps.
/// </summary>
/// <remarks>To sweep one of the index's hash tables is to drop the records that retention or compaction has removed from the log.</remarks>
/// <param name="task">Says which of the replica's two indexes this is: that of the keys, or that of a header's values.</param>
internal sealed class KeyIndexer(
    GroupContext group, StateMachine machine, DamagedLog damage, LeadershipTransfer transfer, Outbox outbox, Checkpoints checkpoints,
    ReplicaTask task)
{
    private const int SweptCapacityMax = 50_000; // In one step.

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnreadablePause = TimeSpan.FromMinutes(1); // Each attempt may read the whole log.

    private RemovalOffsets _swept;
    private CleanedOffsets _seen;
    private IndexLoader? _loader;
    private IndexSaver? _saver;
    private int _tablesToSweep;
    private IndexEviction _eviction = new(group);
    private TimeSpan _retryPause = Pause;
    private bool _isScheduled;
    private bool _isStopped; // Inside a batch, so the later batches of this step must not be added.
    private bool _wasComplete; // The index has reached the last stable offset since its last problem.
    private string? _unreportedDamage; // Reporting it steps the replica, which must not happen inside another step.

    /// <summary>How far retention and compaction have removed records from the log.</summary>
    private readonly record struct RemovalOffsets(KafkaOffset LogStart, KafkaOffset CleanedTo, KafkaOffset TombstonesTo);

    private bool IsForHeader => task == ReplicaTask.IndexHeader;

    private bool HasVersions => !IsForHeader && group.Config.KeyIndex == KeyIndexMode.Versions;

    /// <summary>
    /// False if compaction only erases the records that deletion marks name. The key index has dropped those already, when it read the
    /// marks.
    /// </summary>
    private bool MayBeCompacted => group.Config.KeyIndex != KeyIndexMode.Versions || group.Config.IsCompacted;

    private string Subject => $"{group.Name}: the {(IsForHeader ? "header" : "key")} index";

    private string FileName => IsForHeader ? "header" : "keys";

    private KeyIndex? Index
    {
        get => IsForHeader ? machine.HeaderValues : machine.Keys;
        set
        {
            if (IsForHeader) machine.HeaderValues = value;
            else machine.Keys = value;
        }
    }

    private LogScanner Scanner => field ??= new(group, machine, Add);

    /// <summary>Begins or ends the index, as the topic's settings say.</summary>
    public void Configure()
    {
        string? header = IsForHeader ? group.Config.IndexedHeader : null;
        bool isWanted = IsForHeader ? header is not null : group.Config.KeyIndex != KeyIndexMode.Off;
        if (!isWanted || Index?.Header != header) End();
        if (isWanted && Index is null) Begin(header);
        if (!isWanted && group.HasCurrentConfig) machine.Log.SavedIndexes?.Delete(FileName);
    }

    public void End()
    {
        if (Index is not { } index) return;
        Report(index, problem: null);
        index.Positions?.Close();
        index.Clear();
        _saver!.DeleteDraft();
        (Index, _loader, _saver) = (null, null, null);
        _eviction = new IndexEviction(group);
    }

    public void TaskDue()
    {
        if (_unreportedDamage is not null) damage.Report(_unreportedDamage);
        _unreportedDamage = null;
        _isScheduled = false;
        Advance();
        if (Index is { IsFitToLead: false }) transfer.TransferAway();
    }

    public void SaveDue()
    {
        _saver?.TaskDue();
        Advance();
    }

    /// <summary>Called after each change of the log.</summary>
    public void Advance()
    {
        if (Index is not { } index || _isScheduled || machine.IsAhead) return;
        KafkaOffset stable = Scanner.End;
        if (IsForHeader && !index.IsEvicted && machine.Keys?.End < stable) // Writes wait for the keys, so those come first.
        {
            _saver!.Observe(isComplete: false);
            return;
        }

        string? problem = _eviction.ReadmitOrExplain(index);
        ClearOrSkipDeleted(index);
        problem ??= MissingRecords();
        if (_loader!.IsLoading(index)) _loader.Step(index, _saver!);
        else if (problem is null && index.End < stable) problem = Read(index);
        Report(index, problem);
        bool isLoading = _loader.IsLoading(index);
        bool isComplete = index.End >= stable && problem is null && !isLoading;
        if (isComplete) _eviction.IndexCompleted();
        if (HasVersions) UpdateFitnessToLead(index, isComplete);
        if (!isLoading) Sweep(index);
        _saver!.Observe(isComplete);
        _isScheduled = !isComplete || _tablesToSweep > 0;
        if (_isScheduled) group.Effects.Schedule(task, problem is null || isLoading || _tablesToSweep > 0 ? TimeSpan.Zero : _retryPause);
    }

    private void Begin(string? header)
    {
        _loader = new IndexLoader(group, machine, FileName);
        KeyHash hash = _loader.Begin(HasVersions, header) ?? group.Node.NewKeyHash();
        Index = new KeyIndex(group.Name.Topic, HasVersions, group.Node.KeyMemory, hash, RunSoon, header)
        {
            Positions = HasVersions ? new RecordPositions(group.Node.PositionMemory) : null,
        };
        _saver = new IndexSaver(group, machine, checkpoints, Index, FileName);
        (_seen, _swept) = (CleanedOffsets.Of(machine.Log), default);
    }

    private void ClearOrSkipDeleted(KeyIndex index)
    {
        // Compaction may have removed an unread tombstone of a key in the index. Only reading from the start forgets that key.
        CleanedOffsets now = CleanedOffsets.Of(machine.Log);
        if (now.TombstonesTo != _seen.TombstonesTo && index.End < now.TombstonesTo && !group.Has(ReplicaFault.KeepStaleKeys)) index.Clear();

        // A header's index does not know the keys, so it cannot tell which of its records a compaction pass has erased.
        if (IsForHeader && now.CleanedTo != _seen.CleanedTo) index.Clear();
        _seen = now;
        if (index.End < machine.Log.LogStartOffset && !_loader!.IsLoading(index)) index.SkipTo(machine.Log.LogStartOffset);
    }

    private string? MissingRecords() => machine.LogStartOffset < machine.Log.LogStartOffset
        ? $"the records before offset {machine.Log.LogStartOffset} are only in the object store"
        : null;

    /// <summary>Any thread.</summary>
    private void RunSoon() => group.Effects.Schedule(task);

    private void Report(KeyIndex index, string? problem)
    {
        bool isBlocked = problem is not null;
        bool wasBlocked = index.Problem is not null;
        if (isBlocked != wasBlocked)
        {
            group.Effects.Log(isBlocked ? $"{Subject} waits: {problem}" : $"{Subject} no longer waits");
            group.Node.KeyMemory.CountBlocked(isBlocked ? 1 : -1);
        }

        index.Problem = problem;
    }

    /// <summary>The leader transfers its leadership only to replicas whose index could judge versions soon.</summary>
    private void UpdateFitnessToLead(KeyIndex index, bool isComplete)
    {
        _wasComplete = index.Problem is null && (isComplete || _wasComplete);
        if (index.IsFitToLead == _wasComplete) return;
        index.IsFitToLead = _wasComplete;
        outbox.ReplyAgain();
    }

    /// <summary>Adds the next batches, and sets the pause before a retry. Returns why the index cannot follow the log, or null.</summary>
    private string? Read(KeyIndex index)
    {
        try
        {
            _isStopped = !index.MayGrow;
            _retryPause = Pause;
            if (!_isStopped) Scanner.Step(index.End); // Calls Add for each batch, which may set _isStopped.
            if (!_isStopped) return null;
            return _eviction.ReadmitOrExplain(index) ?? group.Node.KeyMemory.Shortage;
        }
        catch (StorageException failure) when (failure.IsDamage || failure.IsShortage)
        {
            if (failure.IsConfirmedDamage) _unreportedDamage = failure.Message;
            return failure.Message;
        }
        catch (UnreadableRecordsException failure)
        {
            if (failure.IsOutOfMemory) index.Clear();
            _retryPause = UnreadablePause;
            return failure.Message;
        }
    }

    private long Add(in RecordBatchView batch, bool isVisible)
    {
        if (_isStopped) return 0;
        KeyIndex index = Index!;
        long bytes = 0;
        if (isVisible || group.Has(ReplicaFault.IndexAborted)) bytes = index.Add(batch);
        else index.SkipTo(batch.NextOffset);
        index.Positions?.Add(machine.Log, batch);
        _isStopped = index.End < batch.NextOffset;
        _saver!.Count(Math.Max(bytes, batch.Size));
        return bytes;
    }

    private void Sweep(KeyIndex index)
    {
        PartitionLog log = machine.Log;
        RemovalOffsets removed = new(log.LogStartOffset, log.Cleaning.CleanedTo, log.Cleaning.TombstonesTo);
        if (removed != _swept) _eviction.LogShrank();
        if (_tablesToSweep == 0 && removed != _swept)
        {
            _swept = removed;
            _tablesToSweep = KeyIndex.Tables;
            index.Positions?.Clear();
        }

        KafkaOffset cleanedTo = MayBeCompacted ? log.Cleaning.CleanedTo : KafkaOffset.Zero;
        KafkaOffset tombstonesTo = MayBeCompacted ? log.Cleaning.TombstonesTo : KafkaOffset.Zero;
        int sweptCapacity = 0;
        while (_tablesToSweep > 0 && sweptCapacity < SweptCapacityMax)
        {
            _tablesToSweep--;
            sweptCapacity += index.Sweep(_tablesToSweep, log.LogStartOffset, cleanedTo, tombstonesTo);
        }
    }
}
