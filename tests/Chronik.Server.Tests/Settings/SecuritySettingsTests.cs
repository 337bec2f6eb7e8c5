using System.Security.Authentication;
using Chronik.Broker.Tls;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Settings;

/// <summary>A security setting takes effect, is named as having none, or ends the start.</summary>
public sealed class SecuritySettingsTests(SettingsFolder folder) : IClassFixture<SettingsFolder>
{
    private const string Broker = "chronik.broker.";
    private const string Listeners = "chronik.kafka.listeners";
    private const string Map = $"{Broker}listener.security.protocol.map";

    private static readonly string[] Protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
    private static readonly string[] Scopes = ["", "listener.name.outside.", "listener.name.outside.plain."];

    /// <summary>Settings that a listener may have, each with a value and with how its effect shows.</summary>
    private static readonly (string Name, string Value, Func<Listener, bool> Holds)[] Effects =
    [
        ("ssl.client.auth", "required", port => port.Tls?.Clients == ClientCertificates.Required),
        ("ssl.enabled.protocols", "TLSv1.2", port => port.Tls?.Protocols == SslProtocols.Tls12),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/", port => port.Info.Names is not null),
        ("connections.max.reauth.ms", "1000", port => port.Info.Login?.MaxReauthMsOf("PLAIN") == 1000),
    ];

    [Fact]
    public void Each_key_of_a_listener_takes_effect_or_is_named_in_every_combination()
    {
        foreach ((string protocol, string scope, (string name, string value, Func<Listener, bool> holds)) in
            from protocol in Protocols from scope in Scopes from effect in Effects select (protocol, scope, effect))
        {
            // Where the system has only this version, the key's effect does not show.
            if (name == "ssl.enabled.protocols" && TlsVersions.OfSystem == SslProtocols.Tls12) continue;
            string key = $"{Broker}{scope}{name}";
            (string, string)[] values =
            [
                (Listeners, "OUTSIDE://127.0.0.1:0"), (Map, $"OUTSIDE:{protocol}"), .. Stores(), ($"{Broker}ssl.client.auth", "requested"),
                ($"{Broker}sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"), (key, value),
            ];
            bool canHold = protocol.EndsWith("SSL", StringComparison.Ordinal) && !scope.EndsWith(".plain.", StringComparison.Ordinal);
            if (value == "required" && scope.Length > 0 && !canHold)
            {
                Assert.Contains($"{key} = required: OUTSIDE ", Refusal(values), StringComparison.Ordinal);
                continue;
            }

            ChronikOptions options = ChronikOptions.Load(values);
            int named = options.Warnings.Count(line => line.Contains(key, StringComparison.Ordinal));
            Assert.Equal((protocol, key, holds(options.Kafka[0]) ? 0 : 1), (protocol, key, named));
        }
    }

