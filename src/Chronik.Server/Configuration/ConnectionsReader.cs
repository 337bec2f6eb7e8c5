using System.Globalization;
using System.Net;
using Chronik.Gateway;

namespace Chronik.Server.Configuration;

/// <summary>Reads how many connections clients may have.</summary>
internal sealed class ConnectionsReader(ConfigurationLayers layers)
{
    private const string MaxKey = $"{ConfigurationLayers.BrokerSection}.max.connections";
    private const string AddressKey = $"{ConfigurationLayers.BrokerSection}.max.connections.per.ip";
    private const string OverridesKey = $"{ConfigurationLayers.BrokerSection}.max.connections.per.ip.overrides";

    /// <param name="listeners">All listeners. Clients use the one between brokers, too, if it is the only one.</param>
    /// <param name="interBroker">The name of the listener on which brokers connect to each other.</param>
    /// <exception cref="ChronikStartException">A value is wrong.</exception>
    public ConnectionSettings Read(IReadOnlyList<Listener> listeners, string interBroker) => new()
    {
        Max = Number(MaxKey),
        MaxPerAddress = Number(AddressKey),
        Overrides = Overrides(),
        ExemptListener = listeners.Any(listener => listener.Info.Name != interBroker) ? interBroker : null,
    };

    // A text that is no number is refused with all other configs of the broker.
    private int Number(string key) =>
        int.TryParse(layers.Find(key)?.Text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : int.MaxValue;

    private Dictionary<string, int> Overrides()
    {
        Dictionary<string, int> overrides = [];
        string text = layers.Find(OverridesKey)?.Text ?? string.Empty;
        foreach (string entry in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            int colon = entry.LastIndexOf(':');
            if (colon < 0 || !IPAddress.TryParse(entry[..colon], out IPAddress? address)
                || !int.TryParse(entry[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out int most))
            {
                throw layers.InvalidValue(OverridesKey, "must be a list of addresses with numbers, such as 10.0.0.1:100,10.0.0.2:200");
            }

            overrides[Security.Client.HostOf(address.GetAddressBytes())] = most;
        }

        return overrides;
    }
}
