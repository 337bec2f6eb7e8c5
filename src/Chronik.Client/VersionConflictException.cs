namespace Chronik.Client;

/// <summary>A key does not have the version that a write has expected. The record is not written: read the key, and decide again.</summary>
/// <param name="topic">The topic.</param>
/// <param name="key">The key. The message leaves it out, because keys often name people.</param>
/// <param name="expectedVersion">The version that the write has expected.</param>
/// <param name="actualVersion">The key's version, if it is known.</param>
public sealed class VersionConflictException(string topic, string key, long expectedVersion, long? actualVersion) : ChronikException(
    $"The record is not written. {topic}: it expects version {expectedVersion}, but its key has "
    + (actualVersion is null ? "another one." : $"version {actualVersion}."))
{
    /// <summary>The topic.</summary>
    public string Topic { get; } = topic;

    /// <summary>The key.</summary>
    public string Key { get; } = key;

    /// <summary>The version that the write has expected.</summary>
    public long ExpectedVersion { get; } = expectedVersion;

    /// <summary>The key's version; 0 if it does not exist. Null if the user may not read the topic.</summary>
    public long? ActualVersion { get; } = actualVersion;
}
