using Chronik.Admin;
using Chronik.Client;
using Chronik.Client.Tests;
using Chronik.Protocol;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary>A group that moves keeps its unread records and its settings.</summary>
public sealed class MovedGroupTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private const string LetterTopic = "errors.deadletterqueue.topic.name";

    [Theory]
    [InlineData("orders", false)]
    [InlineData("tasks", true)]
    [Trait("Tier", "2")]
    public async Task The_copy_deletes_what_the_source_has_deleted_only_behind_the_slowest_group(string topic, bool isShared)
    {
        await CopyAsync(topic);
        await CommitAsync(import.Target, $"{topic}-quick", topic, 3);
        await PlaceAsync(import.Target, topic, isShared, offset: 1);
        await import.Source.OutputAsync($"topic empty {topic}");
        await import.Source.OutputAsync($"produce {topic}", "d");

        await using RunningImport running = import.Start(topic);
        await import.CaughtUpAsync(topic);

        await KeepsAsync("1\t4");
        Assert.Equal($"{topic}\t1\tequal\n", await import.OutputAsync($"verify {topic}"));
        await PlaceAsync(import.Target, topic, isShared, offset: 4);
        await KeepsAsync("3\t4");

        Task KeepsAsync(string offsets) => Eventually.GetAsync(
            () => import.Target.OutputAsync($"topic describe {topic}"), text => text.Contains($"\t{offsets}\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_group_brings_its_settings_and_replaces_none()
    {
        await CopyAsync("jobs");
        await PlaceAsync(import.Source, "jobs", isShared: true, offset: 1);
        await import.Source.OutputAsync("group config jobs share.isolation.level=read_committed share.delivery.count.limit=10");
        await import.Target.OutputAsync("group config jobs share.delivery.count.limit=7");

        Assert.Equal("jobs\t0\t1\tcopied\n", await import.OutputAsync("group jobs"));

        string settings = await import.Target.OutputAsync("group config jobs");
        Assert.Matches("share.isolation.level\tread_committed", settings);
        Assert.Matches("share.delivery.count.limit\t7", settings);
    }

    [Fact]
    public async Task A_consumer_group_does_not_take_the_name_of_a_prepared_queue()
    {
        await CopyAsync("taken");
        await PlaceAsync(import.Source, "taken", isShared: false, offset: 1);
        await import.Target.OutputAsync("group config taken share.delivery.count.limit=7");

        await import.RefusedAsync("group taken", "settings of a share group.*group config taken --reset share.delivery.count.limit");
    }

    [Fact]
    public async Task A_group_moves_only_with_its_dead_letter_topic()
    {
        await CopyAsync("mails");
        await PlaceAsync(import.Source, "mails", isShared: true, offset: 1);
        await import.Source.OutputAsync("topic create dlq.mails -p 1 -c errors.deadletterqueue.group.enable=true");
        await import.Source.OutputAsync($"group config mails {LetterTopic}=dlq.mails");

        await import.RefusedAsync("group mails", $"{LetterTopic}=dlq.mails.*import run dlq.mails");
        await import.CopyAsync("dlq.mails");

        Answer answer = await import.RunAsync("group mails");
        Assert.Equal((0, "mails\t0\t1\tcopied\n"), (answer.Code, answer.Output));
        Assert.Matches("import finish dlq.mails", answer.Errors);
        Assert.Matches($"{LetterTopic}\tdlq.mails", await import.Target.OutputAsync("group config mails"));
    }

    [Fact]
    public async Task A_source_from_before_the_settings_of_groups_is_not_asked_for_them()
    {
        OlderDialer dialer = new(import.Source.Broker.BootstrapServers, new() { [ApiKey.ConsumerGroupHeartbeat] = -1 });
        using KafkaCluster source = new(dialer, Eventually.Timeout, CancellationToken.None);

        await UseAsync(import.Target, async target =>
        {
            await new GroupSettingsImport(new(source, target), "old", _ => { }).RunAsync(isShared: false);
            return true;
        });

        Assert.DoesNotContain(dialer.Sent, one => one.Api == ApiKey.DescribeConfigs);
    }

    /// <summary>Sets the offset of the group that has the topic's name.</summary>
    private static Task PlaceAsync(BrokerFixture broker, string topic, bool isShared, long offset) =>
        ApplyAsync(broker, new GroupReset(topic, isShared, [new ResetRow(topic, Partition: 0, From: null, offset)]));

    private async Task CopyAsync(string topic)
    {
        await import.Source.OutputAsync($"topic create {topic} -p 1");
        await import.Source.OutputAsync($"produce {topic}", "a\nb\nc");
        await import.CopyAsync(topic);
    }
}
