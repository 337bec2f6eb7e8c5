using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>One snapshot in an <see cref="ActorIndex"/>.</summary>
/// <param name="Id">The version of the index that has added the snapshot.</param>
/// <param name="LastEvent">The last event of this journal that the snapshot includes; 0 if the actor uses another journal.</param>
internal sealed record SnapshotEntry(long Id, long SequenceNr, DateTime Timestamp, long LastEvent)
{
    /// <summary>The key version of every snapshot's record: each snapshot has a key of its own, which is written once.</summary>
    public const long Version = 1;

    public byte[] KeyOf(string persistenceId) => Encoding.UTF8.GetBytes($"snapshot/{persistenceId}/{Id}");

    public NewRecord TombstoneOf(string persistenceId) =>
        new(KeyOf(persistenceId), Value: null, [JournalHeaders.Of(JournalHeaders.Version, Version + 1)], Timestamp: null);
}

/// <summary>An actor's record in the snapshots' topic: how far its events are deleted, and which snapshots it has.</summary>
internal sealed record ActorIndex(long DeletedTo, SnapshotEntry[] Snapshots)
{
    public static readonly ActorIndex Empty = new(0, []);

    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerDefaults.Web) { RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true };

    /// <summary>The key version of the record that this index was read from; 0 if there is none. Each write adds 1.</summary>
    [JsonIgnore]
    public long Version { get; init; }

    /// <summary>The highest sequence number that a snapshot includes, or that is deleted. The journal must have reached it.</summary>
    [JsonIgnore]
    public long LastEvent => Snapshots.Select(entry => entry.LastEvent).Append(DeletedTo).Max();

    private static ReadOnlySpan<byte> Prefix => "actor/"u8;

    public static byte[] KeyOf(string persistenceId) => [.. Prefix, .. Encoding.UTF8.GetBytes(persistenceId)];

    /// <summary>Returns null if the record is not an index.</summary>
    public static string? PersistenceIdOf(in RecordView record) =>
        record.Key.StartsWith(Prefix) ? Encoding.UTF8.GetString(record.Key[Prefix.Length..]) : null;

    public static ActorIndex Read(string topic, in RecordView record)
    {
        if (record.IsValueNull) return Empty;
        RecordPlace place = new(topic, record.Offset.Value);
        try
        {
            ActorIndex? index = JsonSerializer.Deserialize<ActorIndex>(record.Value, Json);
            if (index is not { DeletedTo: >= 0 } || index.Snapshots.Any(entry => entry is null)) throw new JsonException();
            return index with { Version = JournalHeaders.ReadNumber(record, JournalHeaders.Version, place) };
        }
        catch (JsonException e)
        {
            throw place.Unreadable("it is not a list of snapshots.", e);
        }
    }

    public ActorIndex Without(Func<SnapshotEntry, bool> matches) =>
        Snapshots.Any(matches) ? this with { Snapshots = [.. Snapshots.Where(entry => !matches(entry))] } : this;

    /// <summary>The record that stores this index as the next version.</summary>
    public NewRecord RecordOf(string persistenceId) => new(
        KeyOf(persistenceId),
        JsonSerializer.SerializeToUtf8Bytes(this, Json),
        [JournalHeaders.Of(JournalHeaders.Version, Version + 1)],
        Timestamp: null);
}
