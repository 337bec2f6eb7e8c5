using System.Net;
using Chronik.Clients;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Chronik.Security.Tests;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Confluent.Kafka;
using ScramMechanism = Chronik.Metadata.ScramMechanism;

namespace Chronik.Server.Tests.Logins;

/// <summary>A new cluster creates its first user, and does not start without a super user who can log in.</summary>
public sealed class FirstAdminTests
{
    private const string File = "chronik.admin-password-file";
    private const string SuperUsers = "chronik.broker.super.users";
    private static readonly (string, string) Checks = ("chronik.kafka.acls", "on");

    [Fact]
    public async Task A_new_cluster_has_the_admin_whose_password_is_in_a_file()
    {
        using SecretFile password = new("first p4ssword\n");
        string file = password.Name;
        await using LoginHost broker = await LoginHost.StartAsync((File, file), Checks, (SuperUsers, "User:admin"));
        Assert.NotEmpty(Brokers(broker));
        Assert.DoesNotContain("p4ssword", broker.Log, StringComparison.Ordinal);

        // The file is read only once.
        System.IO.File.Delete(file);
        await broker.RestartAsync((File, file), Checks, (SuperUsers, "User:admin"));
        Assert.NotEmpty(Brokers(broker));

        static List<BrokerMetadata> Brokers(LoginHost broker)
        {
            using IAdminClient admin = new AdminClientBuilder(new ClientConfig
            {
                BootstrapServers = broker.Address,
                SecurityProtocol = SecurityProtocol.SaslPlaintext,
                SaslMechanism = SaslMechanism.ScramSha256,
                SaslUsername = "admin",
                SaslPassword = "first p4ssword",
            }).Build();
            return admin.GetMetadata(Eventually.Timeout).Brokers;
        }
    }

    [Fact]
    public async Task The_first_password_ends_with_the_change_for_one_mechanism()
    {
        using SecretFile password = new("first");
        await using LoginHost broker = await LoginHost.StartAsync((File, password.Name), Checks, (SuperUsers, "User:admin"));
        await broker.AddUserAsync("admin", "second", ScramMechanism.Sha512);
        Assert.Equal((false, false), await LogsInAsync("admin", "first"));
        Assert.Equal((false, true), await LogsInAsync("admin", "second"));

        // With both again, it works the other way round, too. A script that sets one after the other keeps both.
        await broker.AddUserAsync("admin", "second", ScramMechanism.Sha256);
        Assert.Equal((true, true), await LogsInAsync("admin", "second"));
        await broker.AddUserAsync("admin", "third", ScramMechanism.Sha256);
        Assert.Equal((false, false), await LogsInAsync("admin", "second"));

        // Other users are as in Kafka.
        await broker.AddUserAsync("alice", "old", ScramMechanism.Sha256, ScramMechanism.Sha512);
        await broker.AddUserAsync("alice", "new", ScramMechanism.Sha512);
        Assert.Equal((true, false), await LogsInAsync("alice", "old"));

        async Task<(bool Sha256, bool Sha512)> LogsInAsync(string user, string text) =>
            (await WithAsync(ScramMechanism.Sha256, user, text), await WithAsync(ScramMechanism.Sha512, user, text));

        async Task<bool> WithAsync(ScramMechanism mechanism, string user, string text)
        {
            using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
            return await client.LogInAsync(new ScramClient(mechanism, user, text), Scram.NameOf(mechanism)) is null;
        }
    }

    [Fact]
    public async Task Without_TLS_a_password_is_taken_from_the_brokers_machine_at_any_of_its_addresses()
    {
        await using LoginHost broker = await LoginHost.StartAsync(("chronik.kafka.listeners", "127.0.0.1:0"));
        Assert.Equal(KafkaError.None, await SetAsync(from: "192.0.2.1"));
        Assert.Equal(KafkaError.PolicyViolation, await SetAsync(from: "192.0.2.2"));

        // The connection has no socket, so it can have any addresses.
        async Task<KafkaError> SetAsync(string from)
        {
            (Stream requests, Stream answers) = InProcessConnection.Open(
                connection =>
                {
                    connection.RemoteEndPoint = IPEndPoint.Parse($"{from}:50000");
                    connection.LocalEndPoint = IPEndPoint.Parse("192.0.2.1:9092");
                    return broker.Host.ServeAsync(connection, new Client(Principal.Anonymous, from));
                },
                broker.Host.Ended, "test");
            using ClientConnection client = new("test", "test", requests, answers, Eventually.Timeout, CancellationToken.None);
            AlterUserScramCredentialsRequest.ScramCredentialUpsertion admin = new()
            {
                Name = "admin",
                Mechanism = (sbyte)ScramMechanism.Sha512,
                Iterations = ScramCredential.MinIterations,
                Salt = new byte[16],
                SaltedPassword = new byte[64],
            };
            AlterUserScramCredentialsRequest request = new() { Upsertions = [admin] };
            return (KafkaError)(await client.AskAsync(request, 0)).Results[0].ErrorCode;
        }
    }

    [Fact]
    public async Task Without_a_super_user_who_can_log_in_the_start_is_refused()
    {
        await RefusedAsync("name one in chronik.broker.super.users, such as User:admin", Checks);
        await RefusedAsync("no-such-file", (File, "/tmp/no-such-file-of-a-test"));
        using SecretFile empty = new("\n");
        await RefusedAsync("the file is empty", (File, empty.Name));

        static async Task RefusedAsync(string reason, params (string, string)[] settings)
        {
            Exception refused = await Assert.ThrowsAnyAsync<Exception>(() => LoginHost.StartAsync(settings));
            Assert.IsType<ChronikStartException>(refused);
            Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        }
    }
}
