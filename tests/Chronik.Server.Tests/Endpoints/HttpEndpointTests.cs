using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Chronik.Metadata;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests.Endpoints;

/// <summary>The HTTP port gives a caller no more than the Kafka listeners do, and the log says who used it.</summary>
public sealed class HttpEndpointTests : IDisposable
{
    private const string Listeners = "chronik.kafka.listeners";
    private const string Acls = "chronik.kafka.acls";
    private const string SuperUsers = "chronik.broker.super.users";
    private const string Moves = "/cluster/moves";

    private static readonly (string, string) AllowsEveryone = ("chronik.broker.allow.everyone.if.no.acl.found", "true");

    private readonly SecretFile _password = new("first");

    private (string, string)[] Admin => [("chronik.admin-password-file", _password.Name), (SuperUsers, "User:admin")];

    public void Dispose() => _password.Dispose();

    [Theory]
    [InlineData("SASL_PLAINTEXT://127.0.0.1:0")]
    [InlineData("127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0")]
    public async Task Rules_for_everybody_admit_no_caller_without_a_login(string listeners)
    {
        await using LoginHost broker = await LoginHost.StartAsync([.. Admin, (Acls, "on"), AllowsEveryone, (Listeners, listeners)]);
        await broker.AddUserAsync("alice", "hers");
        using ApiClient nobody = new(broker.Host), alice = new(broker.Host, "alice:hers");
        await IsAskedForLoginAsync();
        await alice.CallAsync("DELETE", Moves);
        await AllowAsync(broker, "User:*", AclOperation.All);
        await IsAskedForLoginAsync();
        await alice.GetAsync("/cluster/status");

        await LogsAsync(broker, "User:alice from 127.0.0.1 sent the command DELETE /cluster/moves: status 200");
        await LogsAsync(broker, "refused: User:ANONYMOUS from 127.0.0.1 may not ALTER CLUSTER:kafka-cluster: on the HTTP port, log in");
        await LogsAsync(broker, "endpoint HTTP at 127.0.0.1:0, without TLS, admits callers with a password on this machine");

        async Task IsAskedForLoginAsync()
        {
            foreach (string path in (string[])["/", "/metrics", "/cluster/status", "/page/page.css", "cluster", "partitions", "groups"])
                Assert.Equal((path, HttpStatusCode.Unauthorized), (path, await StatusAsync(nobody.Http, "GET", path)));
            Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(nobody.Http, "POST", "/cluster/nodes/1/remove"));
        }
    }

    [Fact]
    public async Task Without_ACLs_every_route_but_health_needs_the_login_that_Kafka_clients_need()
    {
        await using LoginHost broker = await LoginHost.StartAsync();
        await broker.AddUserAsync("alice", "hers");
        using ApiClient nobody = new(broker.Host), guesser = new(broker.Host, "alice:guess"), alice = new(broker.Host, "alice:hers");
        foreach (string path in (string[])["/", "/metrics", "/cluster/status", "/page/page.css", "cluster", "partitions", "groups", "/x"])
            Assert.Equal((path, HttpStatusCode.Unauthorized), (path, await StatusAsync(nobody.Http, "GET", path)));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(nobody.Http, "DELETE", Moves));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(guesser.Http, "DELETE", Moves));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(nobody.Http, "GET", "/health/ready"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(alice.Http, "GET", "/metrics"));
        await alice.CallAsync("DELETE", Moves);
        await LogsAsync(broker, "endpoint HTTP at 127.0.0.1:0, without TLS, admits callers with a password on this machine");
    }

    [Theory]
    [InlineData("chronik.insecure-endpoints", "[HTTP]")]
    [InlineData(Listeners, "127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0")]
    public async Task Operators_need_no_login_by_a_setting_or_beside_an_open_listener(string key, string value)
    {
        await using LoginHost broker = await LoginHost.StartAsync((key, value));
        using ApiClient nobody = new(broker.Host);
        await nobody.CallAsync("DELETE", Moves);
    }

    [Fact]
    public async Task Where_Kafka_clients_do_not_log_in_the_rules_decide_about_anonymous_callers()
    {
        await using LoginHost broker =
            await LoginHost.StartAsync((Listeners, "127.0.0.1:0"), (Acls, "on"), (SuperUsers, "User:ANONYMOUS"));
        using ApiClient nobody = new(broker.Host);
        await nobody.CallAsync("DELETE", Moves);
        await LogsAsync(broker, "User:ANONYMOUS from 127.0.0.1 sent the command DELETE /cluster/moves");
        Assert.DoesNotContain("endpoint", broker.Log, StringComparison.Ordinal);
        JsonElement shown = await nobody.GetAsync("entrances");
        Assert.Equal("PLAINTEXT HTTP anybody on this machine -", shown.Texts("0.name", "1.name", "1.admits", "1.warning"));
    }

    [Fact]
    public async Task With_acls_log_each_operator_is_served_and_the_log_names_those_that_would_be_refused()
    {
        await using LoginHost broker = await LoginHost.StartAsync([.. Admin, (Acls, "log")]);
        await broker.AddUserAsync("prometheus", "reads");
        await AllowAsync(broker, "User:prometheus", AclOperation.Describe);
        using ApiClient nobody = new(broker.Host), guesser = new(broker.Host, "prometheus:guess");
        using ApiClient prometheus = new(broker.Host, "prometheus:reads");
        await prometheus.GetAsync("/cluster/status");
        Assert.DoesNotContain("would be refused", broker.Log, StringComparison.Ordinal);

        await nobody.GetAsync("/cluster/status");
        await LogsAsync(broker, "would be refused: User:ANONYMOUS from 127.0.0.1 may not DESCRIBE CLUSTER:kafka-cluster: on the HTTP port");
        await guesser.CallAsync("DELETE", Moves);
        await LogsAsync(broker, "would be refused: User:ANONYMOUS from 127.0.0.1 may not ALTER CLUSTER");
        await prometheus.CallAsync("DELETE", Moves);
        await LogsAsync(broker, "would be refused: User:prometheus from 127.0.0.1 may not ALTER CLUSTER");
    }

    [Fact]
    public async Task The_rules_of_a_listener_admit_and_name_a_certificate_on_the_HTTP_port_too()
    {
        using TestAuthority authority = new("company");
        using X509Certificate2 own = authority.Sign("CN=broker", ["127.0.0.1"]);
        using SecretFile keyStore = new(authority.Pem(own)), trustStore = new(authority.Root);
        await using LoginHost broker = await LoginHost.StartAsync(
            (Listeners, "OUTSIDE://127.0.0.1:0"), ("chronik.http", "https://127.0.0.1:0"), (Acls, "on"), AllowsEveryone,
            (SuperUsers, "User:root"), ("chronik.broker.listener.security.protocol.map", "OUTSIDE:SSL"),
            ("chronik.broker.ssl.keystore.location", keyStore.Name), ("chronik.broker.ssl.truststore.location", trustStore.Name),
            ("chronik.broker.ssl.client.auth", "required"),
            ("chronik.broker.listener.name.outside.ssl.principal.mapping.rules", "RULE:^CN=kafka-(.*)$/$1/"));
        using X509Certificate2 hers = authority.SignForClient("CN=kafka-erin"), its = authority.SignForClient("CN=printer");
        using HttpClient erin = ClientWith(hers), printer = ClientWith(its);
        Assert.Equal("User:erin", JsonElement.Parse(await erin.GetStringAsync("session")).Text("user"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(erin, "GET", "topics"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(erin, "DELETE", Moves));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(printer, "GET", "topics"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(printer, "DELETE", Moves));

        // A program that is no Kafka client, such as Prometheus, gets what a rule with its name allows.
        await AllowAsync(broker, "User:CN=printer", AclOperation.Describe);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(printer, "GET", "/cluster/status"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(printer, "GET", "topics"));
        await AllowAsync(broker, "User:*", AclOperation.Alter);
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(printer, "DELETE", Moves));
        await AllowAsync(broker, "User:CN=printer", AclOperation.Alter);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(printer, "DELETE", Moves));

        HttpClient ClientWith(X509Certificate2 certificate)
        {
            X509ChainPolicy trust = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            trust.CustomTrustStore.Add(authority.RootCertificate);
            SslClientAuthenticationOptions tls = new()
            {
                ClientCertificateContext = SslStreamCertificateContext.Create(certificate, authority.Chain, offline: true),
                CertificateChainPolicy = trust,
            };
            Uri api = new(broker.Host.HttpAddress, "/api/v1/");
            return new HttpClient(new SocketsHttpHandler { SslOptions = tls }) { BaseAddress = api };
        }
    }

    private static async Task<HttpStatusCode> StatusAsync(HttpClient http, string method, string path)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), path);
        using HttpResponseMessage response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private static Task LogsAsync(LoginHost broker, string text) =>
        Eventually.GetAsync(() => Task.FromResult(broker.Log), log => log.Contains(text, StringComparison.Ordinal), $"the log has {text}");

    private static Task AllowAsync(LoginHost broker, string user, AclOperation operation) => TestCluster.ApplyAsync(
        broker.Host.Node!,
        new CreateAcls([new AclRule(
            AclResourceType.Cluster, AclRule.ClusterName, AclPatternType.Literal, user, AclRule.AnyName, operation, AclPermission.Allow)]));
}
