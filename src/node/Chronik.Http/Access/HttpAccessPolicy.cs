using System.Net;
using Chronik.Broker.Tls;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Security;

namespace Chronik.Http;

/// <summary>How an HTTP caller has connected, and how it has proved its identity.</summary>
/// <param name="IsLoopback">True if the caller is on this machine.</param>
/// <param name="Reached">The address of this node that the caller has reached.</param>
/// <param name="HasPassword">True after a login with a correct password.</param>
/// <param name="Certificate">The name in the caller's certificate, which the HTTP port has accepted; null if it has none.</param>
internal readonly record struct CallerOrigin(bool IsLoopback, IPAddress? Reached, bool HasPassword, string? Certificate);

/// <summary>Where a listener is, and what it asks of its callers.</summary>
/// <param name="Tls">Null for a listener without TLS.</param>
/// <param name="NeedsProof">True if it demands a login or a certificate.</param>
internal sealed record ListenerSecurity(IPAddress Address, ListenerInfo Info, TlsSettings? Tls, bool NeedsProof)
{
    public bool IsEncrypted => Tls is not null;
}

/// <summary>Decides whether a Kafka listener would serve the caller of an HTTP port, and under which name.</summary>
/// <remarks>
/// The HTTP port must not be a way around the security of the Kafka listeners. An open listener demands neither a login nor a
/// certificate. A caller on this machine can reach every listener.
/// </remarks>
/// <param name="key">The key that configures the HTTP port.</param>
internal sealed class HttpAccessPolicy(ListenerSecurity http, IReadOnlyList<ListenerSecurity> kafkaListeners, string key = "chronik.http")
{
    /// <summary>The setting that gives the port TLS.</summary>
    public string TlsSetting => $"{key} = https://HOST:PORT";

    /// <summary>True if a Kafka listener takes the passwords of users.</summary>
    public bool TakesPasswords { get; } = kafkaListeners.Any(listener => HasPasswords(listener.Info));

    public OperatorLogin OperatorLogin { get; init; }

    /// <summary>True if a Kafka listener takes certificates, and trusts the same authorities as another port.</summary>
    public static bool SharesAuthority(TlsSettings? kafka, TlsSettings? other) =>
        kafka is { Clients: not ClientCertificates.None } && kafka.Files.TrustStore == other?.Files.TrustStore;

    /// <summary>True if a caller of an HTTP port can show all that a Kafka listener asks for.</summary>
    public static bool CanLogIn(ListenerSecurity kafka, TlsSettings? httpTls) => Admits(
        kafka, isCertified: httpTls is { Clients: not ClientCertificates.None } && SharesAuthority(kafka.Tls, httpTls),
        hasPassword: kafka.Info.HasLogin);

    /// <summary>True if the routes for operators serve this caller only as a Kafka client, although no ACLs are enforced.</summary>
    public bool AsksOperator(CallerOrigin caller) =>
        OperatorLogin == OperatorLogin.All || (OperatorLogin == OperatorLogin.OtherMachines && !caller.IsLoopback);

    /// <summary>True if nothing on the way can read what the caller sends and gets.</summary>
    public bool IsPrivate(CallerOrigin caller) => caller.IsLoopback || http.IsEncrypted;

    /// <summary>The user that the caller's certificate stands for; null if it has none, or if the HTTP port's rules refuse it.</summary>
    /// <remarks>
    /// If a Kafka listener identifies callers by this certificate, its mapping rules give the name, so that the same permissions apply on
    /// both listeners. Otherwise the HTTP port's rules give the name.
    /// </remarks>
    public string? CertifiedUser(CallerOrigin caller)
    {
        if (UserOnListener(http, caller) is not { } httpUser) return null;
        IEnumerable<ListenerSecurity> listeners =
            Reachable(caller).Where(listener => !listener.Info.HasLogin && SharesAuthority(listener.Tls, http.Tls));
        return listeners.Select(listener => UserOnListener(listener, caller)).OfType<string>().FirstOrDefault(httpUser);
    }

