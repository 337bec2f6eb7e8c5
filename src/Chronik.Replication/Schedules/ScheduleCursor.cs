namespace Chronik.Replication;

/// <summary>A record of a schedule. Records go by their due time, then by their offset.</summary>
internal readonly record struct WaitingRecord(long DueMs, long Offset) : IComparable<WaitingRecord>
{
    public int CompareTo(WaitingRecord other) => DueMs != other.DueMs ? DueMs.CompareTo(other.DueMs) : Offset.CompareTo(other.Offset);
}

/// <summary>Says in 40 bytes which records of a schedule are delivered: those below the mark that do not come after the last one.</summary>
/// <param name="Oldest">No record before this offset waits, so a new leader reads from here.</param>
/// <param name="ResumedAtMs">The last schedule.resume.at that has taken effect.</param>
internal sealed record ScheduleCursor(long Oldest, long Mark, WaitingRecord Last, long ResumedAtMs)
{
    public static readonly ScheduleCursor Start = new(0, 0, default, 0);

    public static ScheduleCursor ReadFrom(BinaryReader reader) =>
        new(reader.ReadInt64(), reader.ReadInt64(), new WaitingRecord(reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt64());

    public bool HasPassed(WaitingRecord record) => record.CompareTo(Last) <= 0;

    /// <summary>Makes the records wait again that were due from a time on.</summary>
    public ScheduleCursor BackTo(long timeMs) => new(0, Mark, Last.DueMs < timeMs ? Last : new WaitingRecord(timeMs, -1), timeMs);

    public void WriteTo(BinaryWriter writer)
    {
        foreach (long field in (ReadOnlySpan<long>)[Oldest, Mark, Last.DueMs, Last.Offset, ResumedAtMs]) writer.Write(field);
    }
}
