using System.Text;
using Chronik.Admin;
using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Schedules.Tests;

[Collection(SecuredBroker.Name)]
public sealed class LetterResendTests(SecuredFixture broker) : LetterRig(broker)
{
    [Theory]
    [InlineData("--all")]
    [InlineData("--all --group a")]
    [InlineData("-p 0 -o 0")]
    public async Task A_record_for_all_groups_is_sent_once_for_several_letters(string choice)
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea"), Letter("b", 5, "tea")]);
        await WriteAsync([Record(null, null, KafkaHeaders("c", 5))], partition: 1);
        Assert.StartsWith("Would send 1 record", await Broker.OutputAsync($"{Resend} {choice} --all-groups --dry-run"));
        Assert.StartsWith("Sent 1 record", await Broker.OutputAsync($"{Resend} {choice} --all-groups"));
        Assert.StartsWith("Found no open letter", await Broker.OutputAsync($"{Resend} --all"));
        await Broker.FailsAsync($"{Resend} -p 0 -o 1", 1, "handled already");
        Assert.Equal("tea\n", await JobsAsync());
        await Broker.OutputAsync($"{Resend} {choice} --all-groups --again");
        Assert.Equal("tea\ntea\n", await JobsAsync());
    }

    [Fact]
    public async Task A_record_for_failed_groups_names_them_and_leaves_the_letters_of_others_open()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea"), Letter("b,:ä", 5, "tea"), Letter("c", 5, "tea")]);
        await WriteAsync([Letter("a", 5, "tea")], partition: 1);
        Assert.Contains("readers in other groups skip", await Broker.OutputAsync($"{Resend} -p 0 -o 0 --only-failed-group"));
        Assert.Equal("b,:ä\t1\nc\t1\n", await CountAsync());
        Assert.StartsWith("Sent 1 record", await Broker.OutputAsync($"{Resend} --all"));
        Assert.Equal("", await CountAsync());
        Assert.Equal([$"{Jobs}:a", $"{Jobs}:b,:ä {Jobs}:c"], await ReadGroupsAsync());
    }

    [Fact]
    public async Task A_group_whose_letter_comes_later_gets_the_record_too()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea")]);
        await WriteAsync([Letter("b", 5, "tea")], partition: 1);
        await Broker.OutputAsync($"{Resend} --all");
        Assert.Equal([$"{Jobs}:a", $"{Jobs}:b"], await ReadGroupsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_groups_of_an_earlier_resending_do_not_stay(bool hasCopy)
    {
        await CreateAsync();
        string[] earlier = [$"{ResentHeader.Name}={Jobs}:old"];
        await Broker.OutputAsync($"produce {Jobs} -H {earlier[0]}", "tea");
        string[] copied = [.. earlier, $"{DeadLetterHeaders.Copied}=true"];
        await WriteAsync([Record(null, hasCopy ? "tea" : null, [.. KafkaHeaders("a", 0), .. hasCopy ? copied : []])]);
        await Broker.OutputAsync($"{Resend} --all");
        await Broker.OutputAsync($"{Resend} --all --again --all-groups");
        Assert.Equal([$"{Jobs}:old", $"{Jobs}:a", ""], await ReadGroupsAsync());
    }

    [Fact]
    public async Task A_record_is_not_sent_for_one_group_without_its_name_or_into_a_compacted_topic()
    {
        await CreateAsync("cleanup.policy=compact");
        await Broker.OutputAsync($"produce {Jobs} -k tea", "4");
        await WriteAsync([Letter("", 0, "4", "tea"), Letter("a", 0, "4", "tea")]);
        await Broker.FailsAsync($"{Resend} -p 0 -o 0 --only-failed-group", 1, "its headers name no group");
        await Broker.FailsAsync($"{Resend} -p 0 -o 1 --only-failed-group --overwrite", 1, "is compacted");
        Assert.Equal("4\n", await JobsAsync());
    }

    [Fact]
    public async Task Different_records_with_one_origin_are_all_sent()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea"), Letter("a", 5, "rye"), Letter("a", 5, "oat")]);
        await Broker.OutputAsync($"{Resend} -p 0 -o 0");
        await Broker.OutputAsync($"{Resend} --all");
        Assert.Equal("tea\nrye\noat\n", await JobsAsync());
    }

    [Theory]
    [InlineData("cleanup.policy=compact")]
    [InlineData("key.index=on")]
    public async Task Only_the_last_value_of_a_key_is_sent(string setting)
    {
        await CreateAsync(setting);
        await Broker.OutputAsync($"produce {Jobs} -K :", "tea:4\ntea:5\nrye:2\n");
        await WriteAsync([Letter("a", 0, "4", "tea"), Letter("a", 2, "2", "rye"), Letter("a", 9, "7", "gone")]);
        await Broker.FailsAsync($"{Resend} --all", 1, "0@0 cannot be sent back: its key has a newer value");
        Assert.Equal(("4\n5\n2\n2\n", "a\t2\n"), (await JobsAsync(), await CountAsync()));
        await Broker.OutputAsync($"{Resend} --all --overwrite");
        Assert.Equal("4\n5\n2\n2\n4\n7\n", await JobsAsync());
    }

    [Fact]
    public async Task A_user_who_cannot_see_whether_a_topic_is_compacted_is_warned()
    {
        await CreateAsync("cleanup.policy=compact");
        await WriteAsync([Letter("a", 0, "4", "tea")]);
        Login team = await Broker.CreateTeamAsync(Team);
        await Broker.OutputAsync($"acl deny {Team} --operation DescribeConfigs --topic {Jobs}");
        await Broker.FailsAsync($"{Resend} --all --dry-run", 1, "You lack DescribeConfigs", login: team);
        await Broker.FailsAsync($"{Resend} --all --all-groups --dry-run", 0, "may replace newer values", login: team);
    }

    [Fact]
    public async Task A_version_is_not_written_again()
    {
        await CreateAsync("key.index=versions");
        await Broker.OutputAsync($"produce {Jobs} -k a-1 -H chronik.version=1", "opened");
        await WriteAsync([Record("a-1", "opened", KafkaHeaders("a", 0))]);
        await Broker.FailsAsync($"{Resend} --all --overwrite --dry-run", 1, "each chronik.version of a key once");
    }

    [Fact]
    public async Task A_record_that_the_broker_refuses_does_not_stop_its_batch()
    {
        await CreateAsync("cleanup.policy=compact");
        await WriteAsync([Letter("a", 5, "1", "tea"), Letter("b", 6, "no key"), Letter("a", 7, "3", "rye")]);
        await Broker.FailsAsync($"{Resend} --all --overwrite", 1, "The letter 0@1 cannot be sent back");
        Assert.Equal(("1\n3\n", "b\t1\n"), (await JobsAsync(), await CountAsync()));
    }

    [Fact]
    public async Task A_letter_of_Kafka_gets_the_headers_of_its_original_but_never_another_value()
    {
        await CreateAsync();
        await Broker.OutputAsync($"produce {Jobs} -H trace=7", "tea\nother\n");
        await WriteAsync([Record(null, "tea", KafkaHeaders("a", 0)), Record(null, "mirrored", KafkaHeaders("a", 1))]);
        await Broker.OutputAsync($"{Resend} --all --all-groups");
        Assert.Equal("tea|trace=7;other|trace=7;tea|trace=7;mirrored|;", await Broker.OutputAsync($"consume {Jobs} --format %v|%h;"));
    }

    [Fact]
    public async Task A_letter_of_a_subscription_is_listed_checked_and_sent()
    {
        await CreateAsync();
        Login team = await Broker.CreateTeamAsync(Team);
        await Broker.OutputAsync($"produce {Jobs}", "tea");
        await Broker.OutputAsync($"group reset {Team}.g --topic {Jobs} --to end --kind consumer --execute");
        string headers = $"topic={Jobs} partition=0 offset=0 group={Team}.g attempts=3 error=Spilled";
        await WriteAsync([Record(null, "tea", headers.Split(' ').Select(header => $"chronik.{header}"))]);
        Assert.EndsWith($"{Jobs}-0@0\t{Team}.g\t3\tSpilled\n", await Broker.OutputAsync($"dead-letter list {Letters}"));
        await Broker.FailsAsync($"dead-letter resend {Letters} --all", 1, "Describe on the cluster", login: team);
        await Broker.OutputAsync($"dead-letter resend {Letters} --all");
        Assert.Equal($"tea|;tea|{ResentHeader.Name}={Jobs}:{Team}.g;", await Broker.OutputAsync($"consume {Jobs} --format %v|%h;"));
    }

    [Fact]
    public async Task The_cause_has_the_remark_of_the_broker()
    {
        await CreateAsync();
        await Broker.OutputAsync($"topic config {Letters} max.message.bytes=1000");
        await Broker.OutputAsync(
            $"group config {Team} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name={Letters} "
            + "errors.deadletterqueue.copy.record.enable=true");
        await Broker.OutputAsync($"produce {Jobs}", string.Concat(Enumerable.Range(0, 200).Select(_ => Guid.NewGuid())));
        await Broker.OutputAsync($"consume {Jobs} --share-group {Team} -n 1 --reject");
        await Eventually.TrueAsync(async () => await CountAsync() != "");
        Assert.Contains(
            "message=Offset rejected by client.,__dlq.errors.remark=The", await Broker.OutputAsync($"consume {Letters} --format %h"));
        Assert.Contains("by client. The record is too large", await Broker.OutputAsync($"dead-letter list {Letters}"));
    }

    /// <summary>For each record of the topic, the values of its headers.</summary>
    private async Task<List<string>> ReadGroupsAsync()
    {
        List<string> all = [];
        await Broker.UseAsync(Admin, async kafka =>
        {
            LetterRange range = await LetterRange.FromAsync(kafka, Jobs, Position.Start);
            await foreach (List<ReadRecord> page in range.ReadAsync(kafka, (partition, in _, in one) => ReadRecord.Of(partition, one)))
                all.AddRange(page.Select(record => string.Join(' ', record.Headers.Select(one => Encoding.UTF8.GetString(one.Value!)))));
        });
        return all;
    }
}
