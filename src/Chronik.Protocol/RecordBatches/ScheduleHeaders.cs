using System.Globalization;
using System.Text;
using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>What a record of a topic with schedule.target asks for.</summary>
internal ref struct ScheduleHeaders
{
    public const string DeliverAt = "chronik.deliver.at";
    public const string Id = "chronik.schedule.id";
    public const string Cancel = "chronik.schedule.cancel";
    public const string CancelOffset = "chronik.schedule.cancel.offset";

    /// <summary>In the delivered record: TOPIC-PARTITION@OFFSET of the one that has waited.</summary>
    public const string Source = "chronik.schedule.source";

    private static readonly string[] Names = [DeliverAt, Id, Cancel, CancelOffset];

    public long? AtMs { get; private set; }

    /// <summary>The id that the record takes over or cancels; empty for none.</summary>
    public ReadOnlySpan<byte> NamedId { get; private set; }

    public long? NamedOffset { get; private set; }

    public bool IsCancellation { get; private set; }

    /// <summary>Why the headers are not understood; null if they are.</summary>
    public string? Flaw { get; private set; }

    public static ScheduleHeaders Read(in RecordView record)
    {
        ScheduleHeaders read = default;
        int seen = 0;
        foreach (RecordHeaderView header in record.Headers)
        {
            bool isOurs = header.Key.StartsWith("chronik.deliver"u8) || header.Key.StartsWith("chronik.schedule"u8);
            if (!isOurs || Ascii.Equals(header.Key, Source)) continue;
            int index = IndexOf(header.Key);
            if (index < 0) return new() { Flaw = $"a header looks like one of {string.Join(", ", Names)}, but is none of them" };
            string? flaw = (seen & (1 << index)) != 0 ? "must appear once" : read.Take(Names[index], header.Value);
            if (flaw is not null) return new() { Flaw = $"the header {Names[index]} {flaw}" };
            seen |= 1 << index;
        }

        return read.IsCancellation && !int.IsPow2(seen) ? new() { Flaw = "a cancellation must have no other header of schedules" } : read;
    }

    private static int IndexOf(ReadOnlySpan<byte> name)
    {
        for (int i = 0; i < Names.Length; i++)
            if (Ascii.Equals(name, Names[i])) return i;
        return -1;
    }

    private string? Take(string name, ReadOnlySpan<byte> value)
    {
        IsCancellation |= name is Cancel or CancelOffset;
        switch (name)
        {
            case DeliverAt:
                string? flaw = DeliveryTime.Parse(value, out long ms);
                AtMs = ms;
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
