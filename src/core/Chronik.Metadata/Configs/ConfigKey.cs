namespace Chronik.Metadata;

/// <summary>The numbers are Kafka's.</summary>
internal enum ConfigType : sbyte
{
    Boolean = 1,

    String = 2,

    Int = 3,

    Long = 5,

    Double = 6,

    List = 7,

    /// <summary>A secret, which is never shown.</summary>
    Password = 9,
}

/// <summary>Where the value of a config comes from. The numbers are Kafka's.</summary>
internal enum ConfigSource : sbyte
{
    DynamicTopic = 1,

    DynamicBroker = 2,

    /// <summary>Set for all brokers while they ran.</summary>
    DynamicDefaultBroker = 3,

    /// <summary>From the broker's configuration file or command line.</summary>
    StaticBroker = 4,

    Default = 5,

    DynamicClientMetrics = 7,

    DynamicGroup = 8,
}

internal enum ConfigEffect
{
    Served,

    /// <summary>
    /// The config has no effect. It is accepted because tools set it, and ignoring it is harmless. Its documentation gives the reason.
    /// </summary>
    None,
}

internal sealed record ConfigKey
{
    public required string Name { get; init; }

    public required ConfigType Type { get; init; }

    public required string Default { get; init; }

    public required string Doc { get; init; }

    /// <summary>For a topic's config: the broker config that holds its default; null if there is none.</summary>
    public string? BrokerKey { get; init; }

    public ConfigEffect Effect { get; init; }

    /// <summary>For a broker's config: true if it can change while the broker runs.</summary>
    public bool IsDynamic { get; init; }

    /// <summary>Returns the reason why a value of the right type is wrong; null if it is correct.</summary>
    internal Func<string, string?> Check { get; init; } = _ => null;
}

/// <summary>A config as DescribeConfigs shows it.</summary>
/// <param name="Value">The effective value; null if the config is not set and has no default.</param>
/// <param name="IsReadOnly">True if it cannot change while the broker runs.</param>
/// <param name="Synonyms">All places that set the config, the effective one first. May be empty.</param>
internal sealed record ConfigDescription(
    ConfigKey Key, string? Value, ConfigSource Source, bool IsReadOnly, IReadOnlyList<ConfigSynonym> Synonyms);

/// <summary>A place that sets a config.</summary>
/// <param name="Name">The key in that place.</param>
/// <param name="Value">Null for a password.</param>
internal sealed record ConfigSynonym(string Name, string? Value, ConfigSource Source);
