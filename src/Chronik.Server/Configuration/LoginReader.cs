using System.Net;
using Chronik.Broker.Tls;
using Chronik.Gateway.Access;
using Chronik.Gateway.Handlers;
using Chronik.Metadata;
using Chronik.Protocol.Clients;
using Chronik.Security;

namespace Chronik.Server.Configuration;

/// <summary>Reads how the clients of a listener prove their identity.</summary>
/// <remarks>
/// <c>keys.Find</c> and <c>keys.Number</c> mark a key as used, and <c>keys.Peek</c> does not. The start warns about unused keys.
/// </remarks>
internal sealed class LoginReader(ListenerKeys keys, BearerReader bearer, ConfigurationWarnings warnings)
{
    public const string MechanismsName = "sasl.enabled.mechanisms";
    public const string NodesMechanismName = "sasl.mechanism.inter.broker.protocol";
    public const string JaasName = "sasl.jaas.config";
    public const string ReauthName = "connections.max.reauth.ms";
    public const string RulesName = "ssl.principal.mapping.rules";
    public const string TokenSecretName = "delegation.token.secret.key";

    private const long ForwardedReauthMsMin = 2_000; // A link logs in again after half of that, but at most once a second.

    /// <summary>The listener with its SASL settings, or with its rules that map certificates to user names.</summary>
    /// <exception cref="ChronikStartException">A value is wrong, or would send passwords in plain text.</exception>
    public Listener Read(Listener listener) => listener with
    {
        Info = listener.Info with
        {
            Login = listener.Info.HasLogin ? Logins(listener) : null,
            Names = listener.Info is { HasTls: true, HasLogin: false } ? Names(listener) : null,
        },
    };

    /// <summary>How this node logs in on the listener where brokers forward requests to each other; null: it does not.</summary>
    /// <exception cref="ChronikStartException">The login is missing or wrong, or its user could not forward.</exception>
    public SaslCredentials? ReadForNodes(Listener listener, bool forwards, AccessSettings access)
    {
        string name = listener.Info.Name;
        bool needsPermissions = forwards && access.Mode == AccessMode.On;
        if (listener.Info.Login is not { } logins)
        {
            bool asksForCertificates = listener.Tls is { Clients: not ClientCertificates.None };
            if (!needsPermissions || asksForCertificates) return null;
            throw new ChronikStartException(
                $"chronik.gateway.forward: with chronik.kafka.acls = on, brokers must prove who they are: the listener {name} needs "
                + "ssl.client.auth = required, or logins");
        }

        string mechanism = keys.Peek(name, NodesMechanismName)?.Text ?? logins.Mechanisms[0];
        if (keys.Find(name, JaasName, mechanism) is not { } jaas)
        {
            if (!forwards) return null;
            throw new ChronikStartException(
                $"chronik.gateway.forward: the listener {name} needs a login of this broker: {ListenerKeys.OwnKey(name, JaasName)}");
        }

        if (forwards && logins.MaxReauthMsOf(mechanism) is > 0 and < ForwardedReauthMsMin and var limitMs)
        {
            throw new ChronikStartException(
                $"chronik.gateway.forward: {keys.Find(name, ReauthName, mechanism)!.Full} = {limitMs} leaves brokers no time to log in "
                + $"again: use at least {ForwardedReauthMsMin}, or 0");
        }

        try
        {
            SaslCredentials login = ClientProperties.ReadLogin(mechanism, jaas.Text);
            _ = keys.Find(name, NodesMechanismName); // Marks the key as used.
            if (!needsPermissions || access.SuperUsers.Contains(Principal.OfUser(login.User))) return login;
            throw new ChronikStartException(
                $"chronik.gateway.forward: add the user in {jaas.Full}, User:{login.User}, to "
                + $"{ConfigurationLayers.BrokerSection}.super.users");
        }
        catch (FormatException e)
        {
            if (forwards) throw new ChronikStartException($"{jaas.Full}: {e.Message}", e);
            if (!bearer.NamesAuthorities(jaas)) warnings.NoEffect(jaas.Full, $"this broker cannot log in on others with it: {e.Message}");
            return null;
        }
    }

    /// <summary>How delegation tokens are made; null: there are none.</summary>
    public TokenSettings? ReadTokens() => keys.Find(null, TokenSecretName) is { } secret
        ? new TokenSettings(
            secret.Text, keys.Number(null, "delegation.token.max.lifetime.ms"), keys.Number(null, "delegation.token.expiry.time.ms"))
        : null;

    private SaslOptions Logins(Listener listener)
    {
        string name = listener.Info.Name;
        BrokerKey? configured = keys.Find(name, MechanismsName);
        string text = configured?.Text ?? BrokerConfigs.Find(MechanismsName)!.Default;
        string[] mechanisms = ListText.Items(text);
        string[] known =
            [Scram.NameOf(ScramMechanism.Sha512), Scram.NameOf(ScramMechanism.Sha256), PlainExchange.Name, BearerExchange.Name];
        if (mechanisms.Length == 0 || mechanisms.Except(known).Any())
            throw new ChronikStartException($"{configured?.Full} = {text}: must be a list of {string.Join(", ", known)}");

        // A mechanism that sends secrets in clear text over the network must be enabled by the listener's own key.
        bool isExposed = !listener.Info.HasTls && !IPAddress.IsLoopback(listener.Endpoint.Address);
        string? clearText = mechanisms.Intersect([PlainExchange.Name, BearerExchange.Name]).FirstOrDefault();
        if (clearText is not null && isExposed && configured?.Listener is null)
            throw new ChronikStartException(
                $"{configured?.Full} = {text}: {clearText} sends secrets that everybody on the network of {name}://{listener.Text} "
                + $"can read; use SASL_SSL, or allow it for this listener: {ListenerKeys.OwnKey(name, MechanismsName)}");
        string[] withOwnLimit =
            [.. mechanisms.Distinct().Where(mechanism => keys.Peek(name, ReauthName, mechanism)?.Mechanism is not null)];
        SaslOptions options = new()
        {
            Mechanisms = mechanisms,
            MaxReauthMs = mechanisms.Except(withOwnLimit).Any() ? keys.Number(name, ReauthName) : 0,
            MaxReauthMsByMechanism = withOwnLimit.ToDictionary(
                mechanism => mechanism, mechanism => keys.Number(name, ReauthName, mechanism)),
        };
        return mechanisms.Contains(BearerExchange.Name) ? options with { Others = bearer.Read(name, warnings) } : options;
    }

    private PrincipalMapper? Names(Listener listener)
    {
        if (listener.Tls!.Clients == ClientCertificates.None || keys.Find(listener.Info.Name, RulesName) is not { } rules) return null;
        try
        {
            return new PrincipalMapper(rules.Text);
        }
        catch (FormatException e)
        {
            throw new ChronikStartException($"{rules.Full}: {e.Message}", e);
        }
    }
}
