using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Chronik.Metadata;

namespace Chronik.Server.Tests.Logins;

/// <summary>Logins on the HTTP port, where ACLs are checked.</summary>
public sealed class HttpLoginTests
{
    [Fact]
    public async Task Who_may_describe_the_cluster_reads_and_who_may_alter_it_sends_commands()
    {
        using SecretFile password = new("first");
        await using LoginHost broker = await LoginHost.StartAsync(
            ("chronik.admin-password-file", password.Name), ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"));
        await broker.AddUserAsync("prometheus", "reads");
        await broker.AddUserAsync("stranger", "nothing");
        await broker.Host.Node!.SubmitAsync(
            new CreateAcls([new AclRule(
                AclResourceType.Cluster, AclRule.ClusterName, AclPatternType.Literal, "User:prometheus", AclRule.AnyName,
                AclOperation.Describe, AclPermission.Allow)]),
            Eventually.Timeout);
        Assert.Equal(HttpStatusCode.OK, await AskAsync(HttpMethod.Get, "/health/ready", null));
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(HttpMethod.Get, "/cluster/status", null));
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(HttpMethod.Get, "/", "admin:wrong"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(HttpMethod.Get, "/metrics", "stranger:nothing"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(HttpMethod.Get, "/cluster/status", "prometheus:reads"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(HttpMethod.Post, "/cluster/balance", "prometheus:reads"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(HttpMethod.Post, "/cluster/balance", "admin:first"));

        // A login is remembered, but not longer than its password holds.
        Assert.Equal(HttpStatusCode.OK, await AskAsync(HttpMethod.Get, "/", "admin:first"));
        await broker.AddUserAsync("admin", "second");
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(HttpMethod.Get, "/", "admin:first"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(HttpMethod.Get, "/", "admin:second"));

        using SecretFile config = new("""
            # For chronik cluster.
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
              username="admin" password="second";
            """);
        Assert.Equal((0, ""), await RunAsync("status", "--command-config", config.Name));
        const string Cure = "`chronik profile create` stores them. Beside --http, name that profile with --profile";
        Assert.Equal((1, $"chronik: log in with a user and a password: {Cure}\n"), await RunAsync("status"));

        async Task<HttpStatusCode> AskAsync(HttpMethod method, string path, string? login)
        {
            using HttpClient http = new();
            using HttpRequestMessage request = new(method, new Uri(broker.Host.HttpAddress, path));
            string token = Convert.ToBase64String(Encoding.UTF8.GetBytes(login ?? ""));
            if (login is not null) request.Headers.Authorization = new AuthenticationHeaderValue("Basic", token);
            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }

        async Task<(int Code, string Errors)> RunAsync(params string[] args)
        {
            (int code, _, string errors) = await ClusterShell.RunAsync([.. args, "--http", broker.Host.HttpAddress.Authority]);
            return (code, errors);
        }
    }
}
