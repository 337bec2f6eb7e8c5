using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>A border between two batches of an object.</summary>
/// <param name="Offset">The first offset after the border.</param>
/// <param name="Crc">The CRC-32C of all bytes before the border.</param>
internal readonly record struct RangeBorder(KafkaOffset Offset, int Position, uint Crc);

/// <summary>A sparse index of an object's batches, built while the object is read. The store has no such index. Immutable.</summary>
/// <param name="Borders">The first is the object's start. The last is where reading has stopped.</param>
internal sealed record RangeIndex(ImmutableArray<RangeBorder> Borders)
{
    /// <summary>The object's aborted transactions. Null until the object was read to its end, and its checksum was correct.</summary>
    public IReadOnlyList<StoredAbort>? Aborts { get; init; }

    /// <summary>True if the footer is known to fit the object's name, and to list no aborted transactions.</summary>
    public bool HasPlainFooter { get; init; }

    /// <summary>True if the object has an unexpected epoch or footer, so it must be read to its end and checked as a whole.</summary>
    public bool NeedsChecksum { get; init; }

    public RangeBorder End => Borders[^1];

    /// <summary>An estimate of the index's memory: a fixed overhead, plus the sizes of its border and abort structs.</summary>
    public long Bytes => 300 + (16L * Borders.Length) + (24L * (Aborts?.Count ?? 0));

    public static RangeIndex Unread(RemoteRange range) => new([new RangeBorder(range.First, Position: 0, Crc: 0)]);
}
