using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server.Configuration;

/// <summary>Sorts the keys below chronik.broker: those that this broker has, those that only Kafka has, and misspelt ones.</summary>
internal sealed class BrokerKeysReader(ConfigurationLayers layers)
{
    private const string Section = ConfigurationLayers.BrokerSection;

    /// <summary>The keys that this broker has. The others are named in a warning.</summary>
    /// <exception cref="ChronikStartException">A key is misspelt, or asks for a protection that cannot be given.</exception>
    public List<BrokerKey> Read()
    {
        string[] controllers = ListenersReader.ControllerNames(layers);
        List<BrokerKey> keys = [];
        List<string> ignored = [];
        foreach ((string name, ConfigurationLayers.Entry entry) in layers.ConfiguredBelow(Section))
        {
            BrokerKey key = BrokerKey.Parse(name, entry.Text) ?? throw Unknown(name, entry);
            bool isForControllers = key.Listener is { } listener && controllers.Contains(listener);
            if (!isForControllers && MissingProtections.Refusal(key.Name, key.Text) is { } refusal)
                throw layers.InvalidValue(key.Full, refusal);
            if (isForControllers || key.IsOnlyKafkas) ignored.Add(name);
            else keys.Add(key);
        }

        if (ignored.Count > 0)
            layers.Warnings.Add($"these settings of Kafka mean nothing here, and are ignored: {string.Join(", ", ignored)}");
        foreach (BrokerKey key in keys)
        {
            RefuseCapitals(key);
            RefuseProviders(key);
            if (IsAddress(key) && AddressText.HasLogin(key.Text))
                throw layers.InvalidValue(key.Full, "has a login, which is never sent: remove it");
        }

        return keys;
    }

    /// <summary>The values for DescribeConfigs. It omits passwords, the queries of addresses, and the keys of single listeners.</summary>
    /// <param name="keys">The result of <see cref="Read"/>.</param>
    /// <param name="ports">The names of the node's listeners.</param>
    /// <exception cref="ChronikStartException">A key names no listener, or its value is wrong.</exception>
    public Dictionary<string, string> Check(IEnumerable<BrokerKey> keys, string[] ports)
    {
        Dictionary<string, string> settings = new(StringComparer.Ordinal);
        foreach (BrokerKey key in keys)
        {
            if (key.Listener is { } port && !ports.Contains(port))
                throw layers.InvalidValue(key.Full, $"there is no listener {port}, only {string.Join(", ", ports)}");
            try
            {
                _ = new BrokerSettings([new(key.Name, key.Text)]);
            }
            catch (ArgumentException e)
            {
                throw layers.InvalidValue(key.Full, e.Message.Split(" (Parameter '")[0].ReplaceLineEndings(" "));
            }

            bool isPassword = BrokerConfigs.Find(key.Name)!.Type == ConfigType.Password;
            string shown = IsAddress(key) ? AddressText.WithoutSecrets(key.Text) : key.Text;
            if (key.Listener is null) settings[key.Name] = isPassword ? string.Empty : shown;
        }

        return settings;
    }

    private static bool IsAddress(BrokerKey key) => key.Name.EndsWith(".url", StringComparison.Ordinal);

    private static ChronikStartException Unknown(string name, ConfigurationLayers.Entry entry)
    {
        string key = $"{Section}.{name}";
        return new($"{entry.Place}: there is no key {key} (= {ConfigurationLayers.DisplayValue(key, entry)}){BrokerKey.DidYouMean(name)}");
    }

    /// <summary>Kafka ignores such a key, so it is unclear whether the user expects an effect.</summary>
    private void RefuseCapitals(BrokerKey key)
    {
        if (key.Listener is not null && key.Full.Any(char.IsUpper))
            throw layers.InvalidValue(key.Full, $"Kafka ignores a key with capitals: remove it, or write {key.Full.ToLowerInvariant()}");
    }

    /// <summary>Kafka replaces ${file:PATH:KEY} with a secret. Taken literally, it would be a secret that anybody can guess.</summary>
    private void RefuseProviders(BrokerKey key)
    {
        string[] providers = ListText.Items(layers.Find($"{Section}.config.providers")?.Text);
        if (providers.Any(provider => key.Text.Contains($"${{{provider}:", StringComparison.Ordinal)))
            throw layers.InvalidValue(key.Full,
                "config.providers are not supported: write the value itself, or use ${NAME} in a HOCON file");
    }
}
