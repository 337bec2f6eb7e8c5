namespace Chronik.Storage;

/// <summary>
/// The files in a log's folder that have its saved key indexes. They only repeat what the log says, so they are never synced. Only the
/// log's writer uses this class.
/// </summary>
/// <param name="names">The files that exist.</param>
internal sealed class SavedIndexFiles(IDisk disk, string directory, HashSet<string> names)
{
    private const string Suffix = ".saved";

    public static bool IsSavedIndex(string file) => file.EndsWith(Suffix, StringComparison.Ordinal);

    public bool Has(string index) => names.Contains(index + Suffix);

    public BlockReader Read(string index, BlockPosition from) => new(disk.Open(PathOf(index), DiskOpen.Read), from);

    /// <summary>Writes to a draft, which <see cref="Publish"/> makes the index's file. A start deletes all drafts.</summary>
    public BlockWriter WriteDraft(string index, BlockPosition from) =>
        new(disk.Open(DraftOf(index), from == default ? DiskOpen.Replace : DiskOpen.ReadWrite), from);

    public void Publish(string index)
    {
        disk.Rename(DraftOf(index), PathOf(index));
        names.Add(index + Suffix);
    }

    public void DeleteDraft(string index) => TryDelete(DraftOf(index));

    public void Delete(string index)
    {
        if (Has(index) && TryDelete(PathOf(index))) names.Remove(index + Suffix);
    }

    private bool TryDelete(string path)
    {
        try
        {
            if (disk.FileExists(path)) disk.Delete(path);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // The WAL reports a disk that has failed, and a start checks each file before it uses it.
        }
    }

    private string PathOf(string index) => Path.Combine(directory, index + Suffix);

    private string DraftOf(string index) => PathOf(index) + ".tmp";
}
