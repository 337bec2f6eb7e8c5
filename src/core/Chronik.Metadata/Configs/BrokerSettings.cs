namespace Chronik.Metadata;

/// <summary>The part of a broker's configuration that the metadata needs: Kafka's broker configs and the limits.</summary>
public sealed class BrokerSettings
{
    public const string MaxPartitionsPerBrokerKey = "chronik.limits.partitions-per-broker";

    private readonly Dictionary<string, string> _configs = new(StringComparer.Ordinal);

    public BrokerSettings()
    {
    }

    /// <summary>Throws for an unknown key or a wrong value, and names both.</summary>
    public BrokerSettings(IEnumerable<KeyValuePair<string, string>> configs)
    {
        foreach ((string name, string value) in configs)
        {
            ConfigKey key = BrokerConfigs.Find(name) ?? throw new ArgumentException($"{name} is not a broker config", nameof(configs));
            if (ConfigValues.WhyNotValid(key, value) is { } refusal) throw new ArgumentException(refusal, nameof(configs));
            _configs[name] = ConfigValues.Canonical(key, value);
        }
    }

    public int MaxPartitionsPerBroker { get; init; } = 10_000;

    /// <summary>True if chronik.remote.store is set.</summary>
    public bool HasObjectStore { get; init; }

    /// <summary>True if chronik.registry is set.</summary>
    internal bool HasRegistry { get; init; }

    /// <summary>Bytes for the registry's schemas and settings. 0 stands for a twelfth of the available memory.</summary>
    internal long SchemaMemory { get => field > 0 ? field : GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 12; init; }

    /// <summary>Bytes for the groups and offsets that this node coordinates. 0 stands for an eighth of the available memory.</summary>
    internal long OffsetMemory { get => field > 0 ? field : GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8; init; }

    /// <summary>Bytes for the transactional ids that this node coordinates. 0 stands for a sixteenth of the available memory.</summary>
    internal long TransactionMemory { get => field > 0 ? field : GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16; init; }

    public string? Find(string key) => _configs.GetValueOrDefault(key);
}
