namespace Chronik.Client;

/// <summary>A record to write.</summary>
/// <param name="Timestamp">Null for the time of writing.</param>
internal readonly record struct NewRecord(
    ReadOnlyMemory<byte>? Key, ReadOnlyMemory<byte>? Value, KeyValuePair<string, byte[]?>[] Headers, long? Timestamp);
