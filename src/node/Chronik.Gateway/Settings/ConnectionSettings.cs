namespace Chronik.Gateway;

/// <summary>How many connections clients may have, by Kafka's keys. <see cref="GatewayLimits.MaxConnections"/> holds as well.</summary>
public sealed record ConnectionSettings
{
    /// <summary>Open connections of the node. Key: <c>max.connections</c>.</summary>
    public int Max { get; init; } = int.MaxValue;

    /// <summary>Open connections of each address. Key: <c>max.connections.per.ip</c>.</summary>
    public int MaxPerAddress { get; init; } = int.MaxValue;

    /// <summary>
    /// Limits of single addresses, written as <see cref="Security.Client.HostOf"/> does. Key: <c>max.connections.per.ip.overrides</c>.
    /// </summary>
    public IReadOnlyDictionary<string, int> Overrides { get; init; } = new Dictionary<string, int>();

    /// <summary>The name of the listener without these limits, on which only brokers connect; null when there is none.</summary>
    public string? ExemptListener { get; init; }

    /// <summary>How many connections an address may have.</summary>
    public int MaxOf(string address) => Overrides.TryGetValue(address, out int most) ? most : MaxPerAddress;
}