    /// <summary>True if a Kafka listener accepts the caller, at any address. ACLs for User:* cover only such callers.</summary>
    /// <remarks>Treats the caller as local, which skips the checks of the address and of encryption.</remarks>
    public bool HasKafkaIdentity(CallerOrigin caller) => DenialReason(caller with { IsLoopback = true }) is null;

    /// <summary>A login by OAUTHBEARER for each Kafka listener at which the caller could try one.</summary>
    /// <remarks>The "other" mechanisms of a login are those besides SCRAM and PLAIN.</remarks>
    public IEnumerable<ISaslExchange> BearerLogins(CallerOrigin caller) => Reachable(caller)
        .Where(listener => listener.Info.Login?.Mechanisms.Contains(BearerExchange.Name) == true)
        .Where(listener => listener.Tls?.Clients != ClientCertificates.Required || IsCertified(listener, caller))
        .Select(listener => listener.Info.Login!.Others(BearerExchange.Name)).OfType<ISaslExchange>();

    /// <summary>Why no Kafka listener would serve a caller; null if one would.</summary>
    public string? DenialReason(CallerOrigin caller)
    {
        ListenerSecurity[] reachable = [.. Reachable(caller)];
        if (reachable.Length == 0)
            return $"no Kafka port listens at {caller.Reached} (chronik.kafka.listeners): use the console on the broker's own machine";

        // A firewall may guard an open listener beside a secured one. So callers without an identity are served only where all are open.
        bool areAllOpen = !kafkaListeners.Any(listener => listener.NeedsProof);
        bool needsPrivacy = !areAllOpen || reachable.All(listener => listener.IsEncrypted);
        if (needsPrivacy && !IsPrivate(caller)) return $"passwords and records could be read on their way: set {TlsSetting}";
        if (areAllOpen || reachable.Any(listener => Admits(listener, IsCertified(listener, caller), caller.HasPassword))) return null;
        // The caller is denied. The remaining checks only choose the most helpful reason.
        if (TakesPasswords && !caller.HasPassword) return "Kafka clients log in here: log in with a user and a password";
        if (caller is { Certificate: { } name, HasPassword: false }
            && reachable.Any(listener => UserOnListener(listener, caller) is null))
            return $"no rule in ssl.principal.mapping.rules has a name for the certificate {name}";
        return kafkaListeners.Any(listener => listener.Tls?.Clients == ClientCertificates.Required)
            ? $"Kafka clients need a certificate here: use one of the same ssl.truststore.location, with {TlsSetting}"
            : "Kafka clients log in here in a way that the HTTP port does not know: it takes passwords and certificates";
    }

    /// <summary>The user for the caller's certificate on a listener; null without a certificate, or if no mapping rule fits.</summary>
    private static string? UserOnListener(ListenerSecurity listener, CallerOrigin caller) =>
        caller.Certificate is { } name && listener.Info.Names is { } mappingRules ? mappingRules.Map(name) : caller.Certificate;

    private static bool HasPasswords(ListenerInfo listener) => listener.Login?.Mechanisms.Any(name => name != BearerExchange.Name) == true;

    private static bool Admits(ListenerSecurity listener, bool isCertified, bool hasPassword)
    {
        if (listener.Tls?.Clients == ClientCertificates.Required && !isCertified) return false;

        // A password wins over a certificate, so the caller is then the password's user.
        return listener.Info.HasLogin ? hasPassword && HasPasswords(listener.Info) : isCertified && !hasPassword;
    }

    private static bool ListensAt(ListenerSecurity listener, IPAddress? reached)
    {
        IPAddress address = listener.Address;
        return address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
            || address.Equals(reached is { IsIPv4MappedToIPv6: true } ? reached.MapToIPv4() : reached);
    }

    private IEnumerable<ListenerSecurity> Reachable(CallerOrigin caller) =>
        kafkaListeners.Where(listener => caller.IsLoopback || ListensAt(listener, caller.Reached));

    private bool IsCertified(ListenerSecurity listener, CallerOrigin caller) => SharesAuthority(listener.Tls, http.Tls)
        && UserOnListener(http, caller) is not null && UserOnListener(listener, caller) is not null;
}
