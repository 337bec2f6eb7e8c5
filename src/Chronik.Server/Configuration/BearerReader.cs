using System.Security.Cryptography;
using Chronik.Gateway.Access;
using Chronik.Protocol.Clients;
using Chronik.Security;

namespace Chronik.Server.Configuration;

/// <summary>Reads Kafka's sasl.oauthbearer.* keys: whose tokens a listener takes.</summary>
internal sealed class BearerReader(ListenerKeys keys)
{
    private const string StoreOption = "ssl.truststore.location";
    private const string PasswordOption = "ssl.truststore.password";
    private const string TypeOption = "ssl.truststore.type"; // The file's content shows its type.

    private readonly List<BearerKeys> _keySets = [];
    private readonly HashSet<BrokerKey> _withAuthorities = [];

    /// <summary>The key sets of all listeners that were read.</summary>
    public IReadOnlyList<BearerKeys> KeySets => _keySets;

    /// <summary>Whether a sasl.jaas.config names the authorities of an issuer's web server.</summary>
    public bool NamesAuthorities(BrokerKey jaas) => _withAuthorities.Contains(jaas);

    /// <summary>Returns the factory of a listener's OAUTHBEARER exchanges.</summary>
    /// <exception cref="ChronikStartException">A key is missing, or its value is wrong.</exception>
    public Func<string, ISaslExchange?> Read(string port, ConfigurationWarnings warnings)
    {
        BrokerKey url = Required("jwks.endpoint.url");
        if (!Uri.TryCreate(url.Text, UriKind.Absolute, out Uri? location) || !IsSafe(location))
            throw new ChronikStartException($"{url.Full} must be https://..., or file:///...");
        TrustStore? authorities = location.Scheme == Uri.UriSchemeHttps ? ReadAuthorities(port, warnings) : null;
        BearerKeys keySet = new(location, TimeProvider.System, authorities)
        {
            RefreshInterval = Milliseconds("jwks.endpoint.refresh.ms"),
            FirstBackoff = Milliseconds("jwks.endpoint.retry.backoff.ms"),
            MaxBackoff = Milliseconds("jwks.endpoint.retry.backoff.max.ms"),
        };
        _keySets.Add(keySet);
        BearerRules rules = new(Required("expected.issuer").Text, ListText.Items(Required("expected.audience").Text))
        {
            NameClaim = Find("sub.claim.name")?.Text.Trim() ?? BearerRules.Subject,
            ClockSkew = TimeSpan.FromSeconds(Number("clock.skew.seconds")),
        };
        return _ => new BearerExchange(keySet, rules);

        BrokerKey? Find(string name) => keys.Find(port, $"sasl.oauthbearer.{name}", BearerExchange.Name);

        BrokerKey Required(string name) => Find(name)
            ?? throw new ChronikStartException($"{LoginReader.MechanismsName}: {BearerExchange.Name} needs sasl.oauthbearer.{name}");

        // A timer takes at most int.MaxValue ms. That is 24 days, which is as good as never.
        long Number(string name) => Math.Min(keys.Number(port, $"sasl.oauthbearer.{name}", BearerExchange.Name), int.MaxValue);

        TimeSpan Milliseconds(string name) => TimeSpan.FromMilliseconds(Number(name));
    }

    /// <summary>Kafka takes the TLS settings for the issuer's web server from the options of sasl.jaas.config.</summary>
    private TrustStore? ReadAuthorities(string port, ConfigurationWarnings warnings)
    {
        if (keys.Peek(port, LoginReader.JaasName, BearerExchange.Name) is not { } jaas) return null;
        Dictionary<string, string> options = JaasConfig.OptionsOf(jaas.Text);
        IEnumerable<string> forTls = options.Keys.Where(option => option.StartsWith("ssl.", StringComparison.Ordinal));
        foreach (string option in forTls.Where(name => name is not (StoreOption or PasswordOption or TypeOption)))
            warnings.NoEffect($"{option} in {jaas.Full}", $"only {StoreOption} and its password apply to the issuer's web server");
        if (!options.TryGetValue(StoreOption, out string? file)) return null;
        _ = keys.Find(port, LoginReader.JaasName, BearerExchange.Name); // Marks the key as used.
        _withAuthorities.Add(jaas);
        string source = $"{jaas.Full}: {StoreOption} = {file}";
        try
        {
            byte[] content = File.ReadAllBytes(UserPath.Full(file));
            return CertificateFile.ReadTrusted(
                content, options.GetValueOrDefault(PasswordOption), skipped => warnings.Add($"{source}: {skipped}"));
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException
            or FormatException)
        {
            throw new ChronikStartException($"{source} cannot be used: {e.Message}");
        }
    }

    private static bool IsSafe(Uri location) =>
        location.IsFile || location.Scheme == Uri.UriSchemeHttps || (location.Scheme == Uri.UriSchemeHttp && location.IsLoopback);
}
