namespace Chronik.Schemas;

/// <summary>A record of the topic _schemas.</summary>
/// <param name="Value">Null for a tombstone.</param>
internal sealed record SchemaRecord(byte[] Key, byte[]? Value);

/// <summary>
/// A decision of the registry. The answer is valid once the records are in _schemas, provided that no other record was written since the
/// state on which the decision was based.
/// </summary>
/// <param name="Records">They are written together or not at all. Empty if nothing changes.</param>
internal sealed record RegistryChange<T>(IReadOnlyList<SchemaRecord> Records, T Answer);
