namespace Chronik.Client;

/// <summary>Where a record is in its topic.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset; -1 if the broker has confirmed a repeated write without naming its offset.</param>
public readonly record struct RecordPosition(int Partition, long Offset);
