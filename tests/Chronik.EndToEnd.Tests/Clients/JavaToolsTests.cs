using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Clients;

/// <summary>Apache Kafka's own tools. Each run starts a virtual machine, so each test does several things.</summary>
[Collection(BrokerCollection.Name)]
[Trait("Tier", "2")]
public sealed class JavaToolsTests(BrokerFixture broker)
{
    private const string Topics = "org.apache.kafka.tools.TopicCommand";
    private const string Groups = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand";
    private const string Configs = "kafka.admin.ConfigCommand";
    private const string ConsoleProducer = "org.apache.kafka.tools.ConsoleProducer";
    private const string ConsoleConsumer = "org.apache.kafka.tools.consumer.ConsoleConsumer";
    private const string ConsoleShareConsumer = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";
    private const string ShareGroups = "org.apache.kafka.tools.consumer.group.ShareGroupCommand";
    private readonly string _topic = BrokerFixture.NewName("java");

    [ClientFact(Client.Java)]
    public async Task Topics_are_created_described_grown_and_deleted()
    {
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "3", "--config", "retention.ms=3600000");
        string described = await ToolAsync(Topics, "--describe", "--topic", _topic);
        Assert.Contains("PartitionCount: 3", described, StringComparison.Ordinal);
        Assert.Contains("retention.ms=3600000", described, StringComparison.Ordinal);
        await ToolAsync(Topics, "--alter", "--topic", _topic, "--partitions", "5");
        Assert.Contains("PartitionCount: 5", await ToolAsync(Topics, "--describe", "--topic", _topic), StringComparison.Ordinal);
        await ToolAsync(Topics, "--delete", "--topic", _topic);
        Assert.DoesNotContain(_topic, await ToolAsync(Topics, "--list"), StringComparison.Ordinal);
    }

    [ClientFact(Client.Java)]
    public async Task Values_are_produced_and_consumed_in_a_group_that_is_described_and_reset()
    {
        string group = BrokerFixture.NewName("group");
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "1");
        await ToolAsync(ConsoleProducer, "one\ntwo\nthree\n", "--topic", _topic);
        string[] consume = ["--topic", _topic, "--group", group, "--from-beginning", "--max-messages", "3", "--timeout-ms", "30000"];
        Assert.Equal("one\ntwo\nthree\n", await ToolAsync(ConsoleConsumer, consume));
        string described = await ToolAsync(Groups, "--describe", "--group", group);
        Assert.Matches($@"{group}\s+{_topic}\s+0\s+3\s+3\s+0", described);
        await ToolAsync(Groups, "--reset-offsets", "--to-offset", "1", "--topic", _topic, "--group", group, "--execute");
        Assert.Matches($@"{group}\s+{_topic}\s+0\s+1\s+3\s+2", await ToolAsync(Groups, "--describe", "--group", group));
        Assert.Contains(group, await ToolAsync(Groups, "--list"), StringComparison.Ordinal);
        await ToolAsync(Groups, "--delete", "--group", group);
    }

    [ClientFact(Client.Java)]
    public async Task The_consumer_protocol_reads_in_a_group_that_is_described()
    {
        string group = BrokerFixture.NewName("group");
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "1");
        await ToolAsync(ConsoleProducer, "one\ntwo\n", "--topic", _topic);
        string[] consume = ["--topic", _topic, "--group", group, "--from-beginning", "--max-messages", "2", "--timeout-ms", "30000"];
        Assert.Equal("one\ntwo\n", await ToolAsync(ConsoleConsumer, [.. consume, "--command-property", "group.protocol=consumer"]));
        Assert.Matches($@"{group}\s+{_topic}\s+0\s+2\s+2\s+0", await ToolAsync(Groups, "--describe", "--group", group));
        Assert.Matches($@"{group}\s+Consumer\s+Empty", await ToolAsync(Groups, "--list", "--state", "--type"));
        await ToolAsync(Groups, "--delete", "--group", group);
    }

    [ClientFact(Client.Java)]
    public async Task A_share_group_reads_is_described_reset_and_deleted()
    {
        string group = BrokerFixture.NewName("group");
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "1");
        await ToolAsync(
            Configs, "--alter", "--entity-type", "groups", "--entity-name", group, "--add-config", "share.auto.offset.reset=earliest");
        await ToolAsync(ConsoleProducer, "one\ntwo\nthree\n", "--topic", _topic);
        string[] consume = ["--topic", _topic, "--group", group, "--max-messages", "3", "--timeout-ms", "30000"];
        Assert.Equal("one\ntwo\nthree\n", await ToolAsync(ConsoleShareConsumer, consume));
        Assert.Matches($@"{group}\s+{_topic}\s+0\s+3\s+0", await ToolAsync(ShareGroups, "--describe", "--group", group));
        await ToolAsync(ShareGroups, "--reset-offsets", "--to-earliest", "--topic", _topic, "--group", group, "--execute");
        Assert.Matches($@"{group}\s+{_topic}\s+0\s+0\s+3", await ToolAsync(ShareGroups, "--describe", "--group", group));
        Assert.Equal("one\ntwo\nthree\n", await ToolAsync(ConsoleShareConsumer, consume));
        await ToolAsync(ShareGroups, "--delete", "--group", group);
        Assert.DoesNotContain(group, await ToolAsync(ShareGroups, "--list"), StringComparison.Ordinal);
    }

    [ClientFact(Client.Java)]
    public async Task Settings_offsets_and_folders_are_described()
    {
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "2");
        string[] entity = ["--entity-type", "topics", "--entity-name", _topic];
        await ToolAsync(Configs, ["--alter", .. entity, "--add-config", "max.message.bytes=123456"]);
        Assert.Contains("max.message.bytes=123456", await ToolAsync(Configs, ["--describe", .. entity]), StringComparison.Ordinal);
        string settings = await ToolAsync(Configs, "--describe", "--entity-type", "brokers", "--all");
        Assert.Contains("log.retention", settings, StringComparison.Ordinal);
        await ToolAsync(ConsoleProducer, "a\nb\n", "--topic", _topic);
        string offsets = await ToolAsync("org.apache.kafka.tools.GetOffsetShell", "--topic", _topic);
        Assert.Equal(2, Regex.Matches(offsets, @":(\d+)$", RegexOptions.Multiline).Sum(m => int.Parse(m.Groups[1].ValueSpan, null)));
        Assert.Contains(_topic, await ToolAsync("org.apache.kafka.tools.LogDirsCommand", "--describe"), StringComparison.Ordinal);
    }

    [ClientFact(Client.Java)]
    public async Task The_performance_tools_run()
    {
        await ToolAsync(Topics, "--create", "--topic", _topic, "--partitions", "3");
        string produced = await Java(
            "org.apache.kafka.tools.ProducerPerformance",
            ["--topic", _topic, "--num-records", "50000", "--record-size", "200", "--throughput", "-1",
                "--bootstrap-server", broker.Bootstrap, "--command-property", "acks=all"]);
        Assert.Contains("50000 records sent", produced, StringComparison.Ordinal);
        string consumed = await ToolAsync(
            "org.apache.kafka.tools.ConsumerPerformance", "--topic", _topic, "--num-records", "50000", "--timeout", "60000");
        Assert.Contains("50000", consumed, StringComparison.Ordinal);
    }

    private Task<string> ToolAsync(string tool, params string[] arguments) =>
        tool == ConsoleProducer
            ? Java(tool, [.. arguments[1..], "--bootstrap-server", broker.Bootstrap], arguments[0])
            : Java(tool, [.. arguments, "--bootstrap-server", broker.Bootstrap]);

    private static Task<string> Java(string tool, string[] arguments, string? input = null) =>
        Shell.RunAsync("java", [.. Installed.JavaOptions, tool, .. arguments], input);
}
