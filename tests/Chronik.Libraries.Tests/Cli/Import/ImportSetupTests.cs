using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.Cli.Tests;

public sealed class ImportSetupTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    [Fact]
    public async Task Schemas_come_along_with_their_ids_and_the_plan_names_one_that_cannot_be_parsed()
    {
        Assert.Matches("\"id\":1", await RegisterAsync(import.Source, "text-value", "string"));
        await import.Source.Broker.ProduceAsync(
            "_schemas", """{"keytype":"SCHEMA","subject":"odd","version":1,"magic":1}""",
            """{"subject":"odd","version":1,"id":7,"schema":"{","deleted":false}""");
        await import.Source.OutputAsync("topic create text");
        Assert.Matches("(?s)text-value\t1.*version 1 of odd keeps its id, but Chronik cannot parse", await import.OutputAsync("plan text"));

        await using RunningImport running = import.Start("text");
        await import.CaughtUpAsync("_schemas");
        Assert.Matches("\"id\":1", await RegisterAsync(import.Target, "text-value", "string"));
        await import.OutputAsync("finish _schemas --quiet-for 0s");
        Assert.Matches("\"id\":8", await RegisterAsync(import.Target, "number-value", "int"));
    }

    [Theory]
    [InlineData("retention.ms", "604800000", "default", true, null)]
    [InlineData("delete.retention.ms", "5", "broker", true, null)]
    [InlineData("min.insync.replicas", "1", "broker", false, null)]
    [InlineData("message.format.version", "3.0-IV1", "default", false, null)]
    [InlineData("message.format.version", "2.8", "topic", false, "no such setting")]
    [InlineData("unclean.leader.election.enable", "true", "broker", false, "false")]
    [InlineData("remote.storage.enable", "true", "topic", false, "not in the plan's size. --config")]
    [InlineData("local.retention.ms", "5", "topic", false, "--config")]
    public void A_setting_is_copied_or_named(string name, string value, string origin, bool isCopied, string? note)
    {
        MetadataResponse.MetadataResponseTopic metadata = new() { Partitions = [new() { ReplicaNodes = [1, 2] }] };
        ImportTopic topic = new("t", "cluster", new DescribedTopic(metadata, []), Copy: null);

        NewCopy copy =
            NewCopy.Of(topic, [new SettingRow(name, value, origin)], new(null, [], CopiesAcls: true), brokers: 3, new([]));

        Assert.Equal((3, isCopied ? value : null), (copy.Replicas, copy.Settings.GetValueOrDefault(name)));
        if (note is null) Assert.Empty(copy.Notes);
        else Assert.Matches($"^{name}={value} is not copied: .*{note}", Assert.Single(copy.Notes));
    }

    internal static async Task<string> RegisterAsync(BrokerFixture broker, string subject, string type)
    {
        using HttpClient http = new();
        using HttpResponseMessage answer =
            await http.PostAsJsonAsync($"{broker.Broker.SchemaRegistryUrl}/subjects/{subject}/versions", new { schema = $"\"{type}\"" });
        return await answer.Content.ReadAsStringAsync();
    }
}
