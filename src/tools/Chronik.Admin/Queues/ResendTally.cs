using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>
/// Counts the dead letters that one command has sent back or refused. Remembers each sent record by its origin (topic, partition and
/// offset) and its fingerprint (hashes of key and value), because several letters can be about one record.
/// </summary>
internal sealed class ResendTally
{
    private const int CausesMax = 10;
    private const int RecordsMax = 100_000;

    private readonly Dictionary<(LetterOrigin Origin, string? Group), Fingerprint> _sentRecords = [];
    private readonly SortedSet<string> _targets = new(StringComparer.Ordinal);
    private readonly List<string> _causes = [];
    private long _refused;

    public long Sent { get; private set; }

    /// <summary>Problems that are not about one letter.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>True if it is time for <see cref="ForgetRecords"/>.</summary>
    public bool IsFull => _sentRecords.Count >= RecordsMax;

    public void AddSent(Parcel parcel)
    {
        Sent++;
        foreach (string? group in parcel.Groups.DefaultIfEmpty()) _sentRecords[(parcel.Origin, group)] = parcel.Fingerprint;
        _targets.Add(parcel.Origin.Topic);
    }

    public void AddRefused(DeadLetter letter, string cause)
    {
        _refused++;
        if (_refused <= CausesMax)
            _causes.Add($"The letter {letter.Partition}@{letter.Offset} cannot be sent back: {TerminalText.Escape(cause)}");
    }

    /// <summary>
    /// Whether the letter's record was sent already. If the letter holds a copy of the record, the fingerprints must match too: after a
    /// topic was created again, two different records can have the same origin.
    /// </summary>
    public bool HasSent(Parcel parcel) => Find(parcel.Letter) is { } sent && (!parcel.Letter.HasCopy || sent == parcel.Fingerprint);

    public bool HasSent(DeadLetter letter, in RecordView record) =>
        Find(letter) is { } sent && (!letter.HasCopy || sent == Fingerprint.Of(record));

    public void ForgetRecords() => _sentRecords.Clear();

    /// <summary>The result for the user. It lists every topic that gets records, because a letter's headers can name any topic.</summary>
    public LetterOutcome Finish(string consequences, List<string> warnings, bool dismissesRefused)
    {
        string? summary = Sent > 0 ? $"{Words.Count(Sent, "record")} back to {string.Join(", ", _targets)}" : null;
        if (dismissesRefused && _refused > 0)
        {
            summary ??= "no record back";
            warnings.Add($"This dismisses {Words.Count(_refused, "letter")} that cannot be sent back.");
        }

        string[] total = _refused > CausesMax ? [$"In all, {Words.Count(_refused, "letter")} cannot be sent back."] : [];
        return new(summary, consequences, warnings, [.. _causes, .. total, .. Problems]) { Targets = _targets };
    }

    /// <summary>A record that names groups serves only their letters. One that names no group serves all letters.</summary>
    private Fingerprint? Find(DeadLetter letter)
    {
        if (letter.Origin is not { } at) return null;
        bool isSent = _sentRecords.TryGetValue((at, letter.Group), out Fingerprint sent) || _sentRecords.TryGetValue((at, null), out sent);
        return isSent ? sent : null;
    }
}
