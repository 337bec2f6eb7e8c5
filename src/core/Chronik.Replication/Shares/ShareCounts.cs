namespace Chronik.Replication;

/// <summary>A share group's records in one partition, as its leader counts them. The other unfinished records wait for a member.</summary>
/// <param name="Running">A member holds them.</param>
/// <param name="Retrying">A delivery has failed, and the next one has not begun.</param>
/// <param name="Dead">They wait for their dead letter.</param>
internal readonly record struct ShareCounts(long Running, long Retrying, long Dead, DroppedRecords Dropped)
{
    /// <summary>Null unless the group has order, and a record waits for another one.</summary>
    public BlockingRecord? Blocking { get; init; }
}

/// <summary>A share group's records that failed without a dead letter or were deleted unfinished, since it began or was reset.</summary>
/// <param name="LastAtMs">When it gave up the last one, in Unix time.</param>
internal readonly record struct DroppedRecords(long Count, long LastAtMs)
{
    public static DroppedRecords ReadFrom(BinaryReader reader) => new(reader.ReadInt64(), reader.ReadInt64());

    public void WriteTo(BinaryWriter writer)
    {
        writer.Write(Count);
        writer.Write(LastAtMs);
    }
}
