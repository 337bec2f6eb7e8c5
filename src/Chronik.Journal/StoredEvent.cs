using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>A record of the events' topic.</summary>
/// <param name="Payload">Null if the record only fills the number of a rejected event, or if a query hides the event.</param>
internal sealed record StoredEvent(
    RecordPlace Place, string PersistenceId, long SequenceNr, long Ticks, StoredPayload? Payload, string AdapterManifest, string Writer,
    string[] Tags)
{
    /// <summary>If the record fills the number of an event that only a snapshot includes: the number of that snapshot.</summary>
    public long? LostTo { get; private init; }

    public static byte[] KeyOf(string persistenceId) => Encoding.UTF8.GetBytes(persistenceId);

    public static NewRecord RecordOf(ExtendedActorSystem system, IPersistentRepresentation persistent, long timestamp)
    {
        Tagged? tagged = persistent.Payload is Tagged found ? found : null;
        StoredPayload payload = StoredPayload.Of(system, tagged?.Payload ?? persistent.Payload);
        List<KeyValuePair<string, byte[]?>> headers = payload.Headers(persistent.SequenceNr);
        if (persistent.Manifest is { Length: > 0 } manifest) headers.Add(JournalHeaders.Of(JournalHeaders.AdapterManifest, manifest));
        if (persistent.WriterGuid is { Length: > 0 } writer) headers.Add(JournalHeaders.Of(JournalHeaders.Writer, writer));
        if (tagged?.Tags is { } tags) headers.AddRange(tags.Select(tag => JournalHeaders.Of(JournalHeaders.Tag, tag)));
        return new NewRecord(KeyOf(persistent.PersistenceId), payload.Bytes, [.. headers], timestamp);
    }

    /// <summary>
    /// A record that uses up a sequence number without an event. The numbers are the key's versions, in which the broker allows no gaps.
    /// The value is empty, because a null value would reset the key's version.
    /// </summary>
    public static NewRecord FillerOf(string persistenceId, long sequenceNr) => new(
        KeyOf(persistenceId),
        ReadOnlyMemory<byte>.Empty,
        [JournalHeaders.Of(JournalHeaders.Version, sequenceNr), JournalHeaders.Of(JournalHeaders.Rejected, "true")],
        Timestamp: null);

    public static NewRecord FillerOfLost(string persistenceId, long sequenceNr, long lostTo)
    {
        NewRecord filler = FillerOf(persistenceId, sequenceNr);
        return filler with { Headers = [.. filler.Headers, JournalHeaders.Of(JournalHeaders.LostTo, lostTo)] };
    }

    public static NewRecord DeletionMarkOf(string persistenceId, long deletedTo) =>
        new(KeyOf(persistenceId), Value: null, [JournalHeaders.Of(DeletionMark.Name, deletedTo)], Timestamp: null);

    /// <exception cref="ChronikJournalException">The journal has not written this record.</exception>
    public static StoredEvent Read(string topic, in RecordView record)
    {
        RecordPlace place = new(topic, record.Offset.Value);
        bool isFiller = JournalHeaders.FindText(record, JournalHeaders.Rejected) is not null;
        return new StoredEvent(
            place,
            Encoding.UTF8.GetString(record.Key),
            JournalHeaders.ReadNumber(record, JournalHeaders.Version, place),
            JournalHeaders.NumberOrNull(record, JournalHeaders.Ticks)
                ?? DateTime.UnixEpoch.Ticks + record.Timestamp * TimeSpan.TicksPerMillisecond,
            isFiller ? null : StoredPayload.Read(record, place),
            JournalHeaders.FindText(record, JournalHeaders.AdapterManifest) ?? "",
            JournalHeaders.FindText(record, JournalHeaders.Writer) ?? "",
            JournalHeaders.Tags(record))
        {
            LostTo = isFiller ? JournalHeaders.NumberOrNull(record, JournalHeaders.LostTo) : null,
        };
    }
}
