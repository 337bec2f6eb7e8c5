namespace Chronik.Server.Configuration;

/// <summary>Kafka's names for settings that have another key here. Setting such a name sets that key.</summary>
internal static class KafkaAliases
{
    private const string Broker = ConfigurationLayers.BrokerSection;
    private const string Milliseconds = "ms";

    private static readonly KafkaAlias[] All =
    [
        new("node.id", "chronik.node-id"),
        new("broker.id", "chronik.node-id") { Unset = "-1" },
        new("log.dirs", "chronik.data"),
        new("log.dir", "chronik.data") { IsFallback = true },
        new("broker.rack", "chronik.rack"),
        new("listeners", "chronik.kafka.listeners"),
        new("advertised.listeners", "chronik.kafka.advertise"),
        new("socket.request.max.bytes", "chronik.gateway.max-request-bytes"),
        new("connections.max.idle.ms", "chronik.gateway.max-idle", Milliseconds),
        new("fetch.max.bytes", "chronik.gateway.max-fetch-bytes"),
        new("max.incremental.fetch.session.cache.slots", "chronik.gateway.fetch-sessions"),
        new("producer.id.expiration.ms", "chronik.producer-expiration", Milliseconds),
        new("log.retention.check.interval.ms", "chronik.retention-check-interval", Milliseconds),
        new("group.initial.rebalance.delay.ms", "chronik.groups.initial-rebalance-delay", Milliseconds),
        new("group.min.session.timeout.ms", "chronik.groups.session-timeout-min", Milliseconds),
        new("group.max.session.timeout.ms", "chronik.groups.session-timeout-max", Milliseconds),
        new("group.max.size", "chronik.groups.max-size"),
        new("offsets.retention.minutes", "chronik.groups.offsets-retention", "m"),
        new("security.inter.broker.protocol", $"{Broker}.inter.broker.listener.name") { IsFallback = true },
        new("delegation.token.master.key", $"{Broker}.delegation.token.secret.key") { IsFallback = true },
    ];

    public static IEnumerable<string> Names => All.Select(alias => alias.Name);

    /// <summary>The alias with this full key; null for any other key.</summary>
    public static KafkaAlias? Find(string key) => Array.Find(All, alias => key == $"{Broker}.{alias.Name}");

    /// <summary>The names under which DescribeConfigs shows the value of a key.</summary>
    public static IEnumerable<string> NamesOf(string key) =>
        All.Where(alias => alias.Key == key && !alias.IsFallback).Select(alias => alias.Name);
}

/// <param name="Name">Kafka's name.</param>
/// <param name="Key">The key that it sets.</param>
/// <param name="Unit">The unit of Kafka's number, if the key takes a duration.</param>
internal sealed record KafkaAlias(string Name, string Key, string? Unit = null)
{
    /// <summary>True if Kafka follows this name only where the key is not set otherwise.</summary>
    public bool IsFallback { get; init; }

    /// <summary>The value with which Kafka says that there is none.</summary>
    public string? Unset { get; init; }
}
