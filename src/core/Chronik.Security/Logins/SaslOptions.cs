using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>A listener's SASL settings.</summary>
public sealed record SaslOptions
{
    /// <summary>The names of the mechanisms that clients may choose (<c>sasl.enabled.mechanisms</c>).</summary>
    public required IReadOnlyList<string> Mechanisms { get; init; }

    /// <summary>After this time a client has to log in again (<c>connections.max.reauth.ms</c>); 0: never.</summary>
    public long MaxReauthMs { get; init; }

    /// <summary>The mechanisms that have another limit than <see cref="MaxReauthMs"/>.</summary>
    public IReadOnlyDictionary<string, long> MaxReauthMsByMechanism { get; init; } = new Dictionary<string, long>();

    /// <summary>Makes the exchange of a mechanism that is neither SCRAM nor PLAIN; null when it is unknown.</summary>
    internal Func<string, ISaslExchange?> Others { get; init; } = _ => null;

    /// <summary>After this time a client of a mechanism has to log in again; 0: never.</summary>
    public long MaxReauthMsOf(string mechanism) => MaxReauthMsByMechanism.GetValueOrDefault(mechanism, MaxReauthMs);

    internal ISaslExchange? CreateExchange(string mechanism, Func<string> newNonce)
    {
        if (!Mechanisms.Contains(mechanism)) return null;
        if (mechanism == PlainExchange.Name) return new PlainExchange();
        ScramMechanism scram = Scram.Find(mechanism);
        return scram == ScramMechanism.Unknown ? Others(mechanism) : new ScramExchange(scram, newNonce());
    }
}
