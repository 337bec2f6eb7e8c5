using System.Security.Cryptography;
using System.Text;
using Chronik.Client;

namespace Chronik.Journal;

/// <summary>Everything that an import keeps of an event.</summary>
internal sealed record ImportedEvent(
    string PersistenceId, long SequenceNr, long Ticks, StoredPayload Payload, string AdapterManifest, string[] Tags, long? SourceOffset)
{
    /// <summary>Returns null for a record without an event.</summary>
    public static ImportedEvent? Of(StoredEvent stored) => stored.Payload is { } payload
        ? new(stored.PersistenceId, stored.SequenceNr, stored.Ticks, payload, stored.AdapterManifest, stored.Tags, SourceOffset: null)
        : null;

    /// <summary>The import compares the sums of these values for each actor, so it keeps no events in memory.</summary>
    public long Digest()
    {
        string head = $"{SequenceNr}\0{Ticks}\0{Payload.SerializerId}\0{Payload.Manifest}\0{AdapterManifest}\0{string.Join('\0', Tags)}\0";
        byte[] all = [.. Encoding.UTF8.GetBytes(head), .. Payload.Bytes];
        return BitConverter.ToInt64(SHA256.HashData(all));
    }

    public NewRecord ToRecord()
    {
        List<KeyValuePair<string, byte[]?>> headers = Payload.Headers(SequenceNr);
        if (AdapterManifest.Length > 0) headers.Add(JournalHeaders.Of(JournalHeaders.AdapterManifest, AdapterManifest));
        headers.AddRange(Tags.Select(tag => JournalHeaders.Of(JournalHeaders.Tag, tag)));
        headers.Add(JournalHeaders.Of(JournalHeaders.Ticks, Ticks));
        if (SourceOffset is { } offset) headers.Add(JournalHeaders.Of(JournalHeaders.SourceOffset, offset));

        // Akka prescribes no unit for timestamps, and a broker may refuse a time in the future.
        bool isPast = Ticks >= DateTime.UnixEpoch.Ticks && Ticks <= DateTime.UtcNow.Ticks;
        long? time = isPast ? (Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond : null;
        return new NewRecord(StoredEvent.KeyOf(PersistenceId), Payload.Bytes, [.. headers], time);
    }
}
