using Akka.Actor;
using Akka.Serialization;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Where a record is stored, for error messages.</summary>
internal readonly record struct RecordPlace(string Topic, long Offset)
{
    public ChronikJournalException Unreadable(string reason, Exception? cause = null) =>
        new($"The record at offset {Offset} of {Topic} cannot be read: {reason}", cause);
}

/// <summary>An event or a snapshot, as the application's serializer has written it.</summary>
internal sealed record StoredPayload(int SerializerId, string Manifest, byte[] Bytes)
{
    // With the transport, references to actors get their full address.
    public static StoredPayload Of(ExtendedActorSystem system, object value) => Serialization.WithTransport(system, value, payload =>
    {
        Serializer serializer = system.Serialization.FindSerializerFor(payload);
        return new StoredPayload(serializer.Identifier, Serialization.ManifestFor(serializer, payload) ?? "", serializer.ToBinary(payload));
    });

    public static StoredPayload Read(in RecordView record, RecordPlace place) => new(
        (int)JournalHeaders.ReadNumber(record, JournalHeaders.Serializer, place),
        JournalHeaders.FindText(record, JournalHeaders.Manifest) ?? "",
        record.IsValueNull ? throw place.Unreadable("it is a tombstone.") : record.Value.ToArray());

    public List<KeyValuePair<string, byte[]?>> Headers(long version)
    {
        List<KeyValuePair<string, byte[]?>> headers =
            [JournalHeaders.Of(JournalHeaders.Version, version), JournalHeaders.Of(JournalHeaders.Serializer, SerializerId)];
        if (Manifest.Length > 0) headers.Add(JournalHeaders.Of(JournalHeaders.Manifest, Manifest));
        return headers;
    }

    public object Deserialize(ActorSystem system, RecordPlace place)
    {
        try
        {
            return system.Serialization.Deserialize(Bytes, SerializerId, Manifest)
                ?? throw new InvalidDataException("its serializer returns nothing.");
        }
        catch (Exception e)
        {
            throw place.Unreadable(e.Message, e);
        }
    }
}
