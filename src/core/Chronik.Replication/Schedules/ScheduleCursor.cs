using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A record of a schedule. Records go by their due time, then by their offset.</summary>
internal readonly record struct WaitingRecord(long DueMs, long Offset) : IComparable<WaitingRecord>
{
    public int CompareTo(WaitingRecord other) => DueMs != other.DueMs ? DueMs.CompareTo(other.DueMs) : Offset.CompareTo(other.Offset);
}

/// <summary>
/// Says which records of a schedule are delivered: those with an offset below <c>Mark</c> that are not after <c>Last</c> in the order of
/// delivery. To resume is to set the cursor back to the time in schedule.resume.at, so that records are delivered again.
/// </summary>
/// <param name="Oldest">No record before this offset waits, so a new leader reads from here.</param>
/// <param name="Mark">The records from this offset on are not delivered, whatever their due time.</param>
/// <param name="Last">The last delivered record, in the order of due times.</param>
/// <param name="ResumedAtMs">The last schedule.resume.at that has taken effect.</param>
internal sealed record ScheduleCursor(long Oldest, long Mark, WaitingRecord Last, long ResumedAtMs)
{
    public static readonly ScheduleCursor Start = new(0, 0, default, 0);

    /// <summary>
    /// A previous cursor that had reached a later due time than this one, as after the clock was set back or a long transaction ended. The
    /// records that it covers also count as delivered. It is dropped when the deliveries reach its due time.
    /// </summary>
    public ScheduleCursor? Ahead { get; init; }

    /// <inheritdoc cref="ScheduleConfig.ResumeVersion"/>
    public long ResumeVersion { get; init; }

    /// <summary>The end of the log at the last resume. Before it, an id may have been used again after its record's delivery.</summary>
    public long RepeatsTo { get; init; }

    /// <summary>True if the cursor has a part that the plain format lacks.</summary>
    public bool IsExtended => Ahead is not null || ResumeVersion != 0 || RepeatsTo != 0;

    public static ScheduleCursor ReadFrom(BinaryReader reader, bool isExtended)
    {
        ScheduleCursor cursor =
            new(reader.ReadInt64(), reader.ReadInt64(), new WaitingRecord(reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt64());
        if (!isExtended) return cursor;
        return cursor with
        {
            ResumeVersion = reader.ReadInt64(),
            RepeatsTo = reader.ReadInt64(),
            Ahead = reader.ReadBoolean() ? ReadFrom(reader, isExtended) : null,
        };
    }

    public bool HasPassed(WaitingRecord record) => record.CompareTo(Last) <= 0;

    public bool IsDelivered(WaitingRecord record) => (record.Offset < Mark && HasPassed(record)) || Ahead?.IsDelivered(record) == true;

    /// <summary>False for the value that has taken effect, and for an older one, which a leader with late metadata sees.</summary>
    public bool MustResume(ScheduleConfig config)
    {
        if (config.ResumeAtMs == 0 || config.ResumeAtMs == ResumedAtMs) return false;
        if (config.ResumeVersion != ResumeVersion) return config.ResumeVersion > ResumeVersion;
        return config.ResumeAtMs > ResumedAtMs;
    }

    /// <summary>Makes the records wait again that were due from schedule.resume.at on.</summary>
    public ScheduleCursor Resume(ScheduleConfig config, long end) => BackTo(config.ResumeAtMs) with
    {
        Oldest = 0,
        ResumedAtMs = config.ResumeAtMs,
        ResumeVersion = config.ResumeVersion,
        RepeatsTo = end,
    };

    /// <summary>The cursor after a delivery.</summary>
    public ScheduleCursor Advance(long oldest, long mark, WaitingRecord last)
    {
        ScheduleCursor? ahead = this;
        while (ahead is not null && ahead.Last.CompareTo(last) <= 0) ahead = ahead.Ahead;
        return this with { Oldest = oldest, Mark = mark, Last = last, Ahead = ahead };
    }

    public void WriteTo(BinaryWriter writer, bool isExtended)
    {
        foreach (long field in (ReadOnlySpan<long>)[Oldest, Mark, Last.DueMs, Last.Offset, ResumedAtMs]) writer.Write(field);
        if (!isExtended) return;
        writer.Write(ResumeVersion);
        writer.Write(RepeatsTo);
        writer.Write(Ahead is not null);
        Ahead?.WriteTo(writer, isExtended);
    }

    /// <summary>Offset -1 puts the cursor before all records that are due at that time.</summary>
    private ScheduleCursor BackTo(long timeMs) =>
        Last.DueMs < timeMs ? this with { Ahead = Ahead?.BackTo(timeMs) } : this with { Last = new(timeMs, -1), Ahead = null };
}