    [Theory]
    [InlineData("SSL.ssl.client.auth", "none")]
    [InlineData("Ssl.ssl.client.auth", "required")]
    [InlineData("ssl.PLAIN.connections.max.reauth.ms", "1000")]
    public void A_key_with_capitals_is_refused_with_its_right_spelling(string name, string value)
    {
        string key = $"{Broker}listener.name.{name}";
        string refusal = Refusal([(Listeners, "SSL://127.0.0.1:0"), .. Stores(), ($"{Broker}ssl.client.auth", "required"), (key, value)]);
        Assert.Contains(key, refusal, StringComparison.Ordinal);
        Assert.EndsWith($"write {key.ToLowerInvariant()}", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void The_refusal_of_a_key_with_capitals_shows_no_password() =>
        Assert.DoesNotContain("secret", Refusal(($"{Broker}listener.name.SSL.ssl.key.password", "secret")), StringComparison.Ordinal);

    [Theory]
    [InlineData("requested,required")]
    [InlineData("-1")]
    public void An_unknown_demand_for_certificates_is_refused(string value) => Assert.Contains(
        "must be none, requested or required",
        Refusal([(Listeners, "SSL://127.0.0.1:0"), .. Stores(), ($"{Broker}ssl.client.auth", value)]),
        StringComparison.Ordinal);

    [Fact]
    public void A_listener_named_HTTP_does_not_lose_its_protocol()
    {
        (string, string) listener = (Listeners, "HTTP://127.0.0.1:0");
        Assert.Contains("another name", Refusal([listener, (Map, "HTTP:SASL_SSL"), .. Stores()]), StringComparison.Ordinal);
        Assert.Equal("PLAINTEXT", ChronikOptions.Load(listener, (Map, "HTTP:PLAINTEXT")).Kafka[0].Info.Name);
    }

    [Fact]
    public void On_a_plain_broker_every_key_of_TLS_logins_and_rights_is_named_once()
    {
        string[] beginnings = ["ssl.", "sasl.", "delegation.", "super.", "allow.", "connections.max.reauth"];
        ConfigKey[] keys = [.. BrokerConfigs.Keys.Where(key => beginnings.Any(one => key.Name.StartsWith(one, StringComparison.Ordinal)))];
        Assert.InRange(keys.Length, 25, 100);
        foreach (ConfigKey key in keys)
        {
            string value = key.Name switch
            {
                _ when key.Default.Length > 0 => key.Default,
                "sasl.mechanism.inter.broker.protocol" => "PLAIN",
                "ssl.keystore.type" or "ssl.truststore.type" => "pkcs12",
                _ => "User:secret",
            };
            string warning = Assert.Single(ChronikOptions.Load((Broker + key.Name, value)).Warnings);
            Assert.StartsWith($"{Broker}{key.Name} has no effect: ", warning, StringComparison.Ordinal);
            Assert.DoesNotContain("User:secret", warning, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("SSL", "clients are not asked for certificates", "broker.ssl.client.auth", "none")]
    [InlineData("SSL", "another key takes precedence", "broker.listener.name.ssl.ssl.client.auth", "requested")]
    [InlineData("SSL", "an empty value", "broker.listener.name.ssl.ssl.truststore.location", "")]
    [InlineData("SSL", "cannot be set for one listener", "broker.listener.name.ssl.max.connections", "5")]
    [InlineData("SSL", "names TLSv1.1, which this broker does not serve", "broker.ssl.enabled.protocols", "TLSv1.2,TLSv1.1")]
    [InlineData("SSL", "HTTP does not use TLS", "broker.listener.name.http.ssl.client.auth", "none")]
    [InlineData("SSL", "a single node has no port", "cluster.tls", "require")]
    [InlineData("SSL", "no client is asked for a password", "admin-password-file", "admin.password")]
    [InlineData("SASL_SSL", "does not have OAUTHBEARER", "broker.sasl.oauthbearer.expected.issuer", "me")]
    [InlineData("SASL_SSL", "does not have PLAIN", "broker.listener.name.sasl_ssl.plain.connections.max.reauth.ms", "1")]
    [InlineData("SASL_SSL", "lists users", "broker.listener.name.sasl_ssl.plain.sasl.jaas.config", "A required user_shop=\"sencha\";")]
    [InlineData("SASL_SSL", "own login", "broker.sasl.jaas.config", "A required username=\"a\" password=\"sencha\";")]
    [InlineData("SASL_SSL", null, "broker.delegation.token.secret.key", "sencha")]
    [InlineData("SASL_SSL", null, "admin-password-file", "admin.password")]
    public void A_warning_says_why(string protocol, string? reason, string key, string value)
    {
        ChronikOptions options = ChronikOptions.Load(
            [(Listeners, $"{protocol}://127.0.0.1:0"), .. Stores(), ($"{Broker}ssl.client.auth", "required"), ($"chronik.{key}", value)]);
        Assert.Equal(reason is null ? 0 : 1, options.Warnings.Count);
        Assert.All(options.Warnings, warning => Assert.Contains(reason!, warning, StringComparison.Ordinal));
        Assert.All(options.Warnings, warning => Assert.DoesNotContain("sencha", warning, StringComparison.Ordinal));
    }

    [Fact]
    public void A_demand_for_certificates_on_plain_HTTP_ends_the_start() => Assert.EndsWith(
        "HTTP does not use TLS, so it cannot demand certificates: write chronik.http with https://",
        Refusal([.. Stores(), ($"{Broker}listener.name.http.ssl.client.auth", "required")]), StringComparison.Ordinal);

    [Fact]
    public void A_misspelt_key_of_a_listener_is_refused_with_the_closest_one() => Assert.EndsWith(
        $"did you mean {Broker}listener.name.ssl.ssl.client.auth?",
        Refusal(($"{Broker}listener.name.ssl.ssl.client.aut", "required")), StringComparison.Ordinal);

    [Theory]
    [InlineData(ClientCertificates.Required, "require", "SASL_SSL", true, null)]
    [InlineData(ClientCertificates.None, "require", "SASL_SSL", true, "none")]
    [InlineData(ClientCertificates.None, "require", "SASL_SSL", false, null)] // With the clients' settings, it may have clients.
    [InlineData(ClientCertificates.None, "require", "SSL", true, null)] // It gives no more than the other listener.
    [InlineData(ClientCertificates.None, "send", "SASL_SSL", true, null)]
    public void A_listener_for_nodes_alone_demands_their_certificates(
        ClientCertificates expected, string mode, string protocol, bool hasOwnTrust, string? said)
    {
        List<(string, string)> values =
        [
            (Listeners, $"{protocol}://127.0.0.1:0,NODES://127.0.0.1:0"), (Map, "NODES:SSL"), .. Stores(), ("chronik.cluster.tls", mode),
            ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"), ($"{Broker}inter.broker.listener.name", "NODES"),
        ];
        if (hasOwnTrust) values.Add(($"{Broker}listener.name.nodes.ssl.truststore.location", folder.TrustStore));
        if (said is not null) values.Add(($"{Broker}listener.name.nodes.ssl.client.auth", said));
        Assert.Equal([ClientCertificates.None, expected], ChronikOptions.Load(values).Kafka.Select(listener => listener.Tls!.Clients));
    }

    [Theory]
    [InlineData("CN=(shop|shop-eu)/$1", "shop-eu")]
    [InlineData("CN=(shop|shop-eu)/user", "user-eu")] // Kafka, too, replaces only the first alternative that matches.
    [InlineData("CN=(.*?)/$1", "shop-eu")]
    [InlineData("^(?:CN=(shop|shop-eu))$/user", "user")]
    [InlineData("CN=(.*?)-(.*)/$2", "eu")]
    [InlineData("CN=shop|other/user", "CN=shop-eu")]
    [InlineData("other|shop-eu/user", "CN=shop-eu")]
    public void A_mapping_rule_applies_if_its_pattern_can_match_the_whole_name(string rule, string user)
    {
        const string Key = $"{Broker}ssl.principal.mapping.rules";
        string rules = $"RULE:a/b/,RULE:{rule}/,DEFAULT";
        ChronikOptions options =
            ChronikOptions.Load([(Listeners, "SSL://127.0.0.1:0"), .. Stores(), ($"{Broker}ssl.client.auth", "required"), (Key, rules)]);
        Assert.Equal(user, options.Kafka[0].Info.Names!.Map("CN=shop-eu"));
    }

    [Fact]
    public async Task The_start_and_the_check_say_the_same_and_a_mechanism_has_its_own_limit()
    {
        const string Warning = $"{Broker}super.users has no effect: every client may do everything without chronik.kafka.acls = on";
        Assert.Null(CommandLine.Parse(["--check", "--set", $"{Broker}super.users=User:admin"], out string text));
        Assert.Contains($"warning: {Warning}", text, StringComparison.Ordinal);
        await using LoginHost broker = await LoginHost.StartAsync(
            ($"{Broker}super.users", "User:admin"), ($"{Broker}sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"),
            ($"{Broker}listener.name.sasl_plaintext.plain.connections.max.reauth.ms", "90000"));
        Assert.Contains(Warning, broker.Log, StringComparison.Ordinal);
        await broker.AddUserAsync("alice", "right");
        using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
        await client.CallAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        SaslAuthenticateRequest login = new() { AuthBytes = "\0alice\0right"u8.ToArray() };
        Assert.Equal(90_000, (await client.CallAsync(login, 2)).SessionLifetimeMs);
    }

    private static string Refusal(params (string, string)[] values) =>
        Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;

    private (string, string)[] Stores() =>
        [($"{Broker}ssl.keystore.location", folder.KeyStore), ($"{Broker}ssl.truststore.location", folder.TrustStore)];
}
