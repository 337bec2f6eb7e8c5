using Chronik.Gateway.Access;
using Chronik.Security;

namespace Chronik.Server.Configuration;

/// <summary>Reads Kafka's sasl.oauthbearer.* keys: whose tokens a listener takes.</summary>
internal sealed class BearerReader(ListenerKeys keys)
{
    private readonly List<BearerKeys> _keySets = [];

    /// <summary>The key sets of all listeners that were read.</summary>
    public IReadOnlyList<BearerKeys> KeySets => _keySets;

    /// <summary>Returns the factory of a listener's OAUTHBEARER exchanges.</summary>
    /// <exception cref="ChronikStartException">A key is missing, or its value is wrong.</exception>
    public Func<string, ISaslExchange?> Read(string port)
    {
        BrokerKey url = Required("jwks.endpoint.url");
        if (!Uri.TryCreate(url.Text, UriKind.Absolute, out Uri? location) || !IsSafe(location))
            throw new ChronikStartException($"{url.Full} must be https://..., or file:///...");
        BearerKeys keySet = new(location, TimeProvider.System)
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

    private static bool IsSafe(Uri location) =>
        location.IsFile || location.Scheme == Uri.UriSchemeHttps || (location.Scheme == Uri.UriSchemeHttp && location.IsLoopback);
}
