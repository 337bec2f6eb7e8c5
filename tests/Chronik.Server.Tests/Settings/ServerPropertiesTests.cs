using System.Text;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Settings;

/// <summary>The configuration of a Kafka broker can be used as it is.</summary>
public sealed class ServerPropertiesTests(SettingsFolder folder) : IClassFixture<SettingsFolder>
{
    private const string Combined = """
        # Größe
        process.roles=broker,controller
        node.id=4
        controller.quorum.bootstrap.servers=localhost:9093
        listeners=PLAINTEXT://:9092,\
            CONTROLLER://:9093
        advertised.listeners = PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
        inter.broker.listener.name=PLAINTEXT
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
        listener.name.controller.ssl.client.auth=required
        num.io.threads=8
        ! A comment, too
        log.dirs=/var/lib/events
        log.dir=/tmp/other
        broker.rack: Köln#1
        num.partitions 6
        log.retention.check.interval.ms=60000
        offsets.retention.minutes=120
        group.initial.rebalance.delay.ms=0
        chronik.http=127.0.0.1:9700
        """;

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r")]
    [InlineData("utf-16", " \r\n")]
    public void A_whole_file_is_used_and_what_is_ignored_is_named_once(string encoding, string lineEnd)
    {
        string file = folder.Save("server.properties", "");
        string text = Combined.ReplaceLineEndings(lineEnd).Replace("\\ ", "\\", StringComparison.Ordinal);
        File.WriteAllText(file, text, Encoding.GetEncoding(encoding));
        ChronikOptions options = CommandLine.Parse(["--config", file], out _)!;
        Assert.Equal((4, "/var/lib/events", "Köln#1"), (options.NodeId.Value, options.Data, options.Gateway.Rack));
        Assert.Equal(("0.0.0.0:9092", "localhost"), (Assert.Single(options.Kafka).Endpoint.ToString(), options.Gateway.AdvertisedHost));
        Assert.Equal((TimeSpan.FromMinutes(1), 7_200_000), (options.Partitions.RetentionCheckInterval, options.Groups.OffsetsRetentionMs));
        Assert.Equal(("6", "120"), (options.Broker.Find("num.partitions"), options.Broker.Find("offsets.retention.minutes")));
        Assert.Equal(9700, options.Http.Endpoint.Port);
        Assert.Equal(
            [
                "these settings of Kafka mean nothing here, and are ignored: process.roles, controller.quorum.bootstrap.servers, "
                    + "controller.listener.names, listener.name.controller.ssl.client.auth, num.io.threads",
                "the listener CONTROLLER is for Kafka's controllers, and is not opened; nodes meet at --akka HOST:PORT",
            ],
            options.Warnings);
        Assert.Equal(9, CommandLine.Parse(["--node-id", "9", "--config", file], out _)!.NodeId.Value);
    }

    [Fact]
    public void A_secured_file_from_the_time_of_ZooKeeper_is_used()
    {
        ChronikOptions options = Parse($"""
            broker.id=-1
            zookeeper.connect=zk1:2181/kafka
            listeners=SASL_SSL://:9094
            advertised.listeners=SASL_SSL://:9094
            log.dirs=/disk1/events,/disk2/events
            security.inter.broker.protocol=SASL_SSL
            sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
            listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
              username="node" password="secret";
            ssl.keystore.location={folder.KeyStore}
            ssl.keystore.type=JKS
            ssl.endpoint.identification.algorithm=
            ssl.cipher.suites=
            principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
            authorizer.class.name=kafka.security.authorizer.AclAuthorizer
            super.users=User:node;User:admin
            delegation.token.master.key=secret
            """);
        Assert.Equal((1, "/disk1/events", AccessMode.On), (options.NodeId.Value, options.Data, options.Gateway.Access.Mode));
        Assert.Equal(("SASL_SSL", "node"), (options.Gateway.InterBrokerListener, options.Gateway.InterBrokerLogin?.User));
        Assert.NotNull(options.Gateway.Tokens);
        Assert.Equal(2, options.Warnings.Count);
    }

    [Theory]
    [InlineData("did you mean chronik.broker.num.io.threads?", "num.io.thread=8")]
    [InlineData("did you mean chronik.broker.log.dirs?", "logs.dirs=/data")]
    [InlineData("did you mean chronik.broker.ssl.cipher.suites?", "ssl.ciper.suites=A")]
    [InlineData("chronik.broker.node.id: chronik.node-id = one: must be a whole number", "node.id=one")]
    [InlineData("must be one of", "authorizer.class.name=com.example.Mine")]
    [InlineData("config.providers are not supported", "config.providers=file\ndelegation.token.secret.key=${file:/run/secret:key}")]
    [InlineData("does not replace", "chronik.broker.delegation.token.secret.key = ${CHRONIK_TEST_UNSET}")]
    [InlineData("does not replace", "num.partitions=2\nakka.loglevel=${CHRONIK_TEST_UNSET}")]
    [InlineData("cannot be followed", "listener.name.plaintext.plain.sasl.server.callback.handler.class=com.example.Ldap")]
    public void What_cannot_be_followed_ends_the_start(string refusal, string text) =>
        Assert.Contains(refusal, Refusal(text), StringComparison.Ordinal);

    [Fact]
    public void No_protection_is_dropped_and_no_private_key_is_shown()
    {
        Assert.All(MissingProtections.Names, name => Assert.Matches($"{name} = .*: cannot be followed", Refusal($"{name}=Mine")));
        Assert.DoesNotContain("PRIVATE", Refusal("ssl.keystore.key=PRIVATE"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_is_either_served_or_ignored()
    {
        Assert.DoesNotContain(BrokerConfigs.Keys, key => UnusedKafkaKeys.Has(key.Name) || MissingProtections.Names.Contains(key.Name));
        ChronikOptions options = ChronikOptions.Load(UnusedKafkaKeys.Names.Select(name => ($"chronik.broker.{name}", "1")));
        Assert.Equal(UnusedKafkaKeys.Names.Count, Assert.Single(options.Warnings).Split(": ")[1].Split(", ").Length);
    }

    [Fact]
    public void Kafkas_own_folder_is_not_written_to()
    {
        folder.Save("meta.properties", "version=1");
        Assert.Contains("is the folder of a Kafka broker", Refusal($"log.dirs={folder.Name.WithSlashes()}"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_HOCON_file_may_have_any_name() => Assert.Equal("a:b", Parse("chronik {\n  rack = \"a:b\"\n}").Gateway.Rack);

    [Fact]
    public void An_include_of_Kafkas_file_is_told_the_way()
    {
        folder.Save("server.properties", Combined);
        string[] args = ["--config", folder.Save("broker.conf", "chronik.broker { include \"server.properties\" }")];
        string message = Assert.Throws<ChronikStartException>(() => CommandLine.Parse(args, out _)).Message;
        Assert.Contains("a --config of its own", message, StringComparison.Ordinal);
    }

    private ChronikOptions Parse(string text) => CommandLine.Parse(["--config", folder.Save("server.properties", text)], out _)!;

    private string Refusal(string text) => Assert.Throws<ChronikStartException>(() => Parse(text)).Message;
}
