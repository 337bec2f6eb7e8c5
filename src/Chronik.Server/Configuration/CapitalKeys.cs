namespace Chronik.Server.Configuration;

/// <summary>
/// Decides whether a key such as listener.name.SSL.ssl.client.auth, with capitals in the listener's name, takes effect. Releases up to
/// level 4 ignore these keys, and an upgrade must be safe. So such a key is ignored if it lowers ssl.client.auth. It is also ignored if
/// the start would fail with it, unless it requires client certificates.
/// </summary>
internal static class CapitalKeys
{
    private const string Required = "required";

    private static readonly string[] ClientAuthValues = ["none", "requested", Required];

    /// <param name="configured">The keys below chronik.broker.</param>
    /// <param name="warnings">Told of each key that is left out.</param>
    /// <param name="read">Builds the options from the given keys. Called again with fewer keys if it fails.</param>
    /// <exception cref="ChronikStartException">The configuration is wrong, also without these keys.</exception>
    public static ChronikOptions Read(
        List<BrokerKey> configured, ConfigurationWarnings warnings, Func<List<BrokerKey>, ChronikOptions> read)
    {
        int brokerWide = StrictnessOf(configured.Find(key => key is { Listener: null, Name: TlsReader.ClientsName }));
        bool LowersClientAuth(BrokerKey key) => key.HasCapitals && StrictnessOf(key) >= 0 && StrictnessOf(key) < brokerWide;
        List<BrokerKey> keys = WarnAndDrop(
            configured, LowersClientAuth,
            $"a key with capitals cannot lower {TlsReader.ClientsName}. Write it in lower case if you mean it");
        try
        {
            return read(keys);
        }
        catch (ChronikStartException failure) when (keys.Exists(IsDispensable))
        {
            keys = WarnAndDrop(keys, IsDispensable, $"with the keys that have capitals, the start would fail ({failure.Message})");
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
                return null; // The caller rethrows the first failure, which describes the configuration as the user wrote it.
            }
        }

        List<BrokerKey> WarnAndDrop(List<BrokerKey> all, Predicate<BrokerKey> isLeftOut, string reason)
        {
            foreach (BrokerKey key in all.FindAll(isLeftOut)) warnings.NoEffect(key.Full, reason);
            return all.FindAll(key => !isLeftOut(key));
        }
    }

    /// <summary>Warns of each key that has capitals, and takes effect.</summary>
    public static void WarnOfUsed(IEnumerable<BrokerKey> used, ConfigurationWarnings warnings)
    {
        foreach (BrokerKey key in used.Where(key => key.HasCapitals))
            warnings.Add($"{key.Full} takes effect, although Kafka ignores keys with capitals: write it in lower case");
    }

    private static bool IsDispensable(BrokerKey key) => key.HasCapitals && StrictnessOf(key) != Array.IndexOf(ClientAuthValues, Required);

    /// <summary>The higher, the more a value of ssl.client.auth asks of clients; -1 for anything else.</summary>
    private static int StrictnessOf(BrokerKey? key) =>
        key?.Name == TlsReader.ClientsName ? Array.IndexOf(ClientAuthValues, key.Text.Trim().ToLowerInvariant()) : -1;
}
