using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>A dead letter whose record is on its way back. Each step of a run may refuse it.</summary>
internal sealed class Parcel(DeadLetter letter)
{
    private NewRecord _record;

    public DeadLetter Letter => letter;

    public LetterOrigin Origin => letter.Origin!;

    /// <summary>At first the letter's own content; then the record to write.</summary>
    public NewRecord Record
    {
        get => _record;
        set
        {
            _record = value;
            Fingerprint = Fingerprint.Of(value);
        }
    }

    public Fingerprint Fingerprint { get; private set; }

    /// <summary>Why the record is not sent; null while it may be.</summary>
    public string? Refusal { get; set; }

    public bool IsWritten { get; set; }

    /// <summary>The groups for which the record is written; empty for all.</summary>
    public IReadOnlyList<string> Groups { get; private set; } = [];

    public static Parcel Read(int partition, in RecordBatchView _, in RecordView record)
    {
        DeadLetter letter = DeadLetter.Read(partition, record);
        if (letter.Origin is null) return new(letter) { Refusal = "its headers name no origin." };
        if (record.WhyTooLarge() is { } limit) return new(letter) { Refusal = $"{limit}." };
        return new(letter) { Record = record.CopyWithout(letter.IsOfSubscription ? SubscriptionHeaders.Prefix : DeadLetterHeaders.Prefix) };
    }

    /// <summary>Also drops the groups of an earlier resending, which the failed record may still name.</summary>
    public void AddressTo(IReadOnlyList<string> groups)
    {
        Groups = groups;
        _record = _record with { Headers = ResentHeader.Replace(_record.Headers, Origin.Topic, groups) };
    }

    /// <summary>Frees the record, but keeps its fingerprint. A page of small letters may stand for very large records.</summary>
    public void DropRecord() => _record = default;
}
