using Chronik.Server.Configuration;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.Testing.Tests;

/// <summary>Brokers of tests check passwords, certificates and ACLs.</summary>
public sealed class SecurityTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(SaslMechanism.ScramSha512, false)]
    [InlineData(SaslMechanism.ScramSha256, true)]
    [InlineData(SaslMechanism.Plain, true)]
    public async Task Only_the_right_password_connects(SaslMechanism mechanism, bool tls)
    {
        await using ChronikBroker broker = await StartAsync(o =>
        {
            o.Users["alice"] = "secret";
            o.Tls = tls;
        });
        ClientConfig config = new()
        {
            BootstrapServers = broker.BootstrapServers,
            SecurityProtocol = tls ? SecurityProtocol.SaslSsl : SecurityProtocol.SaslPlaintext,
            SslCaPem = tls ? broker.CaPem : null,
            SaslMechanism = mechanism,
            SaslUsername = "alice",
            SaslPassword = "secret",
        };
        Assert.Null(await RefusalAsync(config));
        config.SaslPassword = "guess";
        Assert.Equal(ErrorCode.Local_Authentication, (await RefusalAsync(config))?.Code);

        // The test itself needs no login.
        await broker.CreateTopicAsync("orders");
        Assert.Equal(0, await broker.ProduceAsync("orders", "anna", "tea"));
    }

    [Fact]
    public async Task Clients_must_trust_the_authority_and_may_need_a_certificate()
    {
        await using ChronikBroker broker = await StartAsync(o =>
        {
            o.Tls = true;
            o.SuperUsers.Add("CN=erin");
            o.Settings["chronik.broker.ssl.client.auth"] = "required";
        });
        ClientCertificate erin = broker.CreateClientCertificate("erin");
        ClientConfig config = new()
        {
            BootstrapServers = broker.BootstrapServers,
            SecurityProtocol = SecurityProtocol.Ssl,
            SslCaPem = broker.CaPem,
            SslCertificatePem = erin.CertificatePem,
            SslKeyPem = erin.KeyPem,
        };
        Assert.Null(await RefusalAsync(config));
        await broker.CreateTopicAsync("orders");
        using (IProducer<string, string> producer = new ProducerBuilder<string, string>(config).Build())
            await producer.ProduceAsync("orders", new Message<string, string> { Key = "anna", Value = "tea" });
        Assert.NotNull(await RefusalAsync(new ClientConfig
        {
            BootstrapServers = broker.BootstrapServers,
            SecurityProtocol = SecurityProtocol.Ssl,
            SslCaPem = broker.CaPem,
        }));

        await using ChronikBroker other = await StartAsync(o => o.Tls = true);
        config.SslCaPem = other.CaPem;
        // librdkafka gives this failure one of two codes, depending on how soon the broker answers.
        Assert.Contains("certificate verify failed", (await RefusalAsync(config))?.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Users_may_do_only_what_a_super_user_has_allowed()
    {
        await using ChronikBroker broker = await StartAsync(o =>
        {
            o.Users["admin"] = "first";
            o.Users["alice"] = "secret";
            o.SuperUsers.Add("admin");
        });
        await broker.CreateTopicAsync("orders");
        ClientConfig login = LoginOf(broker.BootstrapServers, "alice", "secret");
        using IProducer<string, string> alice = new ProducerBuilder<string, string>(login).Build();
        Message<string, string> order = new() { Key = "anna", Value = "tea" };
        ProduceException<string, string> refused =
            await Assert.ThrowsAsync<ProduceException<string, string>>(() => alice.ProduceAsync("orders", order));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);

        using IAdminClient admin = new AdminClientBuilder(LoginOf(broker.BootstrapServers, "admin", "first")).Build();
        await admin.CreateAclsAsync(
        [
            new AclBinding
            {
                Pattern = new ResourcePattern
                {
                    Type = ResourceType.Topic,
                    Name = "orders",
                    ResourcePatternType = ResourcePatternType.Literal,
                },
                Entry = new AccessControlEntry
                {
                    Principal = "User:alice",
                    Host = "*",
                    Operation = AclOperation.Write,
                    PermissionType = AclPermissionType.Allow,
                },
            },
        ]);
        using IProducer<string, string> allowed = new ProducerBuilder<string, string>(login).Build();
        Assert.Equal(0, (await allowed.ProduceAsync("orders", order)).Offset.Value);
    }

    [Fact]
    public async Task All_nodes_of_a_cluster_know_the_users_and_have_certificates_of_one_authority()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, o =>
        {
            o.Users["alice"] = "secret";
            o.Tls = true;
        });
        await cluster.CreateTopicAsync("orders");
        Assert.Equal(0, await cluster.ProduceAsync("orders", "anna", "tea"));
        foreach (string node in cluster.BootstrapServers.Split(','))
        {
            ClientConfig config = LoginOf(node, "alice", "secret");
            config.SecurityProtocol = SecurityProtocol.SaslSsl;
            config.SslCaPem = cluster.CaPem;
            Assert.Null(await RefusalAsync(config));
        }
    }

    [Fact]
    public async Task Incomplete_options_say_what_to_do()
    {
        Assert.Contains("empty name or password", (await RefusedAsync(o => o.Users["alice"] = "")).Message, StringComparison.Ordinal);
        Assert.Contains("add one to Users", (await RefusedAsync(o => o.SuperUsers.Add("admin"))).Message, StringComparison.Ordinal);
        await using ChronikBroker plain = await StartAsync(_ => { });
        Assert.Contains("Tls = true", Assert.Throws<InvalidOperationException>(() => plain.CaPem).Message, StringComparison.Ordinal);

        static Task<ChronikStartException> RefusedAsync(Action<ChronikBrokerOptions> configure) =>
            Assert.ThrowsAsync<ChronikStartException>(() => ChronikBroker.StartAsync(configure));
    }

    private static ClientConfig LoginOf(string servers, string user, string password) => new()
    {
        BootstrapServers = servers,
        SecurityProtocol = SecurityProtocol.SaslPlaintext,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = user,
        SaslPassword = password,
    };

    /// <summary>Why a client cannot connect; null when it can.</summary>
    private static async Task<Error?> RefusalAsync(ClientConfig config)
    {
        TaskCompletionSource<Error?> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IAdminClient client = new AdminClientBuilder(config).SetErrorHandler((_, error) => result.TrySetResult(error)).Build();
        Task asked = Task.Run(async () =>
        {
            DescribeClusterOptions options = new() { RequestTimeout = Eventually.Timeout };
            DescribeClusterResult cluster = await client.DescribeClusterAsync(options);
            if (cluster.Nodes.Count > 0) result.TrySetResult(null);
        });
        _ = asked.ContinueWith(failed => result.TrySetException(failed.Exception!), TaskContinuationOptions.OnlyOnFaulted);
        return await result.Task.WaitAsync(Eventually.Timeout);
    }

    private Task<ChronikBroker> StartAsync(Action<ChronikBrokerOptions> configure) => ChronikBroker.StartAsync(o =>
    {
        o.Log = output.WriteLine;
        configure(o);
    });
}
