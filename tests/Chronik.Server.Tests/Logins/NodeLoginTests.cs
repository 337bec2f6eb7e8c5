using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Security.Tests;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Logins;

/// <summary>Brokers log in to each other before they forward requests.</summary>
public sealed class NodeLoginTests
{
    private const string Jaas = "chronik.broker.listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config";

    [Fact]
    public async Task A_broker_forwards_what_its_clients_may_do()
    {
        using SecretFile password = new("first");
        (string, string)[] settings =
        [
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), ("chronik.gateway.forward", "true"),
            ("chronik.broker.inter.broker.listener.name", "SASL_PLAINTEXT"),
            ("chronik.admin-password-file", password.Name), ("chronik.broker.connections.max.reauth.ms", "600000"),
            ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"),
            (Jaas, "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"first\";"),
        ];
        await using TestCluster cluster = await TestCluster.StartAsync(2, settings);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", partitions: 2, replicas: 1);
        await LoginHost.AddUserAsync(cluster[1], "writer", "w");
        await LoginHost.AddUserAsync(cluster[1], "reader", "r");
        await TestCluster.ApplyAsync(
            cluster[1].Node!, new CreateAcls([Rule("User:writer", AclOperation.Write), Rule("User:reader", AclOperation.Read)]));

        // One of the partitions is on the other node, where the forwarding node is a super user.
        foreach ((string user, string key, KafkaError expected) in ((string, string, KafkaError)[])
            [("admin", "first", KafkaError.None), ("writer", "w", KafkaError.None), ("reader", "r", KafkaError.TopicAuthorizationFailed)])
        {
            using KafkaClient client = await KafkaClient.ConnectAsync(cluster[1].KafkaEndpoints[0]);
            Assert.Null(await client.LogInAsync(new ScramClient(ScramMechanism.Sha512, user, key)));
            for (int partition = 0; partition < 2; partition++)
            {
                KafkaError error = KafkaError.None;
                await Eventually.TrueAsync(async () =>
                {
                    ProduceRequest produce = KafkaClient.Produce("t", KafkaClient.Batch("a"), partition: partition);
                    error = (KafkaError)(await client.CallAsync(produce, 9)).Responses[0].PartitionResponses[0].ErrorCode;
                    return error is KafkaError.None or KafkaError.TopicAuthorizationFailed;
                });
                Assert.Equal((user, partition, expected), (user, partition, error));
            }
        }

        static AclRule Rule(string user, AclOperation operation) =>
            new(AclResourceType.Topic, "t", AclPatternType.Literal, user, AclRule.AnyName, operation, AclPermission.Allow);
    }

    [Theory]
    [InlineData("needs a login of this broker", null, "User:admin")]
    [InlineData("needs username", "password=\"a\"", "User:admin")]
    [InlineData("add the user in", "username=\"bob\" password=\"a\"", "User:admin")]
    [InlineData("reauth.ms = 1999 leaves brokers no time", "username=\"admin\" password=\"a\"", "User:admin", 1999)]
    public void A_login_that_cannot_work_ends_the_start_and_is_not_shown(string refusal, string? jaas, string superUsers, int reauthMs = 0)
    {
        List<(string, string)> values =
        [
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), ("chronik.gateway.forward", "true"),
            ("chronik.broker.inter.broker.listener.name", "SASL_PLAINTEXT"), ("chronik.kafka.acls", "on"),
            ("chronik.broker.super.users", superUsers), ("chronik.broker.connections.max.reauth.ms", $"{reauthMs}"),
        ];
        if (jaas is not null) values.Add((Jaas, jaas));
        string message = Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;
        Assert.Contains(refusal, message, StringComparison.Ordinal);
        Assert.DoesNotContain("password=\"a\"", message, StringComparison.Ordinal);
    }
}
