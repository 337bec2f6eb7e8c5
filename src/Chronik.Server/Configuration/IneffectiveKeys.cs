using Chronik.Broker.Tls;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Protocol.Clients;
using Chronik.Security;
using Chronik.Server.Hosting;

namespace Chronik.Server.Configuration;

/// <summary>
/// Names each security setting that has no effect, with the reason. A key of TLS, logins or listeners counts as ineffective unless a
/// reader has used it, so a new key cannot be ignored by oversight.
/// </summary>
/// <param name="layers">Receives the warnings.</param>
/// <param name="options">The node's options, as the readers have made them from the keys.</param>
internal sealed class IneffectiveKeys(ConfigurationLayers layers, ChronikOptions options)
{
    private const string AkkaTlsSection = "akka.remote.dot-netty.tcp.ssl";
    private const string TokenPrefix = "delegation.token.";
    private const string TokenSecretKey = $"{ConfigurationLayers.BrokerSection}.{LoginReader.TokenSecretName}";

    private static readonly string[] SecurityPrefixes = ["ssl.", "sasl.", TokenPrefix, LoginReader.ReauthName];

    /// <param name="all">The keys below chronik.broker.</param>
    /// <param name="unused">Those that no reader has asked for.</param>
    /// <exception cref="ChronikStartException">A key demands certificates on a port that would serve clients without one.</exception>
    public void Warn(IEnumerable<BrokerKey> all, IEnumerable<BrokerKey> unused)
    {
        foreach (BrokerKey key in all.Where(ListsUsers))
        {
            layers.Warnings.Add(
                $"{key.Full} lists users, who cannot log in: the broker takes no users from there. Create them with "
                + $"`chronik user create`, and the first one with {FirstAdmin.Key}");
        }

        foreach (BrokerKey key in unused.Where(IsForSecurity))
        {
            RefuseUnmetDemand(key);
            if (!ListsUsers(key)) layers.Warnings.NoEffect(key.Full, Reason(key));
        }

        WarnOfOtherKeys();
    }

    private static bool ListsUsers(BrokerKey key) => key.Name == LoginReader.JaasName
        && JaasConfig.OptionsOf(key.Text).Keys.Any(option => option.StartsWith("user_", StringComparison.Ordinal));

    private static bool IsForSecurity(BrokerKey key) => key.Listener is not null
        || (key.Text.Length > 0 && SecurityPrefixes.Any(part => key.Name.StartsWith(part, StringComparison.Ordinal)));

    private static bool HasMechanism(Listener port, string mechanism) => port.Info.Login?.Mechanisms.Contains(mechanism) == true;

    private static string? TlsReason(BrokerKey key, Listener[] ports)
    {
        if (ports.All(port => port.Tls is null))
            return key.Listener is null ? "no port for clients uses TLS" : $"{key.Listener} does not use TLS";
        bool isForCertificates = key.Name == LoginReader.RulesName || key.Name.StartsWith("ssl.truststore.", StringComparison.Ordinal);
        Listener[] asking = [.. ports.Where(port => port.Tls is { Clients: not ClientCertificates.None })];
        if (isForCertificates && asking.Length == 0) return $"clients are not asked for certificates: set {TlsReader.ClientsName}";
        bool isLogin = key.Name == LoginReader.RulesName && asking.All(port => port.Info.HasLogin);
        return isLogin ? "on SASL_SSL the login names the user, not the certificate" : null;
    }

    private static string? LoginReason(BrokerKey key, Listener[] ports)
    {
        if (!ports.Any(port => port.Info.HasLogin))
            return key.Listener is null ? "no listener uses SASL" : $"{key.Listener} does not use SASL";
        string? mechanism = key.Name.StartsWith("sasl.oauthbearer.", StringComparison.Ordinal) ? BearerExchange.Name : key.Mechanism;
        if (mechanism is not null && !ports.Any(port => HasMechanism(port, mechanism)))
            return $"{LoginReader.MechanismsName} does not have {mechanism}";
        return key.Name is LoginReader.JaasName or LoginReader.NodesMechanismName
            ? "it serves only for this broker's own login on inter.broker.listener.name, and for the authority of an issuer's https"
            : null;
    }

    private Listener[] PortsOf(BrokerKey key) => key.Listener switch
    {
        null => [.. options.Kafka, .. options.HttpPorts],
        TlsReader.HttpName => [.. options.HttpPorts],
        _ => [.. options.Kafka.Where(listener => listener.Info.Name == key.Listener)],
    };

    private string Reason(BrokerKey key)
    {
        if (key.Text.Length == 0) return "an empty value is the same as none";
        string? reason = key.Name switch
        {
            _ when key.Name.StartsWith("ssl.", StringComparison.Ordinal) => TlsReason(key, PortsOf(key)),
            _ when key.Name.StartsWith("sasl.", StringComparison.Ordinal) => LoginReason(key, PortsOf(key)),
            LoginReader.ReauthName => LoginReason(key, PortsOf(key)),
            _ when key.Listener is not null => "it cannot be set for one listener",
            _ => $"there are no delegation tokens without {LoginReader.TokenSecretName}",
        };
        if (reason is not null) return reason;
        return key.Mechanism is null ? "another key takes precedence on each port" : "it does not hold for that mechanism alone";
    }

    private void RefuseUnmetDemand(BrokerKey key)
    {
        if (key is not { Name: TlsReader.ClientsName, Text: "required", Listener: { } name }) return;
        if (PortsOf(key).All(port => port.Tls is { Clients: ClientCertificates.Required })) return;

        // The port for nodes takes its TLS settings from this listener, and does demand certificates.
        bool isUsedByNodes = name == options.Gateway.InterBrokerListener && options.Cluster?.Listener.Tls is not null;
        if (isUsedByNodes && PortsOf(key)[0].Tls is null) return;
        string advice = name == TlsReader.HttpName ? "write chronik.http with https://" : "give it the protocol SSL or SASL_SSL";
        throw layers.InvalidValue(
            key.Full,
            PortsOf(key)[0].Tls is null
                ? $"{name} does not use TLS, so it cannot demand certificates: {advice}"
                : $"{name} would serve clients without a certificate, because {Reason(key)}");
    }

    private void WarnOfOtherKeys()
    {
        const string Alone = "a single node has no port for other nodes";
        if (options.Cluster is null && layers.Get(ClusterSettings.TlsKey).Text is not ("off" or ""))
            layers.Warnings.NoEffect(ClusterSettings.TlsKey, Alone);
        if (options.Cluster?.SecretFile is null && layers.Get(ClusterSecret.Key).Text.Length > 0)
            layers.Warnings.NoEffect(ClusterSecret.Key, options.Cluster is null ? Alone : $"{ClusterSettings.TlsKey} is off");
        if (layers.Akka.HasPath(AkkaTlsSection)) layers.Warnings.NoEffect(AkkaTlsSection, $"nodes follow {ClusterSettings.TlsKey}");
        bool takesPasswords = options.Gateway.Access.Mode != AccessMode.Off || options.Kafka.Any(listener => listener.Info.HasLogin);
        if (options.AdminPasswordFile is not null && !takesPasswords)
            layers.Warnings.Add($"{FirstAdmin.Key} protects nothing: no listener uses SASL, so no client is asked for a password");
        bool takesTokens = options.Kafka.Any(port => port.Info.Login?.Mechanisms.Any(IsScram) == true);
        if (options.Gateway.Tokens is not null && !takesTokens) layers.Warnings.NoEffect(TokenSecretKey, "no listener takes SCRAM logins");

        static bool IsScram(string mechanism) => Scram.Find(mechanism) != ScramMechanism.Unknown;
    }
}
