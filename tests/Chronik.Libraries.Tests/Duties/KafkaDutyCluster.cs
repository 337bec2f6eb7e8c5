using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using Chronik.Server.Tests.Tls;
using Confluent.Kafka;

namespace Chronik.Hosting.Tests;

/// <summary>Two brokers of Apache Kafka, from the jars in CHRONIK_KAFKA_HOME. The first is also the controller.</summary>
public sealed class KafkaDutyCluster : DutyCluster
{
    private readonly Dictionary<int, Process> _nodes = [];
    private readonly int _port = FreePort.Next(5);

    public override int[] Replicas => [2, 1];

    public override async Task InitializeAsync()
    {
        using TestAuthority authority = new("duties");
        using X509Certificate2 own = authority.Sign("CN=broker", ["127.0.0.1"]);
        await File.WriteAllTextAsync(Path.Combine(Folder.FullName, "broker.pem"), authority.Pem(own));
        (Servers, CaPem) = ($"127.0.0.1:{_port + 1},127.0.0.1:{_port + 2}", authority.Root);
        await Task.WhenAll(Replicas.Select(FormatAsync));
        foreach (int node in Replicas) Start(node);
        await AwaitBrokersAsync();
    }

    public override Task DisposeAsync()
    {
        foreach (int node in _nodes.Keys.ToList()) Kill(node);
        return base.DisposeAsync();
    }

    public override async Task LoseLeaderAsync(string topic, Func<Task> meanwhile)
    {
        Kill(2);
        await meanwhile();
        Start(2);
        await AwaitBrokersAsync();
    }

    private Task AwaitBrokersAsync() => Eventually.TrueAsync(() =>
    {
        try
        {
            return Admin.GetMetadata(TimeSpan.FromSeconds(2)).Brokers.Count == 2;
        }
        catch (KafkaException e)
        {
            throw new RetryException(e.Message);
        }
    });

    private async Task FormatAsync(int node)
    {
        string controller = node == 1 ? $",CONTROLLER://127.0.0.1:{_port}" : "";
        await File.WriteAllTextAsync(Path.Combine(Folder.FullName, $"{node}.properties"), $"""
            node.id={node}
            process.roles={(node == 1 ? "broker,controller" : "broker")}
            log.dirs=data-{node}
            controller.quorum.voters=1@127.0.0.1:{_port}
            controller.listener.names=CONTROLLER
            listeners=SASL_SSL://127.0.0.1:{_port + node},PLAINTEXT://127.0.0.1:{_port + 2 + node}{controller}
            listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
            sasl.enabled.mechanisms=SCRAM-SHA-512
            ssl.keystore.type=PEM
            ssl.keystore.location=broker.pem
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin;User:ANONYMOUS
            group.initial.rebalance.delay.ms=0
            log.cleaner.dedupe.buffer.size=2000000
            offsets.topic.num.partitions=2
            offsets.topic.replication.factor=2
            transaction.state.log.replication.factor=2
            transaction.state.log.min.isr=1
            share.coordinator.state.topic.num.partitions=2
            share.coordinator.state.topic.replication.factor=2
            share.coordinator.state.topic.min.isr=1
            {string.Join('\n', Settings.Select(one => $"{one.Key}={one.Value}"))}
            """);
        IEnumerable<string> users = Users.Select(user => $"--add-scram=SCRAM-SHA-512=[name={user},password={Password}]");
        using Process format =
            Java(["kafka.tools.StorageTool", "format", "-t", "ZHV0aWVzLW9mLWNsaWVudA", "-c", $"{node}.properties", .. users]);
        await format.WaitForExitAsync();
        Assert.Equal(0, format.ExitCode);
    }

    private void Start(int node) => _nodes[node] = Java(["kafka.Kafka", $"{node}.properties"]);

    private void Kill(int node)
    {
        using Process process = _nodes[node];
        _nodes.Remove(node);
        process.Kill();
        process.WaitForExit();
    }

    private Process Java(string[] arguments)
    {
        string home = Environment.GetEnvironmentVariable("CHRONIK_KAFKA_HOME")
            ?? throw new InvalidOperationException("Set CHRONIK_KAFKA_HOME to a folder that has Kafka's jars in libs/.");
        string[] options = ["-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", Path.Combine(home, "libs", "*")];
        return Process.Start(new ProcessStartInfo("java", [.. options, .. arguments]) { WorkingDirectory = Folder.FullName })!;
    }
}
