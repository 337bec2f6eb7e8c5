namespace Chronik.Storage;

/// <summary>Opens the segments of a log as of its last checkpoint. Removes later bytes, except in files that the WAL refers to.</summary>
internal static class SegmentRecovery
{
    /// <param name="stored">Null if the log has no checkpoint.</param>
    /// <param name="savedIndexes">The files of saved key indexes, which stay; null if there are none.</param>
    /// <exception cref="StorageException">A segment is missing, or does not end where the checkpoint or the WAL says.</exception>
    public static Segment[] Open(
        IDisk disk, string directory, StoredCheckpoint? stored, IReadOnlyList<ReferencedFile> referenced, IndexRecovery indexes,
        out SavedIndexFiles? savedIndexes)
    {
        Dictionary<string, long> lengths = disk.List(directory).ToDictionary(e => e.Name, e => e.Length);
        foreach (ReferencedFile file in referenced) RequireLength(file.Name.LogFile, file.End, "the WAL");
        HashSet<string> filesToKeep = [.. referenced.Select(file => file.Name.LogFile)];
        Segment[] segments = [.. (stored?.Segments ?? []).Select(info => Segment.Recover(disk, directory, info))];
        for (int i = 0; i < segments.Length; i++)
        {
            Segment segment = segments[i];
            long length = RequireLength(segment.Name.LogFile, segment.Bytes, "its checkpoint");
            bool isReferenced = !filesToKeep.Add(segment.Name.LogFile); // The files that the WAL refers to are in the set already.
            if (!isReferenced && length > segment.Bytes) segment.Log.Truncate(segment.Bytes);
            indexes.Recover(segment, lengths.GetValueOrDefault(Path.GetFileName(segment.IndexPath), -1), isLast: i == segments.Length - 1);
            filesToKeep.Add(Path.GetFileName(segment.IndexPath));
        }

        if (segments.Length > 0) CheckEnd(segments[^1], stored!.Checkpoint.LogEndOffset.Value);
        HashSet<string> saved = [.. lengths.Keys.Where(name => stored is not null && SavedIndexFiles.IsSavedIndex(name))];
        savedIndexes = saved.Count > 0 ? new SavedIndexFiles(disk, directory, saved) : null;
        filesToKeep.UnionWith(saved);
        foreach (string name in lengths.Keys.Where(name => !filesToKeep.Contains(name))) disk.Delete(Path.Combine(directory, name));
        return segments;

        long RequireLength(string name, long bytes, string source)
        {
            long length = lengths.GetValueOrDefault(name, -1);
            if (length >= bytes) return length;
            string state = length < 0 ? "missing" : $"{length} bytes long";
            throw new StorageException($"{Path.Combine(directory, name)} is {state}, {source} says {bytes} bytes") { IsDamage = true };
        }
    }

    /// <summary>The last batch must end at the end of the segment, and at the checkpoint's offset.</summary>
    private static void CheckEnd(Segment segment, long next)
    {
        long end = segment.Bytes;
        if (end == 0 && next == segment.BaseOffset) return;
        long position = segment.PositionOf(next - 1, end);
        BatchHeader last = position < end ? segment.HeaderAt(position, end) : default;
        if (last.LastOffset + 1 == next && position + last.Bytes == end) return;
        throw new StorageException($"{segment.LogPath} does not end at offset {next}, as its checkpoint says") { IsDamage = true };
    }
}
