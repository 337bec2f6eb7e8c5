using System.Text.Json;

namespace Chronik.Schemas;

internal enum SchemaType
{
    Avro,
    Json,
    Protobuf,
}

/// <summary>Another schema that a schema uses.</summary>
/// <param name="Name">An Avro type's full name, a JSON $ref, or the path in a Protobuf import.</param>
internal sealed record ResolvedReference(string Name, ParsedSchema Schema);

/// <summary>A valid schema with its references. Immutable and thread-safe.</summary>
/// <remarks>
/// Data is a key or a value without its <c>SchemaPrefix</c>. A message path picks a message of a Protobuf file: its index at each level of
/// nesting. An empty path picks the first message. Avro and JSON Schema ignore the path.
/// </remarks>
internal abstract class ParsedSchema
{
    public abstract SchemaType Type { get; }

    /// <summary>The text that the registry stores. Texts that differ only in their layout have the same one.</summary>
    public abstract string Canonical { get; }

    /// <summary>As <see cref="Canonical"/>, and sorted wherever the order has no meaning.</summary>
    public abstract string Normalized { get; }

    /// <summary>The names of the fields that are not nested.</summary>
    public abstract IEnumerable<string> TopLevelFields { get; }

    /// <summary>Equal for schemas that a look-up may take for each other. It differs between processes.</summary>
    public virtual int LookUpHash => Normalized.GetHashCode(StringComparison.Ordinal);

    /// <summary>True if this is a stored schema as some library sends it, although their canonical texts differ.</summary>
    public virtual bool IsSpellingOf(ParsedSchema stored) => false;

    /// <summary>Sentences about mistakes that a new schema must not have. Stored schemas may have them.</summary>
    /// <exception cref="SchemaException">The check exceeds a limit.</exception>
    public virtual IEnumerable<string> Flaws() => [];

    /// <summary>The schema in a format of the REST API, such as serialized; null if this type has no such format.</summary>
    public virtual string? InFormat(string format) => null;

    /// <summary>Why this schema cannot read all data of another one of its type; empty if it can.</summary>
    /// <exception cref="SchemaException">The comparison exceeds a limit.</exception>
    public abstract IReadOnlyList<Incompatibility> ProblemsReading(ParsedSchema writer, Comparison comparison);

    /// <summary>The path of a message with this full or simple name; null if there is none.</summary>
    public virtual int[]? FindMessage(string name) => null;

    public virtual bool HasMessage(ReadOnlySpan<int> message) => true;

    /// <summary>A sentence if valid data may mean something else than <see cref="Decode"/> shows; otherwise null.</summary>
    public virtual string? DecodingWarning(ReadOnlySpan<byte> data, ReadOnlySpan<int> message) => null;

    /// <summary>Where and why data does not fit this schema; null if it fits.</summary>
    public abstract string? Validate(ReadOnlySpan<byte> data, ReadOnlySpan<int> message);

    /// <summary>Writes data as one JSON value for people, which <see cref="Encode"/> takes again.</summary>
    /// <exception cref="SchemaException">The data cannot be decoded.</exception>
    public abstract void Decode(ReadOnlySpan<byte> data, ReadOnlySpan<int> message, Utf8JsonWriter json);

    /// <exception cref="SchemaException">The value does not fit this schema.</exception>
    public abstract byte[] Encode(JsonElement value, ReadOnlySpan<int> message);
}
