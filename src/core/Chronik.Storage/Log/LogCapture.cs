namespace Chronik.Storage;

/// <summary>The work of a checkpoint in a log. Each segment in the lists has a reference, which the checkpoint releases.</summary>
/// <param name="Dirty">Segments to sync.</param>
/// <param name="FullIndexes">Those of the dirty segments whose index needs a sync, too. They have no further reference.</param>
/// <param name="Removed">Segments to delete after the checkpoint is durable.</param>
/// <param name="Sealed">Segments to trim after the checkpoint is durable.</param>
/// <param name="NamesChanged">True if the directory has new files, so it needs a sync.</param>
/// <param name="Rolls">How many segments have become full since the last capture.</param>
internal sealed record LogCapture(
    PartitionLog Log, SegmentInfo[] Segments, List<Segment> Dirty, List<Segment> FullIndexes, List<Segment> Removed, List<Segment> Sealed,
    bool NamesChanged, int Rolls);
