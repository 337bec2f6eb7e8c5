using System.Globalization;
using System.Text;
using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>The parsed headers of a record in a topic with schedule.target: its delivery time, its id, or a cancellation.</summary>
/// <remarks>
/// A time or an id is "spent" if an earlier delivery has used it, and a consumer has only passed the header on. The
/// <see cref="SpentMark"/> identifies such values, so that they do not count as new instructions.
/// </remarks>
internal ref struct ScheduleHeaders
{
    public const string DeliverAt = "chronik.deliver.at";
    public const string Id = "chronik.schedule.id";
    public const string Cancel = "chronik.schedule.cancel";
    public const string CancelOffset = "chronik.schedule.cancel.offset";

    /// <summary>In the delivered record: TOPIC-PARTITION@OFFSET of the scheduled record.</summary>
    public const string Source = "chronik.schedule.source";

    private static readonly string[] Names = [DeliverAt, Id, Cancel, CancelOffset];

    private ReadOnlySpan<byte> _time;
    private ReadOnlySpan<byte> _spentTime;
    private ReadOnlySpan<byte> _spentId;
    private SpentMark? _mark;
    private int _present; // Bit i is set if the record has the header Names[i], and it is not spent.

    public long? AtMs { get; private set; }

    /// <summary>The id that the record takes over or cancels; empty for none.</summary>
    public ReadOnlySpan<byte> NamedId { get; private set; }

    /// <summary>The id by which the record can be cancelled. A spent id serves for that, but replaces no other record.</summary>
    public readonly ReadOnlySpan<byte> OwnId => NamedId.IsEmpty ? _spentId : NamedId;

    public long? NamedOffset { get; private set; }

    public bool IsCancellation { get; private set; }

    /// <summary>Why the headers are not understood; null if they are.</summary>
    public string? Flaw { get; private set; }

    public static ScheduleHeaders Read(in RecordView record)
    {
        ScheduleHeaders read = default;
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!Ascii.Equals(header.Key, SpentMark.Name)) continue;
            read._mark = SpentMark.Parse(header.Value);
            if (read._mark is null) return new() { Flaw = $"the header {SpentMark.Name} must stay as the broker has written it" };
        }

        int seen = 0;
        foreach (RecordHeaderView header in record.Headers)
        {
            bool isOurs = header.Key.StartsWith("chronik.deliver"u8) || header.Key.StartsWith("chronik.schedule"u8);
            if (!isOurs || IsOfBroker(header.Key)) continue;
            int index = IndexOf(header.Key);
            if (index < 0) return new() { Flaw = $"a header looks like one of {string.Join(", ", Names)}, but is none of them" };
            if (read.TakeSpent(Names[index], header.Value)) continue;
            string? flaw = (seen & (1 << index)) != 0 ? "must appear once" : read.Take(Names[index], header.Value);
            if (flaw is not null) return new() { Flaw = $"the header {Names[index]} {flaw}" };
            seen |= 1 << index;
        }

        read._present = seen;
        bool hasOneHeader = int.IsPow2(seen);
        return read.IsCancellation && !hasOneHeader ? new() { Flaw = "a cancellation must have no other header of schedules" } : read;
    }

    /// <summary>Checks a new record for misspelt headers. A similar name is allowed if the correct header is there, too.</summary>
    public readonly string? FindMisspelling(in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (IndexOf(header.Key) >= 0) continue;
            for (int i = 0; i < Names.Length; i++)
                if ((_present & (1 << i)) == 0 && NearMiss.IsMisspelling(header.Key, Names[i]))
                    return $"a header looks like {Names[i]}, but must be spelt exactly so";
        }

        return null;
    }

    /// <summary>Adds a record's headers to its delivery, with at most one time and one id.</summary>
    public static void Copy(in RecordView record, RecordRewriter delivery)
    {
        ScheduleHeaders read = Read(record);
        ReadOnlySpan<byte> time = read._time.IsEmpty ? read._spentTime : read._time;
        ReadOnlySpan<byte> id = read.OwnId;
        SpentMark mark = new(SpentMark.HashOf(time), SpentMark.HashOf(id));
        foreach (RecordHeaderView header in record.Headers)
        {
            if (IsOfBroker(header.Key)) continue;
            if (Ascii.Equals(header.Key, DeliverAt) && !IsFirstMatch(header.Value, ref time)) continue;
            if (Ascii.Equals(header.Key, Id) && !IsFirstMatch(header.Value, ref id)) continue;
            delivery.AddHeader(header);
        }

        if (mark != default) mark.AddTo(delivery);
    }

    public readonly long DueMs(long appendedMs, long delayMs) => Math.Max(appendedMs, AtMs ?? (appendedMs + delayMs));

    /// <summary>Clears <paramref name="wanted"/> at a match, so that a repeated header does not match again.</summary>
    private static bool IsFirstMatch(scoped ReadOnlySpan<byte> value, ref ReadOnlySpan<byte> wanted)
    {
        if (!value.SequenceEqual(wanted)) return false;
        wanted = [];
        return true;
    }

    private static bool IsOfBroker(ReadOnlySpan<byte> name) => Ascii.Equals(name, Source) || Ascii.Equals(name, SpentMark.Name);

    private static int IndexOf(ReadOnlySpan<byte> name)
    {
        for (int i = 0; i < Names.Length; i++)
            if (Ascii.Equals(name, Names[i])) return i;
        return -1;
    }

    /// <summary>
    /// Stores the value and returns true if the header is spent. A client may add a header with the same value after the old one, so only
    /// the first match is spent.
    /// </summary>
    private bool TakeSpent(string name, ReadOnlySpan<byte> value)
    {
        if (_mark is not { } mark || value.IsEmpty) return false;
        if (name == DeliverAt && _spentTime.IsEmpty && SpentMark.HashOf(value) == mark.Time) _spentTime = value;
        else if (name == Id && _spentId.IsEmpty && SpentMark.HashOf(value) == mark.Id) _spentId = value;
        else return false;
        return true;
    }

    /// <summary>Stores a header's value. Returns why it is invalid, or null.</summary>
    private string? Take(string name, ReadOnlySpan<byte> value)
    {
        IsCancellation |= name is Cancel or CancelOffset;
        switch (name)
        {
            case DeliverAt:
                string? flaw = DeliveryTime.Parse(value, out long ms);
                AtMs = ms;
                _time = value;
                return flaw;
            case CancelOffset:
                NamedOffset = long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long offset) ? offset : null;
                return NamedOffset is null ? "must be an offset, as text" : null;
            default:
                NamedId = value;
                return value.IsEmpty ? "must not be empty" : null;
        }
    }
}
