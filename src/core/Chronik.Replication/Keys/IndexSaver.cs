using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>When a key index is saved.</summary>
/// <param name="Bytes">A start may as well read fewer bytes than these from the log.</param>
/// <param name="Delay">How long a save waits, unless the unsaved part of the log is large.</param>
internal sealed record IndexSaving(long Bytes, TimeSpan Delay)
{
    public static readonly IndexSaving Default = new(1 << 20, TimeSpan.FromMinutes(1));
}

/// <summary>Saves an index now and then, so that a start need not read the whole log. It writes a few tables in each step.</summary>
/// <param name="name">Of the file.</param>
internal sealed class IndexSaver(GroupContext group, StateMachine machine, Checkpoints checkpoints, KeyIndex index, string name)
{
    private const int UrgencyFactor = 16; // With so many times the unsaved bytes that call for a save, it begins at once.
    private const double BytesPerSecond = 64 << 20; // The WAL needs the rest of the disk.

    private static readonly TimeSpan CheckpointPause = TimeSpan.FromMilliseconds(100);

    private readonly ReplicaTask _task = index.Header is null ? ReplicaTask.SaveKeys : ReplicaTask.SaveHeader;
    private CleanedOffsets _cleaned = CleanedOffsets.Of(machine.Log);
    private KafkaOffset _logStart = machine.Log.LogStartOffset;
    private long _unsavedBytes;
    private bool _isOutdated; // Records have left the log since the last save.
    private Wait _wait;
    private Draft? _draft;

    private enum Wait
    {
        None,
        MayBeShortened,
        Fixed,
    }

    private SavedIndexFiles Files => machine.Log.GetOrCreateSavedIndexes();

    private bool HasFile => machine.Log.SavedIndexes?.Has(name) == true;

    /// <summary>The index has taken so many bytes of the log.</summary>
    public void Count(long bytes) => _unsavedBytes += bytes;

    /// <summary>The file has records that left the log before this start.</summary>
    public void MarkOutdated() => _isOutdated = true;

    /// <summary>Called whenever the index has seen the log's present state.</summary>
    public void Observe(bool isComplete)
    {
        CleanedOffsets cleaned = CleanedOffsets.Of(machine.Log);
        if (cleaned != _cleaned || machine.Log.LogStartOffset != _logStart) _isOutdated |= HasFile || _draft is not null;
        if (cleaned != _cleaned) Delete(); // At once: it may have hashes of erased records.
        if (_isOutdated && index.Problem is not null) Delete(); // The next save may never come.
        (_cleaned, _logStart) = (cleaned, machine.Log.LogStartOffset);
        if (!isComplete || _wait == Wait.Fixed) return;
        IndexSaving saving = group.Node.IndexSaving;
        long enough = Math.Max(saving.Bytes, index.Bytes / UrgencyFactor);
        if (_unsavedBytes >= UrgencyFactor * enough) Schedule(TimeSpan.Zero, Wait.Fixed);
        else if (_wait == Wait.None && (_unsavedBytes >= enough || _isOutdated)) Schedule(saving.Delay, Wait.MayBeShortened);
    }

    public void TaskDue()
    {
        if (_wait == Wait.None) return; // The timer of an index that has ended.
        try
        {
            TimeSpan? pause = Step();
            if (pause is not null) Schedule(pause.Value, Wait.Fixed);
            else _wait = Wait.None;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DeleteDraft();
            group.Effects.Log($"{group.Name}: the index of its {name} cannot be saved, so a start would take longer: {e.Message}");
            Schedule(group.Node.IndexSaving.Delay, Wait.Fixed);
        }
    }

    public void DeleteDraft()
    {
        if (_draft is null) return;
        Files.DeleteDraft(name);
        (_draft, _isOutdated) = (null, true);
    }

    private void Delete()
    {
        DeleteDraft();
        machine.Log.SavedIndexes?.Delete(name);
    }

    /// <summary>Each delay replaces the earlier one, which a task without a delay would not do.</summary>
    private void Schedule(TimeSpan delay, Wait wait)
    {
        _wait = wait;
        group.Effects.Schedule(_task, delay + TimeSpan.FromMilliseconds(1));
    }

    /// <summary>Returns the pause before the next step; null if there is none.</summary>
    private TimeSpan? Step()
    {
        // An index with a problem may have a part of a batch. The next save begins when it is complete again.
        if (index.Problem is not null || (_draft is not null && _draft.Generation != index.Generation))
        {
            DeleteDraft();
            return null;
        }

        if (_draft is null && group.Node.Storage.UsableBytes <= index.Bytes)
        {
            if (!group.Node.Storage.HasRoom) Delete(); // Records need the space more.
            return group.Node.IndexSaving.Delay;
        }

        if (_draft is null) Begin();
        if (_draft!.Tables < KeyIndex.Tables) return WriteTables(_draft);

        // After a crash, the log ends at its checkpoint. A file that reaches further would be of no use, and has replaced one that was.
        if (machine.Log.DurableTo < _draft.End.Value) return CheckpointPause;
        Files.Publish(name);
        _draft = null;
        return null;
    }

    private void Begin()
    {
        (_draft, _unsavedBytes, _isOutdated) = (new Draft(index.Generation), 0, false);
        using BlockWriter file = Files.WriteDraft(name, default);
        SavedIndexHeader.Of(index, _cleaned).Write(file);
        _draft.Next = file.Next;
    }

    private TimeSpan WriteTables(Draft draft)
    {
        using BlockWriter file = Files.WriteDraft(name, draft.Next);
        long bytes = 0;
        while (draft.Tables < KeyIndex.Tables && bytes < group.Node.ScanBytes)
        {
            SavedRange.Of(machine, index.End).Write(file);
            index.SaveTable(draft.Tables++, file);
            file.EndBlock();
            bytes = file.Next.Position - draft.Next.Position;
        }

        (draft.Next, draft.End) = (file.Next, index.End);
        if (draft.Tables == KeyIndex.Tables && machine.Log.DurableTo < draft.End.Value) checkpoints.Start();
        return TimeSpan.FromSeconds(bytes / BytesPerSecond);
    }

    private sealed record Draft(int Generation)
    {
        public BlockPosition Next { get; set; }

        public int Tables { get; set; }

        /// <summary>Of the last table.</summary>
        public KafkaOffset End { get; set; }
    }
}
