using Chronik.Protocol.RecordBatches;
using Chronik.Schemas;

namespace Chronik.Gateway.Produce;

/// <summary>Checks the keys or the values of one batch against the topic's subject. A valid record allocates nothing here.</summary>
/// <param name="parser">Null if only ids are checked.</param>
internal sealed class SubjectCheck(RegistryImage image, SchemaCache? parser, string topic, bool isKey)
{
    /// <summary>Limits the parsed schemas that this check keeps in memory, because a batch may name every version of its subject.</summary>
    private const int ParsedSchemasMax = 4;

    private readonly string _subject = RecordSchemas.SubjectOf(topic, isKey);
    private readonly Dictionary<SchemaId, ParsedSchema?> _schemasById = [];
    private readonly int[] _messageIndexes = parser is null ? [] : new int[SchemaLimits.Depth];

    /// <summary>True if a record was refused for a schema that a newer image may have.</summary>
    public bool LacksSchema { get; private set; }

    private string Part => isKey ? "key" : "value";

    /// <summary>Why a record is refused; null if it is valid. Also sets <see cref="LacksSchema"/>.</summary>
    /// <exception cref="SchemaException">The stored schema is invalid.</exception>
    public string? WhyInvalid(in RecordView record)
    {
        if (isKey ? record.IsKeyNull : record.IsValueNull) return null;
        if (!RecordSchemas.TryReadPrefix(record, isKey, out SchemaPrefix prefix))
            return $"its {Part} names no schema. Use a serializer for the schema registry, or `chronik produce --{Part}-schema latest`";
        if (!_schemasById.TryGetValue(prefix.Id, out ParsedSchema? schema))
        {
            StoredSchema? stored = image.FindLive(_subject, prefix.Id);
            LacksSchema = stored is null;
            if (stored is null) return $"its {Part} names schema {prefix.Id}, which is not a version of the subject {_subject}";
            if (parser is not null && _schemasById.Count == ParsedSchemasMax) _schemasById.Clear();
            schema = parser?.Parse(image, stored);
            _schemasById[prefix.Id] = schema;
        }

        if (schema is null) return null; // Only ids are checked.
        string? problem = prefix.TryOpen(schema, _messageIndexes, out int indexCount, out ReadOnlySpan<byte> data)
            ? schema.Validate(data, _messageIndexes.AsSpan(0, indexCount))
            : "the indexes of its Protobuf message are damaged";
        return problem is null ? null : $"its {Part} does not fit schema {prefix.Id}: {problem}";
    }
}
