namespace Chronik.Schemas;

/// <summary>Parses a schema with the parser for its type.</summary>
internal static class SchemaParser
{
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public static ParsedSchema Parse(SchemaType type, string text, IReadOnlyList<ResolvedReference> references) => type switch
    {
        SchemaType.Avro => AvroSchema.Parse(text, references),
        SchemaType.Json => JsonSchema.Parse(text, references),
        SchemaType.Protobuf => ProtobufSchema.Parse(text, references),
        _ => throw new ArgumentOutOfRangeException(nameof(type)),
    };
}
