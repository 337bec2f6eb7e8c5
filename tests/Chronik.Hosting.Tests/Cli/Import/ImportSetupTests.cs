using System.Net.Http.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Testing;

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

    [Fact]
    public async Task Acls_are_copied_without_the_fence_of_a_finished_topic_and_never_dropped_silently()
    {
        await using ChronikBroker source = await ChronikBroker.StartAsync(CheckAcls);
        await using ChronikBroker target = await ChronikBroker.StartAsync(CheckAcls);
        (string there, string here) = ($"-b {source.BootstrapServers}", $"-b {target.BootstrapServers}");
        await import.Target.OutputAsync($"topic create done {here}");
        await import.Target.OutputAsync($"topic create done secret {there}");
        await import.Target.OutputAsync($"acl allow anna --operation Read --topic secret {there}");
        string wanted = await import.Target.OutputAsync($"acl list {there}");
        await import.Target.OutputAsync($"acl deny * --operation Write --topic done {there}");
        string run = $"import run secret --from {source.BootstrapServers}";

        await import.Target.RefusedAsync(run, "the source checks ACLs, but this cluster checks none").WaitAsync(Eventually.Timeout);
        await using RunningImport running = new(stop => import.Target.RunAsync($"{run} {here}", stop: stop));
        await Eventually.TrueAsync(async () => (await import.Target.RunAsync($"topic describe secret {here}")).Code == 0);

        Assert.Equal(wanted, await import.Target.OutputAsync($"acl list {here}"));

        static void CheckAcls(ChronikBrokerOptions options)
        {
            options.Settings["chronik.kafka.acls"] = "on";
            options.Settings["chronik.broker.super.users"] = "User:ANONYMOUS";
        }
    }

    [Theory]
    [InlineData("retention.ms", "604800000", "default", true, null)]
    [InlineData("delete.retention.ms", "5", "broker", true, null)]
    [InlineData("min.insync.replicas", "1", "broker", false, null)]
    [InlineData("message.format.version", "3.0-IV1", "default", false, null)]
    [InlineData("message.format.version", "2.8", "topic", false, "no such setting")]
    [InlineData("unclean.leader.election.enable", "true", "broker", false, "false")]
    [InlineData("remote.storage.enable", "true", "topic", false, "--config")]
    public void A_setting_is_copied_or_named(string name, string value, string origin, bool isCopied, string? note)
    {
        MetadataResponse.MetadataResponseTopic metadata = new() { Partitions = [new() { ReplicaNodes = [1, 2] }] };
        ImportTopic topic = new("t", "cluster", new DescribedTopic(metadata, []), Copy: null);

        NewCopy copy = NewCopy.Of(topic, [new SettingRow(name, value, origin)], new(null, [], CopiesAcls: true), brokers: 3);

        Assert.Equal((3, isCopied ? value : null), (copy.Replicas, copy.Settings.GetValueOrDefault(name)));
        if (note is null) Assert.Empty(copy.Notes);
        else Assert.Matches($"^{name}={value} is not copied: .*{note}", Assert.Single(copy.Notes));
    }

    private static async Task<string> RegisterAsync(BrokerFixture broker, string subject, string type)
    {
        using HttpClient http = new();
        using HttpResponseMessage answer =
            await http.PostAsJsonAsync($"{broker.Broker.SchemaRegistryUrl}/subjects/{subject}/versions", new { schema = $"\"{type}\"" });
        return await answer.Content.ReadAsStringAsync();
    }
}
