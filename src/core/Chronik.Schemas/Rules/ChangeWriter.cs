using System.Text;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Collects the records of one change, in Confluent's format.</summary>
/// <remarks>
/// Registries have written the same key with different bytes, its spellings. Compaction compares bytes, so a new value uses the latest
/// spelling, and a removal writes a tombstone for each one.
/// </remarks>
internal sealed class ChangeWriter(RegistryImage image)
{
    private readonly List<SchemaRecord> _records = [];

    public ChangeWriter Put(RecordKey key, JsonObject value)
    {
        _records.Add(new SchemaRecord(image.SpellingsOf(key)[^1], Encoding.UTF8.GetBytes(JsonFields.Print(value))));
        return this;
    }

    public ChangeWriter Put(StoredSchema schema)
    {
        JsonObject value = new() { ["subject"] = schema.Subject, ["version"] = schema.Version, ["id"] = schema.Id };
        value["md5"] = Convert.ToBase64String(schema.Guid.ToByteArray(bigEndian: true));
        return Put(KeyOf(schema), schema.Content.WriteTo(value).Put("deleted", schema.IsDeleted));
    }

    public ChangeWriter PutHighestId(string context)
    {
        JsonObject value = new() { ["highestId"] = image.HighestId(context) };
        if (image.SkippedIds > 0) value["skippedIds"] = image.SkippedIds;
        return Put(new RecordKey(RecordKey.Noop, context), value);
    }

    public ChangeWriter Remove(RecordKey key)
    {
        _records.AddRange(image.SpellingsOf(key).Select(bytes => new SchemaRecord(bytes, null)));
        return this;
    }

    public ChangeWriter Remove(StoredSchema schema) => Remove(KeyOf(schema));

    public RegistryChange<T> ToChange<T>(T answer) => new(_records, answer);

    private static RecordKey KeyOf(StoredSchema schema) => new(RecordKey.Schema, schema.Subject, schema.Version);
}
