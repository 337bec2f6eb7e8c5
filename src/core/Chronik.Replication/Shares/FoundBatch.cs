using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A batch of the log, as a reader has found it.</summary>
/// <param name="HasRecords">False if no member should get it: a marker, an aborted batch, or one that compaction has emptied.</param>
internal readonly record struct FoundBatch(KafkaOffset First, KafkaOffset Next, bool HasRecords)
{
    /// <summary>True for a marker and an aborted batch. No replica delivers them, while another one may not have compacted yet.</summary>
    internal bool IsHidden { get; init; }

    /// <summary>Null unless the leader has asked for them (<see cref="WantedRecords.KeysFrom"/>).</summary>
    internal BatchKeys? Keys { get; init; }
}
