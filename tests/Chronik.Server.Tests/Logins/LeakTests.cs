using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Broker.Partitions;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Metrics;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests.Logins;

/// <summary>Walks all routes of a broker with logins and ACLs. No answer has a secret, or a name that its caller may not see.</summary>
public sealed class LeakTests : IDisposable
{
    private const string Secret = "zq7secret";
    private const string Hidden = "zq7merger"; // A part of the name of each topic, group and subject.
    private const string Guess = "zq7absent";
    private const string Orders = $"{Hidden}-orders";
    private const string Broker = "chronik.broker.";

    /// <summary>A super user finds names here, so the walk would find them, too.</summary>
    private static readonly string[] Naming =
    [
        "/metrics", "/cluster/status", "/cluster/backup/topics", "cluster", "failures", "partitions", "topics", "groups", "subjects",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-leaks-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("Tier", "2")]
    public async Task No_route_metric_or_log_line_shows_a_secret_or_a_hidden_name()
    {
        await using LoginHost broker = await LoginHost.StartAsync(SettingsWithSecrets());
        ChronikHost host = broker.Host;
        using ApiClient admin = new(host, $"admin:{Secret}"), nobody = new(host);
        using ApiClient watcher = new(host, $"watcher:{Secret}"), auditor = new(host, $"auditor:{Secret}");
        await AddUserAsync("watcher", AclOperation.Describe);
        await AddUserAsync("auditor", AclOperation.Describe, AclOperation.DescribeConfigs);
        await FillAsync(host, admin);
        foreach (string path in Naming) await UntilShownAsync(admin, path, Hidden);
        await UntilShownAsync(admin, "/metrics", $"group=\"{Hidden}-readers\"");
        await UntilShownAsync(admin, "/metrics", $"partition=\"{Orders}-0\"");
        await UntilShownAsync(admin, "failures", $"{Hidden}-later");
        await UntilShownAsync(admin, "failures", $"{Hidden}-workers");
        await UntilShownAsync(admin, new Uri(host.RegistryAddress!, "/subjects").AbsoluteUri, Hidden);

        // These users are admitted, and the secret addresses are in use.
        await UntilShownAsync(watcher, "/metrics", "chronik_partitions");
        await UntilShownAsync(watcher, "/cluster/status", "(hidden)");
        await UntilShownAsync(auditor, "settings?node=1", "/health/keys");
        await Eventually.TrueAsync(() => broker.Log.Contains("/health/keys", StringComparison.Ordinal));

        foreach ((string method, string address) in Requests(host))
        {
            if (method == "GET") await AskAsync(admin, method, address);
            foreach (ApiClient caller in (ApiClient[])[watcher, auditor, nobody])
            {
                (HttpStatusCode status, string text) = await AskAsync(caller, method, address);
                bool isAskedByName = address.Contains(Hidden, StringComparison.Ordinal);
                bool mayRepeatName = isAskedByName && status != HttpStatusCode.OK;
                Assert.True(mayRepeatName || !text.Contains(Hidden, StringComparison.Ordinal), $"{method} {address}: {text}");
                if (!isAskedByName) continue;

                // The answer does not tell whether the name exists.
                (HttpStatusCode ofGuess, string guessed) = await AskAsync(caller, method, AsGuess(address));
                Assert.Equal((address, status), (address, ofGuess));
                if (mayRepeatName) Assert.Equal(AsGuess(text), guessed);
            }
        }

        Assert.DoesNotContain(Secret, broker.Log, StringComparison.Ordinal);

        async Task AddUserAsync(string user, params AclOperation[] operations)
        {
            await broker.AddUserAsync(user, Secret);
            foreach (AclOperation operation in operations)
            {
                AclRule rule = new(
                    AclResourceType.Cluster, AclRule.ClusterName, AclPatternType.Literal, $"User:{user}", AclRule.AnyName, operation,
                    AclPermission.Allow);
                await TestCluster.ApplyAsync(host.Node!, new CreateAcls([rule]));
            }
        }
    }

    private static string AsGuess(string text) => text.Replace(Hidden, Guess, StringComparison.Ordinal);

    /// <summary>Each route, and the same again with each parameter that takes a name or a node.</summary>
    private static IEnumerable<(string Method, string Address)> Requests(ChronikHost host)
    {
        Dictionary<string, string> values = new()
        {
            ["topic"] = Orders,
            ["group"] = $"{Hidden}-readers",
            ["subject"] = $"{Orders}-value",
            ["node"] = "1",
            ["partition"] = "0",
            ["**file"] = "api.js",
        };
        IEnumerable<(Uri Port, HttpRoute Route)> all = AllRoutes.OfHttpPort.Select(route => (host.HttpAddress, route))
            .Concat(AllRoutes.OfRegistry.Select(route => (host.RegistryAddress!, route)));
        foreach ((Uri port, HttpRoute route) in all)
        {
            string method = route.Method == HttpRoute.AnyMethod ? "GET" : route.Method;
            IEnumerable<string> parts =
                route.Pattern.Split('/').Select(part => part.StartsWith('{') ? values.GetValueOrDefault(part[1..^1], "1") : part);
            string address = $"{port.GetLeftPart(UriPartial.Authority)}/{string.Join('/', parts).TrimStart('/')}";
            yield return (method, address);
            foreach (string name in route.Input.Parameters.Where(values.ContainsKey))
                yield return (method, $"{address}?{name}={values[name]}");
        }
    }

