using System.Net;
using Chronik.Broker.Tls;
using Chronik.Server.Bearer;
using Chronik.Server.Configuration;

namespace Chronik.Server.Entrances;

/// <summary>How an HTTP caller has connected, and how it has proved its identity.</summary>
/// <param name="IsNear">True if the caller is on this machine.</param>
/// <param name="Reached">The address of this node that the caller has reached.</param>
/// <param name="HasPassword">True after a login with a correct password.</param>
/// <param name="Certificate">The name in the caller's certificate, which the HTTP port has accepted; null if it has none.</param>
internal readonly record struct HttpArrival(bool IsNear, IPAddress? Reached, bool HasPassword, string? Certificate);

/// <summary>Decides whether a Kafka listener would serve an HTTP caller, and under which name.</summary>
internal sealed class HttpAdmission(NodeEntrances entrances)
{
    /// <summary>True if a Kafka listener takes the passwords of users.</summary>
    public bool TakesPasswords { get; } = entrances.Kafka.Any(kafka => HasPasswords(kafka.Port));

    private Listener Http => entrances.Http.Port;

    /// <summary>True if nothing on the way can read what the caller sends and gets.</summary>
    public bool IsPrivate(HttpArrival caller) => caller.IsNear || entrances.Http.IsEncrypted;

    /// <summary>The user that the caller's certificate stands for; null if it has none, or if the HTTP port's rules refuse it.</summary>
    /// <remarks>A listener that takes the certificate names the user, so that the same rights apply on both ports.</remarks>
    public string? CertifiedUser(HttpArrival caller)
    {
        if (NameAt(Http, caller) is not { } own) return null;
        IEnumerable<Listener> ports = Reachable(caller).Select(kafka => kafka.Port);
        return ports.Where(port => !port.Info.HasLogin && SharesAuthority(port)).Select(port => NameAt(port, caller)).OfType<string>()
            .FirstOrDefault(own);
    }

    /// <summary>True if a Kafka listener accepts the caller's proof, at whichever address. Rules for everybody mean only these.</summary>
    public bool HasKafkaIdentity(HttpArrival caller) => WhyClosed(caller with { IsNear = true }) is null;

    /// <summary>Why no Kafka listener would serve a caller; null if one would.</summary>
    public string? WhyClosed(HttpArrival caller)
    {
        Entrance[] reachable = [.. Reachable(caller)];
        if (reachable.Length == 0)
            return $"no Kafka port listens at {caller.Reached} (chronik.kafka.listeners): use the console on the broker's own machine";

        // A firewall may guard an open port beside a secured one. So callers without an identity are served only where all ports are open.
        bool isOpen = !entrances.Kafka.Any(kafka => kafka.NeedsProof);
        if (!IsPrivate(caller) && (!isOpen || reachable.All(kafka => kafka.IsEncrypted)))
            return "passwords and records could be read on their way: set chronik.http = https://HOST:PORT";
        if (isOpen || reachable.Any(kafka => Admits(kafka.Port, caller))) return null;
        if (TakesPasswords && !caller.HasPassword) return "Kafka clients log in here: log in with a user and a password";
        if (caller is { Certificate: { } name, HasPassword: false } && reachable.Any(kafka => NameAt(kafka.Port, caller) is null))
            return $"no rule in ssl.principal.mapping.rules has a name for the certificate {name}";
        return entrances.Kafka.Any(kafka => kafka.Port.Tls?.Clients == ClientCertificates.Required)
            ? "Kafka clients need a certificate here: use one of the same ssl.truststore.location, with chronik.http = https://HOST:PORT"
            : "Kafka clients log in here in a way that the HTTP port does not know: it takes passwords and certificates";
    }

    private static string? NameAt(Listener port, HttpArrival caller) =>
        caller.Certificate is { } name && port.Info.Names is { } rules ? rules.Map(name) : caller.Certificate;

    private static bool HasPasswords(Listener port) => port.Info.Login?.Mechanisms.Any(name => name != BearerExchange.Name) == true;

    private static bool ListensAt(Listener port, IPAddress? reached)
    {
        IPAddress address = port.Endpoint.Address;
        return address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
            || address.Equals(reached is { IsIPv4MappedToIPv6: true } ? reached.MapToIPv4() : reached);
    }

    private IEnumerable<Entrance> Reachable(HttpArrival caller) =>
        entrances.Kafka.Where(kafka => caller.IsNear || ListensAt(kafka.Port, caller.Reached));

    private bool SharesAuthority(Listener port) =>
        port.Tls is { Clients: not ClientCertificates.None } tls && tls.Files.TrustStore == Http.Tls?.Files.TrustStore;

    private bool Admits(Listener port, HttpArrival caller)
    {
        bool isCertified = SharesAuthority(port) && NameAt(Http, caller) is not null && NameAt(port, caller) is not null;
        if (port.Tls?.Clients == ClientCertificates.Required && !isCertified) return false;

        // A password wins over a certificate, so the caller is then the password's user.
        return port.Info.HasLogin ? caller.HasPassword && HasPasswords(port) : isCertified && !caller.HasPassword;
    }
}
