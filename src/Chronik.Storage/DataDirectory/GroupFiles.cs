namespace Chronik.Storage;

/// <summary>The files of a partition. Lock it before use.</summary>
internal sealed class GroupFiles
{
    public StoredCheckpoint? Stored { get; set; }

    /// <summary>The files that the WAL referred to at the start.</summary>
    public IReadOnlyList<ReferencedFile> Referenced { get; init; } = [];

    public PartitionLog? Log { get; set; }

    public bool Deleted { get; set; }
}
