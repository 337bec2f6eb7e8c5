using Chronik.Cli.Tests;

namespace Chronik.Schedules.Tests;

public sealed class DeliveryTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    private const string Now = "-H chronik.deliver.at=2020-01-01T00:00:00Z";

    [Fact]
    public async Task Records_outlast_retention_and_arrive_when_the_clock_is_advanced()
    {
        await CreateAsync("mail", "-c schedule.delay.ms=20d -c retention.ms=1");
        foreach (string record in (string[])["id=a old", "id=b cancelled", "id=a new", "cancel=b -", "id=c third", "cancel.offset=4 -"])
            await chronik.OutputAsync($"produce mail-later -k k -H chronik.schedule.{record.Split(' ')[0]}", record.Split(' ')[1]);
        chronik.Broker.AdvanceTime(TimeSpan.FromDays(19));
        await chronik.OutputAsync($"produce mail-later {Now}", "overdue");
        await ArrivesAsync("mail", "overdue\n");

        chronik.Broker.AdvanceTime(TimeSpan.FromDays(1));
        await ArrivesAsync("mail", "overdue\nnew\n");
        Assert.Contains("mail-later-0@2", await chronik.OutputAsync("consume mail --json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_wait_for_a_missing_target_and_an_operator_can_repeat_them()
    {
        await chronik.OutputAsync("topic create lost-later -c schedule.target=lost -c retention.ms=-1");
        await chronik.OutputAsync("produce lost-later", "a\nb\n");
        await chronik.Broker.CreateTopicAsync("lost");
        await ArrivesAsync("lost", "a\nb\n");
        await chronik.OutputAsync("topic config lost-later schedule.resume.at=2020-01-01T00:00:00Z");
        await ArrivesAsync("lost", "a\nb\na\nb\n");
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 2)]
    [InlineData(4, 2)]
    public async Task A_key_arrives_in_its_partition_and_in_order_with_any_number_of_partitions(int ofSchedule, int ofTarget)
    {
        string topic = $"keys-{ofSchedule}-{ofTarget}";
        await chronik.OutputAsync($"topic create {topic} {topic}-direct -p {ofTarget}");
        await chronik.OutputAsync($"topic create {topic}-later -p {ofSchedule} -c schedule.target={topic}");
        string[] keys = ["", .. Enumerable.Range(0, 12).Select(n => new string('k', 20 * n) + n)];
        string lines = string.Join('\n', Enumerable.Range(0, 39).Select(n => $"{keys[n % keys.Length]}:{n}"));
        foreach (string way in (string[])["direct", "later"]) await chronik.OutputAsync($"produce {topic}-{way} -K :", lines);
        await Eventually.TrueAsync(async () => (await chronik.OutputAsync($"consume {topic}")).Count('\n') == 39);

        for (int i = 0; i < ofTarget; i++) Assert.Equal(await ReadAsync($"{topic}-direct", i), await ReadAsync(topic, i));

        async Task<IEnumerable<string>> ReadAsync(string name, int partition) =>
            (await chronik.OutputAsync($"consume {name} -p {partition} -K :")).Split('\n').OrderBy(line => line.Split(':')[0]);
    }

    [Theory]
    [InlineData(2, "-k a")]
    [InlineData(4, "-k a")]
    [InlineData(3, "-H keyless=1")]
    public async Task The_partition_of_a_producer_stays_unless_a_key_needs_another(int partitions, string options)
    {
        string topic = $"stays-{partitions}";
        await chronik.OutputAsync($"topic create {topic} -p 2");
        await chronik.OutputAsync($"topic create {topic}-later -p {partitions} -c schedule.target={topic}");
        for (int i = 0; i < 2; i++) await chronik.OutputAsync($"produce {topic}-later -p {i} {options}", $"{i}");
        for (int i = 0; i < 2; i++) await ArrivesAsync($"{topic} -p {i}", $"{i}\n");
    }

    [Fact]
    public async Task What_could_not_be_delivered_is_refused_with_its_cause()
    {
        await CreateAsync("small", "-c schedule.delay.ms=30d", ("max.message.bytes", "500"), ("cleanup.policy", "compact"));
        await chronik.RefusedAsync("produce small-later -H chronik.deliver.at=1801382400", "record 0 .* looks like seconds");
        await chronik.RefusedAsync("produce small-later -H chronik.deliver.at=9000-01-01T00:00Z", "schedule.max.delay.ms = 2592000000");
        await chronik.RefusedAsync($"produce small-later {Now} {Now}", "must appear once");
        await chronik.RefusedAsync("produce small-later -H chronik.deliverAt=1", "is none of them");
        await chronik.RefusedAsync($"produce small-later {Now} -H chronik.schedule.cancel=a", "no other header");
        await chronik.RefusedAsync("produce small-later", "needs a key");
        await chronik.RefusedAsync("produce small-later -k k", "record 1 .*bytes of small is 500", $"fits\n{new string('x', 450)}\n");
        Assert.Equal("", await chronik.OutputAsync("consume small-later"));

        await chronik.RefusedAsync("topic create x -c schedule.target=x", "to itself");
        await chronik.RefusedAsync("topic create x -c schedule.target=a/b", "Invalid value for configuration schedule.target");
        await chronik.RefusedAsync("topic create x -c schedule.target=__consumer_offsets", "is internal");
        await chronik.RefusedAsync("topic create x -c schedule.target=small-later", "has a schedule.target itself");
        await chronik.RefusedAsync("topic create x -c schedule.delay.ms=5", "needs schedule.target");
        await chronik.RefusedAsync("topic config small-later cleanup.policy=compact", "needs cleanup.policy=delete");
        await chronik.RefusedAsync("topic config small-later schedule.delay.ms=1", "when a topic is created");
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_full_schedule_still_takes_cancellations()
    {
        await CreateAsync("full", "-c schedule.delay.ms=30d -c schedule.max.records=1");
        await chronik.OutputAsync("produce full-later", "waits");
        await chronik.RefusedAsync("produce full-later --timeout 1", "schedule.max.records = 1");
        await chronik.OutputAsync("produce full-later -H chronik.schedule.cancel.offset=0", "-");
        await chronik.OutputAsync($"produce full-later {Now}", "fits");
        await ArrivesAsync("full", "fits\n");
    }

    [Fact]
    public async Task A_change_that_may_stop_deliveries_names_them()
    {
        await chronik.OutputAsync("group config senders errors.deadletterqueue.topic.name=dlq.both");
        await CreateAsync("dlq.both", "-p 1", ("errors.deadletterqueue.group.enable", "true"));
        Assert.Equal("", await NotesAsync("retention.ms=1d"));
        Assert.Matches("schedule dlq.both-later.*above the new limit", await NotesAsync("max.message.bytes=500"));
        Assert.Matches("group senders.*wait", await NotesAsync("--reset errors.deadletterqueue.group.enable"));
        Assert.Matches("schedule dlq.both-later.*without a key", await NotesAsync("cleanup.policy=compact"));

        async Task<string> NotesAsync(string change) => (await chronik.RunAsync($"topic config dlq.both {change}")).Errors;
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_letter_without_a_copy_sends_no_record_of_a_new_topic_with_the_same_name()
    {
        await CreateAsync("jobs", "-p 1");
        await chronik.RefusedAsync("schedule list jobs", "wait in jobs-later");
        await chronik.OutputAsync("topic create dlq.jobs -c errors.deadletterqueue.group.enable=true");
        await chronik.OutputAsync("group config workers errors.deadletterqueue.topic.name=dlq.jobs share.auto.offset.reset=earliest");
        await chronik.OutputAsync("produce jobs", "failed");
        await chronik.OutputAsync("consume jobs --share-group workers -n 1 --reject");
        await Eventually.GetAsync(() => chronik.RunAsync("group describe workers"), one => one.Errors.Contains("1 open dead letter"));
        Assert.StartsWith("Would send 1", await chronik.OutputAsync("dead-letter resend dlq.jobs --all --dry-run"));

        await chronik.OutputAsync("topic delete jobs");
        await chronik.Broker.CreateTopicAsync("jobs");
        await chronik.OutputAsync("produce jobs", "other");
        await chronik.RefusedAsync("dead-letter resend dlq.jobs --all", "jobs-0@0 is deleted");
    }

    private async Task CreateAsync(string target, string settings, params (string, string)[] ofTarget)
    {
        await chronik.Broker.CreateTopicAsync(target, 1, ofTarget);
        await chronik.OutputAsync($"topic create {target}-later -c schedule.target={target} {settings}");
    }

    private async Task ArrivesAsync(string topic, string expected) => Assert.Equal(
        expected, await Eventually.GetAsync(() => chronik.OutputAsync($"consume {topic}"), text => text.Length >= expected.Length));
}
