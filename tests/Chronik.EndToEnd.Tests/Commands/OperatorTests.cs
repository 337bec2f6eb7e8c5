using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Commands;

/// <summary>What <c>chronik</c> sets, Kafka's tools read, and the other way round: on three nodes of Chronik, and on Kafka.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class OperatorTests : IDisposable
{
    private const string Configs = "kafka.admin.ConfigCommand";
    private const string Tools = "org.apache.kafka.tools";

    private readonly Operator _person = new();

    public void Dispose() => _person.Dispose();

    [ClientFact(Client.Java)]
    public async Task An_upgraded_cluster_is_secured_and_managed_with_chronik_alone()
    {
        string settings = _person.Write("node.conf", "chronik.balancer.enabled = false\n");
        await using TestCluster cluster = new(3, null, "--config", settings);
        foreach (NodeProcess node in cluster.Nodes) node.IsOld = true;
        await cluster.StartAllAsync();
        await RestartAsync(cluster);
        string broker = $"127.0.0.1:{cluster.Nodes[0].Kafka.Port}";
        await _person.ShowsAsync($"cluster level {FeatureLevel.Newest} -b {broker}");
        await _person.ShowsAsync($"cluster level -b {broker}", $"{FeatureLevel.Newest}");
        await _person.RunAsync($"user create admin --password-file - -b {broker}", Operator.Password);

        await File.AppendAllTextAsync(settings, """
            chronik.kafka.acls = on
            chronik.broker {
              listener.security.protocol.map = "PLAINTEXT:SASL_PLAINTEXT"
              super.users = "User:admin"
              delegation.token.secret.key = the-same-on-all-nodes
            }
            """);
        await RestartAsync(cluster);
        await _person.LogInAsync(broker);
        await _person.ShowsAsync("cluster status", broker);
        Assert.Contains($"FinalizedVersionLevel: {FeatureLevel.Newest}", await _person.KafkaAsync($"{Tools}.FeatureCommand", "describe"));
        await ManageAsync(replicas: "3,1");
    }

    [ClientFact(Client.Java)]
    public async Task The_commands_work_against_Kafka()
    {
        (int port, int controller) = (FreePort.Next(), FreePort.Next());
        string settings = _person.Write("server.properties", $"""
            process.roles=broker,controller
            node.id=1
            log.dirs={Path.Combine(_person.Folder, "data")}
            controller.quorum.voters=1@127.0.0.1:{controller}
            controller.listener.names=CONTROLLER
            listeners=SASL_PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
            listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
            inter.broker.listener.name=SASL_PLAINTEXT
            sasl.enabled.mechanisms=SCRAM-SHA-512
            sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
            listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
              required username="admin" password="{Operator.Password}";
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin;User:ANONYMOUS
            delegation.token.secret.key=the-same-on-all-nodes
            offsets.topic.replication.factor=1
            offsets.topic.num.partitions=1
            group.initial.rebalance.delay.ms=0
            """);
        await Shell.RunAsync("java",
        [
            .. Installed.JavaOptions, "kafka.tools.StorageTool", "format", "-t", "chronik-commands-testA", "-c", settings,
            "--add-scram", $"SCRAM-SHA-512=[name=admin,password={Operator.Password}]",
        ]);
        ProcessStartInfo start = new("java", [.. Installed.JavaOptions, "-Xmx512m", "kafka.Kafka", settings]);
        start.WorkingDirectory = _person.Folder;
        using Process kafka = Process.Start(start)!;
        try
        {
            await _person.LogInAsync($"127.0.0.1:{port}");
            await _person.ShowsAsync("user list", "admin");
            await ManageAsync(replicas: "1");
        }
        finally
        {
            kafka.Kill();
            await kafka.WaitForExitAsync();
        }
    }

    private static async Task RestartAsync(TestCluster cluster)
    {
        foreach (NodeProcess node in cluster.Nodes)
        {
            await node.StopAsync();
            node.IsOld = false;
            node.Start();
            await node.ReadyAsync();
        }
    }

    /// <param name="replicas">Where a partition is moved.</param>
    private async Task ManageAsync(string replicas)
    {
        await _person.RunAsync("topic create orders -p 1 -r 1 -c retention.ms=7d");
        await GiveAccessAsync();
        await _person.RunAsync("quota set --user shop producer_byte_rate=1MB");
        await _person.RunAsync("cluster config log.retention.bytes=1GB");
        await _person.RunAsync("group config billing consumer.session.timeout.ms=50s");
        await _person.RunAsync("token create");
        await _person.RunAsync($"partition move orders 0 {replicas}");
        await _person.RunAsync("partition elect orders");
        await _person.ShowsAsync("cluster quorum", "1");
        Assert.Empty(await _person.RunAsync("transaction list"));

        await KafkaShowsAsync(Configs, "--describe --entity-type users --entity-name shop", "SCRAM-SHA-512", "producer_byte_rate=1000000");
        await KafkaShowsAsync($"{Tools}.AclCommand", "--list --topic orders", "principal=User:shop, host=*, operation=WRITE");
        await KafkaShowsAsync(Configs, "--describe --entity-type brokers --entity-default", "log.retention.bytes=1000000000");
        await KafkaShowsAsync(Configs, "--describe --entity-type groups --entity-name billing", "consumer.session.timeout.ms=50000");
        await KafkaShowsAsync($"{Tools}.TopicCommand", "--describe --topic orders", "retention.ms=604800000", $"Replicas: {replicas}\t");
        await KafkaShowsAsync($"{Tools}.DelegationTokenCommand", "--describe --owner-principal User:admin", "User:admin");
        await ReadWhatKafkasToolsSetAsync();
    }

    private async Task GiveAccessAsync()
    {
        await _person.RunAsync("user create shop --password-file -", "shops-password");
        await _person.RunAsync("acl allow shop --producer --topic orders");
        await _person.RunAsync($"profile create shop -b {_person.Broker} --user shop --password-file -", "shops-password");
        await _person.RunAsync("profile use admin");
        await _person.ShowsAsync("topic list --profile shop", "orders");
        await _person.RunAsync("produce orders --profile shop", "tea");
        await _person.ShowsAsync("acl check shop --producer --topic orders");
        Assert.Contains("exit code 1", await _person.RefusalAsync("consume orders --profile shop"));
        Assert.Contains("exit code 1", await _person.RefusalAsync("acl check shop --operation read --topic orders"));
    }

    private async Task ReadWhatKafkasToolsSetAsync()
    {
        await _person.KafkaAsync(Configs, "--alter --entity-type users --entity-name billing --add-config SCRAM-SHA-512=[password=other]");
        await _person.KafkaAsync(Configs, "--alter --entity-type users --entity-name billing --add-config consumer_byte_rate=4711");
        await _person.KafkaAsync(Configs, "--alter --entity-type brokers --entity-default --add-config log.retention.ms=86400001");
        await _person.KafkaAsync($"{Tools}.AclCommand", "--add --allow-principal User:billing --consumer --topic orders --group billing");
        await _person.ShowsAsync("user list", "billing");
        await _person.ShowsAsync("quota list", "billing", "4711");
        await _person.ShowsAsync("cluster config", "86400001");
        await _person.ShowsAsync("acl check billing --consumer --topic orders --group billing");
        await _person.RunAsync($"profile create billing -b {_person.Broker} --user billing --password-file -", "other");
        await _person.ShowsAsync("consume orders -g billing -o start", "tea");
    }

    private Task KafkaShowsAsync(string tool, string arguments, params string[] texts) => Eventually.GetAsync(
        () => _person.KafkaAsync(tool, arguments), output => texts.All(output.Contains), $"{arguments} shows {string.Join(" | ", texts)}");
}
