namespace Chronik.Schemas;

/// <summary>A record of the topic _schemas.</summary>
/// <param name="Value">Null for a tombstone.</param>
internal sealed record SchemaRecord(byte[] Key, byte[]? Value);

/// <summary>A decision of the registry. Its answer holds once its records directly follow those that it was decided on.</summary>
/// <param name="Records">They are written together or not at all. Empty if nothing changes.</param>
internal sealed record RegistryChange<T>(IReadOnlyList<SchemaRecord> Records, T Answer);
