using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Fills a new index from its saved file, in short steps. If the file does not fit the log, the index begins empty.</summary>
/// <param name="name">Of the file.</param>
internal sealed class IndexLoader(GroupContext group, StateMachine machine, string name)
{
    private BlockPosition _next;
    private int _tablesLoaded;
    private bool _isLoading;

    /// <summary>An index that was cleared has lost the tables so far, so the others are of no use.</summary>
    public bool IsLoading(KeyIndex index) => _isLoading && index.Generation == 0;

    /// <summary>Reads the file's header. Returns the hash that the index must use; null without a file that fits.</summary>
    public KeyHash? Begin(bool hasVersions, string? header)
    {
        if (machine.Log.SavedIndexes is not { } files || !files.Has(name)) return null;
        try
        {
            using BlockReader file = files.Read(name, default);
            SavedIndexHeader saved = SavedIndexHeader.Read(file);
            if (saved.Kind != SavedIndexHeader.KindOf(saved.Hash, hasVersions, header)) throw new IOException("the settings have changed");
            if (saved.Cleaned != CleanedOffsets.Of(machine.Log)) throw new IOException("the log was compacted since");
            (_next, _isLoading) = (file.Next, true);
            return saved.Hash;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            GiveUp(e);
            return null;
        }
    }

    public void Step(KeyIndex index, IndexSaver saver)
    {
        try
        {
            using BlockReader file = machine.Log.SavedIndexes!.Read(name, _next);
            do LoadTable(index, file, saver);
            while (_tablesLoaded < KeyIndex.Tables && file.Next.Position - _next.Position < group.Node.ScanBytes);
            (_next, _isLoading) = (file.Next, _tablesLoaded < KeyIndex.Tables);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            index.Clear();
            GiveUp(e);
        }
    }

    private void LoadTable(KeyIndex index, BlockReader file, IndexSaver saver)
    {
        // Reading the log may need less memory, because it brings no records that retention has deleted since.
        if (!index.MayGrow) throw new IOException(group.Node.KeyMemory.Shortage);
        SavedRange range = SavedRange.Read(file);
        if (!range.Fits(machine)) throw new IOException($"it has offsets {range.Start} to {range.End} of another state of the log");
        if (range.Start < machine.Log.LogStartOffset) saver.MarkOutdated();
        index.LoadTable(_tablesLoaded++, group.Has(ReplicaFault.TrustSavedIndex) ? machine.Log.NextOffset : range.End, file);
    }

    private void GiveUp(Exception cause)
    {
        _isLoading = false;
        machine.Log.SavedIndexes!.Delete(name);
        group.Effects.Log($"{group.Name}: the index of its {name} is built from the log, and not from the saved file: {cause.Message}");
    }
}