    /// <summary>Fails if the answer has a secret, whoever asks.</summary>
    private static async Task<(HttpStatusCode Status, string Text)> AskAsync(ApiClient caller, string method, string address)
    {
        using HttpResponseMessage answer = await caller.SendAsync(method, address, body: null);
        string text = Encoding.UTF8.GetString(await answer.Content.ReadAsByteArrayAsync());
        Assert.False($"{answer.Headers}{text}".Contains(Secret, StringComparison.Ordinal), $"{method} {address}: {text}");
        return (answer.StatusCode, text);
    }

    private static Task UntilShownAsync(ApiClient caller, string path, string text) => Eventually.TrueAsync(
        async () => (await AskAsync(caller, "GET", path)).Text.Contains(text, StringComparison.Ordinal), $"{path} shows {text}");

    /// <summary>Makes a schema, a group, a topic without a backup, a blocked schedule, and a queue with a dead letter.</summary>
    private static async Task FillAsync(ChronikHost host, ApiClient admin)
    {
        const string Letters = $"dlq.{Hidden}";
        await admin.CallAsync("POST", "topics", new { name = Orders });
        await admin.CallAsync("POST", $"topics/{Orders}/records", new { value = "v" });
        (await admin.SendAsync("POST", "/cluster/backup", body: null)).Dispose();
        await admin.CallAsync("POST", "subjects", new { subject = $"{Orders}-value", type = "AVRO", schema = "\"string\"" });
        await ConsoleBroker.CommitAsync(host, $"{Hidden}-readers", Orders, 0, "admin");
        await CreateAsync($"{Hidden}-notes", "remote.storage.enable", "false");
        await CreateAsync($"{Hidden}-later", "schedule.target", $"{Hidden}-missing");
        await admin.CallAsync("POST", $"topics/{Hidden}-later/records", new { value = "v" });
        await CreateAsync(Letters, "errors.deadletterqueue.group.enable", "true");
        Dictionary<string, string> queue = new() { ["errors.deadletterqueue.topic.name"] = Letters };
        await admin.CallAsync("PATCH", $"groups/{Hidden}-workers/settings", queue);
        Partition orders = host.Node!.Find(new TopicPartition(Orders, 0))!;
        MovedRecords.RejectFirst(orders, $"{Hidden}-workers");

        Task CreateAsync(string name, string key, string value) =>
            admin.CallAsync("POST", "topics", new { name, settings = new Dictionary<string, string> { [key] = value } });
    }

    private (string Key, string Value)[] SettingsWithSecrets()
    {
        string keyStore = Path.Combine(_folder, "keys.p12");
        string password = Path.Combine(_folder, "password");
        using TestAuthority authority = new("leaks");
        using X509Certificate2 certificate = authority.Sign("CN=localhost", ["localhost", "127.0.0.1"]);
        File.WriteAllBytes(keyStore, authority.Pkcs12(certificate, Secret));
        File.WriteAllText(password, Secret);

        // The broker's own port stands in for the other servers, and answers 404.
        string http = $"127.0.0.1:{FreePort.Next()}";
        IEnumerable<string> secrets = BrokerConfigs.Keys.Where(key => key.Type == ConfigType.Password).Select(key => key.Name);
        return
        [
            .. secrets.Select(name =>
                (Broker + name, name == "sasl.jaas.config" ? $"A required username=\"admin\" password=\"{Secret}\";" : Secret)),
            ("chronik.kafka.listeners", "SASL_SSL://127.0.0.1:0"), ("chronik.http", http), ("chronik.registry", "127.0.0.1:0"),
            ("chronik.kafka.acls", "on"), ("chronik.admin-password-file", password), (Broker + "super.users", "User:admin"),
            ("chronik.remote.store", Directory.CreateDirectory(Path.Combine(_folder, "store")).FullName),
            ("chronik.client-metrics", $"http://{http}/health/metrics?key={Secret}"),
            (Broker + "ssl.keystore.location", keyStore), (Broker + "offsets.topic.num.partitions", "1"),
            (Broker + "sasl.enabled.mechanisms", "SCRAM-SHA-512,OAUTHBEARER"),
            (Broker + "sasl.oauthbearer.jwks.endpoint.url", $"http://{http}/health/keys?key={Secret}"),
            (Broker + "sasl.oauthbearer.expected.issuer", "issuer"), (Broker + "sasl.oauthbearer.expected.audience", "chronik"),
        ];
    }
}
