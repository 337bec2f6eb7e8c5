using Chronik.Server.Configuration;
using Confluent.Kafka;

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
