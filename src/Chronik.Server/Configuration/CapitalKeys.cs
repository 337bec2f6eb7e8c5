namespace Chronik.Server.Configuration;

/// <summary>
/// Decides which keys with capitals in a listener's name take effect. Up to level 4, releases ignored them all. So none may open a port
/// that was closed, or end a start that worked, unless it demands certificates.
/// </summary>
internal static class CapitalKeys
{
    private const string Required = "required";

    private static readonly string[] Demands = ["none", "requested", Required];

    /// <param name="said">The keys below chronik.broker.</param>
    /// <param name="warnings">Told of each key that is left out.</param>
    /// <param name="read">Makes the options of some of the keys.</param>
    /// <exception cref="ChronikStartException">The configuration is wrong, also without these keys.</exception>
    public static ChronikOptions Read(List<BrokerKey> said, ConfigurationWarnings warnings, Func<List<BrokerKey>, ChronikOptions> read)
    {
        int general = DemandOf(said.Find(key => key is { Listener: null, Name: TlsReader.ClientsName }));
        List<BrokerKey> keys = Without(
            said, key => key.HasCapitals && DemandOf(key) is >= 0 and var own && own < general,
            $"a key with capitals cannot lower {TlsReader.ClientsName}. Write it in lower case if you mean it");
        try
        {
            return read(keys);
        }
        catch (ChronikStartException failure) when (keys.Exists(IsDispensable))
        {
            keys = Without(keys, IsDispensable, $"with the keys that have capitals, the start would fail ({failure.Message})");
            if (ReadOrNull(keys) is { } options) return options;
            throw;
        }

        ChronikOptions? ReadOrNull(List<BrokerKey> fewer)
        {
            try
            {
                return read(fewer);
            }
            catch (ChronikStartException)
            {
                return null; // The first failure is about what the user wrote.
            }
        }

        List<BrokerKey> Without(List<BrokerKey> all, Predicate<BrokerKey> isLeftOut, string reason)
        {
            foreach (BrokerKey key in all.FindAll(isLeftOut)) warnings.NoEffect(key.Full, reason);
            return all.FindAll(key => !isLeftOut(key));
        }
    }

    /// <summary>Names those of the keys in effect that have capitals.</summary>
    public static void Name(IEnumerable<BrokerKey> used, ConfigurationWarnings warnings)
    {
        foreach (BrokerKey key in used.Where(one => one.HasCapitals))
            warnings.Add($"{key.Full} takes effect, although Kafka ignores keys with capitals: write it in lower case");
    }

    private static bool IsDispensable(BrokerKey key) => key.HasCapitals && DemandOf(key) != Array.IndexOf(Demands, Required);

    /// <summary>The higher, the more a value of ssl.client.auth asks of clients; -1 for anything else.</summary>
    private static int DemandOf(BrokerKey? key) =>
        key?.Name == TlsReader.ClientsName ? Array.IndexOf(Demands, key.Text.Trim().ToLowerInvariant()) : -1;
}
