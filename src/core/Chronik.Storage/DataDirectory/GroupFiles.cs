namespace Chronik.Storage;

/// <summary>The files of a partition. Lock it before use.</summary>
internal sealed class GroupFiles
{
    public StoredCheckpoint? Stored { get; set; }

    /// <summary>The files that the WAL referred to at the start.</summary>
    public IReadOnlyList<ReferencedFile> Referenced { get; init; } = [];

    /// <summary>True if the log had a folder at the start.</summary>
    public bool HasFolder { get; set; }

    /// <summary>True if the log has no files and needs none. Such a log opens without reading the disk.</summary>
    public bool IsNew => !HasFolder && Stored is null && Referenced.Count == 0;

    public PartitionLog? Log { get; set; }

    public bool Deleted { get; set; }
}
