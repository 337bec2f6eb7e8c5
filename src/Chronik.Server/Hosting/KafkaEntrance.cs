using System.Net;
using Chronik.Broker.Tls;
using Chronik.Server.Bearer;
using Chronik.Server.Configuration;

namespace Chronik.Server.Hosting;

/// <summary>How an HTTP caller has connected, and how it has proved its identity.</summary>
/// <param name="IsNear">True if the caller is on this machine.</param>
/// <param name="Reached">The address of this node that the caller has reached.</param>
/// <param name="HasPassword">True after a login with a correct password.</param>
/// <param name="HasCertificate">True if the HTTP port has accepted the caller's certificate.</param>
internal readonly record struct HttpArrival(bool IsNear, IPAddress? Reached, bool HasPassword, bool HasCertificate);

/// <summary>Decides whether a Kafka port would serve an HTTP caller. Only such callers get records, and change topics and groups.</summary>
internal static class KafkaEntrance
{
    /// <summary>True if a Kafka port takes the passwords of users.</summary>
    public static bool TakesPasswords(ChronikOptions options) => options.Kafka.Any(TakesPasswords);

    /// <summary>Why no Kafka port would serve a caller; null if one would.</summary>
    public static string? WhyClosed(ChronikOptions options, HttpArrival caller)
    {
        Listener[] reachable = [.. options.Kafka.Where(listener => caller.IsNear || ListensAt(listener, caller.Reached))];
        if (reachable.Length == 0)
            return $"no Kafka port listens at {caller.Reached} (chronik.kafka.listeners): use the console on the broker's own machine";

        // A firewall may guard an open port beside a secured one. So callers without an identity are served only where all ports are open.
        bool isOpen = options.Kafka.All(listener => !listener.Info.HasLogin && listener.Tls?.Clients != ClientCertificates.Required);
        if (!caller.IsNear && options.Http.Tls is null && (!isOpen || reachable.All(listener => listener.Tls is not null)))
            return "passwords and records could be read on their way: set chronik.http = https://HOST:PORT";
        if (isOpen || reachable.Any(listener => Admits(listener, options.Http, caller))) return null;
        if (TakesPasswords(options) && !caller.HasPassword) return "Kafka clients log in here: log in with a user and a password";
        return options.Kafka.Any(listener => listener.Tls?.Clients == ClientCertificates.Required)
            ? "Kafka clients need a certificate here: use one of the same ssl.truststore.location, with chronik.http = https://HOST:PORT"
            : "Kafka clients log in here in a way that the HTTP port does not know: it takes passwords and certificates";
    }

    private static bool Admits(Listener listener, Listener http, HttpArrival caller)
    {
        bool isCertified = caller.HasCertificate && listener.Tls is { Clients: not ClientCertificates.None } tls
            && tls.Files.TrustStore == http.Tls?.Files.TrustStore;
        if (listener.Tls?.Clients == ClientCertificates.Required && !isCertified) return false;

        // A password wins over a certificate, so the caller is then the password's user.
        return listener.Info.HasLogin ? caller.HasPassword && TakesPasswords(listener) : isCertified && !caller.HasPassword;
    }

    private static bool TakesPasswords(Listener listener) =>
        listener.Info.Login?.Mechanisms.Any(name => name != BearerExchange.Name) == true;

    private static bool ListensAt(Listener listener, IPAddress? reached)
    {
        IPAddress address = listener.Endpoint.Address;
        return address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
            || address.Equals(reached is { IsIPv4MappedToIPv6: true } ? reached.MapToIPv4() : reached);
    }
}
