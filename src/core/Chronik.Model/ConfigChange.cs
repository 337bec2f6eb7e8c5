namespace Chronik.Metadata; // In this project, because the client needs these types, but not the metadata.

/// <summary>The values are Kafka's.</summary>
internal enum ConfigResourceKind : byte
{
    Topic = 2,

    /// <summary>A broker by its id, or all brokers by the empty string.</summary>
    Broker = 4,

    /// <summary>A subscription to metrics of clients.</summary>
    ClientMetrics = 16,

    /// <summary>A group, which need not exist.</summary>
    Group = 32,
}

/// <summary>The values are Kafka's.</summary>
internal enum ConfigOperation : byte
{
    Set = 0,

    Delete = 1,

    Append = 2,

    Subtract = 3,
}

/// <param name="Operation">A value that is not in the enumeration is refused.</param>
/// <param name="Value">The value or the list items; null only for <see cref="ConfigOperation.Delete"/>.</param>
internal sealed record ConfigChange(string Key, ConfigOperation Operation, string? Value);
