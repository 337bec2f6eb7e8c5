using System.Net;
using System.Text;
using Chronik.Client;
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

    /// <summary>A step names who logs in and how, and the mechanism for which admin's password is set (+) or deleted (-).</summary>
    [Theory]
    [InlineData("admin 512 +512", "none second")]
    [InlineData("admin 256 +256", "second none")]
    [InlineData("admin 512 +256, admin 512 +512", "second second")]
    [InlineData("admin 256 +512, admin 256 +256", "second second")]
    [InlineData("admin PLAIN +256, admin PLAIN +512", "second second")]
    [InlineData("root 512 -512", "first none")]
    [InlineData("root 512 -512, root 512 +512", "none second")]
    [InlineData("root 512 +512, root 512 +256, root 512 +512", "second second")]
    [InlineData("root 512 +256", "second first", "SCRAM-SHA-512")]
    public async Task A_new_password_ends_the_first_one_unless_admin_needs_it_to_log_in(
        string steps, string passwords, string enabled = "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN")
    {
        using SecretFile password = new("first");
        await using LoginHost broker =
            await LoginHost.StartAsync((File, password.Name), ("chronik.broker.sasl.enabled.mechanisms", enabled));
        await broker.AddUserAsync("root", "first");
        foreach (string[] step in steps.Split(", ").Select(one => one.Split(' ')))
        {
            using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
            await LogInAsync(client, step[0], step[1]);
            sbyte mechanism = (sbyte)Scram.Find($"SCRAM-SHA-{step[2][1..]}");
            AlterUserScramCredentialsRequest request = step[2][0] == '-'
                ? new() { Deletions = [new() { Name = "admin", Mechanism = mechanism }] }
                : new() { Upsertions = [Second(mechanism)] };
            Assert.Equal(KafkaError.None, (KafkaError)(await client.CallAsync(request, 0)).Results[0].ErrorCode);
        }

        Assert.Equal(passwords, $"{PasswordOf(ScramMechanism.Sha256)} {PasswordOf(ScramMechanism.Sha512)}");
        if (passwords.Contains("none", StringComparison.Ordinal))
        {
            string other = passwords.StartsWith("none", StringComparison.Ordinal) ? "256" : "512";
            await Eventually.TrueAsync(() => broker.Log.Contains($"deleted the SCRAM-SHA-{other} password", StringComparison.Ordinal));
        }

        string PasswordOf(ScramMechanism mechanism) =>
            broker.Host.Node!.Metadata.Security.Credentials.GetValueOrDefault(new ScramUser("admin", mechanism)) is not { } stored ? "none"
            : Scram.IsPassword(mechanism, stored, "first") ? "first"
            : "second";

        static async Task LogInAsync(KafkaClient client, string user, string how)
        {
            if (Scram.Find($"SCRAM-SHA-{how}") is not ScramMechanism.Unknown and var scram)
            {
                Assert.Null(await client.LogInAsync(new ScramClient(scram, user, "first"), Scram.NameOf(scram)));
                return;
            }

            await client.CallAsync(new SaslHandshakeRequest { Mechanism = how }, 1);
            SaslAuthenticateRequest plain = new() { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0first") };
            Assert.Equal(KafkaError.None, (KafkaError)(await client.CallAsync(plain, 2)).ErrorCode);
        }

        static AlterUserScramCredentialsRequest.ScramCredentialUpsertion Second(sbyte mechanism) => new()
        {
            Name = "admin",
            Mechanism = mechanism,
            Iterations = ScramCredential.MinIterations,
            Salt = new byte[16],
            SaltedPassword = new byte[mechanism == (sbyte)ScramMechanism.Sha256 ? 32 : 64],
        };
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
                    return broker.Host.ServeAsync(connection, new Security.Client(Principal.Anonymous, from));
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

    [Theory]
    [InlineData("")]
    [InlineData("User:admin")]
    public async Task A_first_start_without_a_way_to_log_in_creates_no_cluster(string superUsers)
    {
        string data = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        await using TestCluster rig = new();
        Exception refused = await Assert.ThrowsAsync<ChronikStartException>(() => rig.BeginAloneAsync(
            [("chronik.data", data), ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), Checks, (SuperUsers, superUsers)]));
        Assert.Contains(File, refused.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(data));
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
