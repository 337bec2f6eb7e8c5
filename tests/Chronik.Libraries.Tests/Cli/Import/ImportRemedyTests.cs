using Chronik.Admin;
using Chronik.Protocol.Messages;
using Confluent.Kafka;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary>What lets a stopped copy go on, and what the groups here lose by that: nothing.</summary>
public sealed class ImportRemedyTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private static IEnumerable<byte[]> Batches(string records) => records.Split(',').Select(Batch);

    [Theory]
    [InlineData("purged", 5, 1)]
    [InlineData("drained", 6, 0)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_deletion_ahead_of_the_copy_is_skipped_and_reported(string topic, long start, int records)
    {
        await import.PlantSourceAsync(topic, Batches("5 f 6"), start: start);
        await import.PlantCopyAsync(topic, Batches("0 a 1,1 b 2"));
        await CommitAsync(import.Target, $"{topic}-reader", topic, start);
        string deleted = $"{topic}-0: the source has deleted the offsets 2 to {start - 1} before they were copied";
        Answer before = await import.RunAsync($"status {topic}");
        Assert.Equal(0, before.Code);
        Assert.StartsWith($"{topic}\timporting\t1\t", before.Output, StringComparison.Ordinal);
        Assert.Contains(deleted, before.Errors, StringComparison.Ordinal);

        await using RunningImport running = import.Start(topic);
        await import.OutputAsync($"finish {topic} --quiet-for 0s");

        Assert.Contains(deleted, (await running.EndAsync()).Errors, StringComparison.Ordinal);
        await import.AssertEqualAsync(topic, records);
    }

    [Fact]
    public async Task A_deletion_that_a_group_here_would_miss_stops_the_topic_until_the_operator_accepts_it()
    {
        await import.PlantSourceAsync("needed", Batches("5 f 6"), start: 5);
        await import.PlantCopyAsync("needed", Batches("0 a 1,1 b 2"));
        await CommitAsync(import.Target, "slow", "needed", 1);

        const string Reason = "offsets 2 to 4 before they were copied, and the group slow is at offset 1.*offset 2.*--skip-deleted";
        foreach (string command in (string[])["run", "status", "finish"]) await import.RefusedAsync($"{command} needed", Reason);
        await import.RefusedAsync("restart needed", "slow is at offset 1, and only the copy has the records before 2");
        Assert.Equal(["1", "2"], (await import.Target.Broker.ReadAsync("needed")).Select(record => record.Value));

        await using RunningImport running = import.Start("needed --skip-deleted");
        await Eventually.TrueAsync(async () => (await import.RunAsync("status needed")).Code == 0);
        await import.CaughtUpAsync("needed");
        await import.AssertEqualAsync("needed", records: 1);
        Answer status = await import.RunAsync("status needed");
        Assert.Matches("slow is at offset 1, and the records before 5 are deleted.*group reset slow .*--to 5", status.Errors);
    }

    [Fact]
    public async Task A_copy_begins_again_with_its_settings_and_its_groups_keep_their_positions()
    {
        await import.PlantSourceAsync("cut", Batches("0 a 1,1 b 2,2 c 9,3 d 4"));
        await import.PlantCopyAsync("cut", Batches("0 a 1,1 b 2,2 c 3"));
        await import.Target.OutputAsync("topic config cut segment.bytes=5MB");
        string settings = await import.Target.OutputAsync("topic config cut");
        await CommitAsync(import.Target, "billing", "cut", 2);
        await import.RefusedAsync("status cut", "offset 2: its log was truncated. `chronik import restart`");

        Assert.Matches("empty.*keep their positions.*billing", await import.OutputAsync("restart cut"));

        Assert.Equal(settings, await import.Target.OutputAsync("topic config cut"));
        using IConsumer<Ignore, string> consumer = Consumer("billing");
        consumer.Subscribe("cut");
        await import.CopyAsync("cut");
        Assert.Equal("9", consumer.Consume(Eventually.Timeout).Message.Value);
        consumer.Close();
        await import.AssertEqualAsync("cut", records: 4);

        // The offset was committed before the restart, but it still goes with its topic.
        Assert.Matches("its deletion erases: billing at 2 in partition 0", (await import.Target.RunAsync("topic delete cut")).Errors);
        await Eventually.TrueAsync(async () => (await PositionsAsync("cut")).Count == 0);
    }

    [Theory]
    [InlineData("replaced", "0 a 1,1 b 9,2 c 9,3 d 4")]
    [InlineData("shortened", "0 a 1")]
    [InlineData("compacted", "0 a 1,1 x 9,3 d 4")]
    public async Task A_group_that_has_read_what_the_source_has_lost_must_go_back_first(string topic, string source)
    {
        await import.PlantSourceAsync(topic, Batches(source), topic == "compacted" ? "compact" : "delete");
        await import.PlantCopyAsync(topic, Batches("0 a 1,1 b 2,2 c 3"));
        await CommitAsync(import.Target, topic, topic, 3);
        string reset = $"group reset {topic} --topic {topic} -p 0 --to 1 --execute";
        await import.RefusedAsync($"restart {topic}", $"has read the offsets 1 to 2.*chronik {reset}");

        await import.Target.OutputAsync(reset);
        await import.OutputAsync($"restart {topic}");

        Assert.Equal(1, Assert.Single(await PositionsAsync(topic)).Offset);
    }

    [Fact]
    public async Task A_running_group_must_stop_because_it_may_have_read_more_than_it_has_committed()
    {
        await import.PlantSourceAsync("busy", Batches("0 a 1"));
        await import.PlantCopyAsync("busy", Batches("0 a 1,1 b 2"));
        using IConsumer<Ignore, string> consumer = Consumer("eager", AutoOffsetReset.Earliest);
        consumer.Subscribe("busy");
        Assert.Equal("1", consumer.Consume(Eventually.Timeout).Message.Value);
        await import.RefusedAsync("restart busy", "these groups read the copy: eager");
        consumer.Close();
    }

    [Fact]
    public async Task A_share_group_keeps_its_start_offset()
    {
        await import.PlantSourceAsync("jobs", Batches("0 a 1,1 b 2,2 c 3"));
        await import.CopyAsync("jobs");
        GroupReset start = new("workers", IsShared: true, [new ResetRow("jobs", Partition: 0, From: null, To: 2)]);
        await ApplyAsync(import.Target, start);

        await import.OutputAsync("restart jobs");

        Assert.Equal(2, Assert.Single(await PositionsAsync("jobs")).Offset);
        await import.CopyAsync("jobs");
        Assert.Equal("3\n", await import.Target.OutputAsync("consume jobs --share-group workers -n 1"));
    }

    [Fact]
    public async Task An_offset_is_shown_without_an_epoch_that_the_copy_has_not_reached_and_keeps_its_metadata()
    {
        await import.PlantSourceAsync("young", Batches("0 a 1"));
        await import.CopyAsync("young");
        OffsetCommitRequest commit = new() { GroupId = "old", Topics = [new() { Name = "young" }] };
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = 1, CommittedLeaderEpoch = 1_001, CommittedMetadata = "note" });
        await UseAsync(
            import.Target, cluster => cluster.AskCoordinatorAsync("old", commit, 7, one => one.Topics[0].Partitions[0].ErrorCode));
        await AssertKeptAsync();
        await import.OutputAsync("restart young");
        await AssertKeptAsync();

        async Task AssertKeptAsync()
        {
            OffsetFetchResponse kept = await UseAsync(import.Target, cluster =>
                cluster.AskCoordinatorAsync("old", new OffsetFetchRequest { GroupId = "old", Topics = null }, 7, one => one.ErrorCode));
            Assert.True(kept.Topics[0].Partitions is [{ CommittedOffset: 1, CommittedLeaderEpoch: -1, Metadata: "note" }]);
        }
    }

    [Fact]
    public async Task Only_an_unfinished_copy_of_the_sources_present_topic_begins_again()
    {
        await import.Source.OutputAsync("topic create open gone -p 1");
        foreach (string topic in (string[])["open", "gone"]) await import.CopyAsync(topic);
        await import.OutputAsync("finish open --quiet-for 0s");
        await import.RefusedAsync("restart open", "no unfinished copy");
        await import.Source.OutputAsync("topic delete gone");
        await import.RefusedAsync("restart gone", "the copy has the only records");
        await import.Source.OutputAsync("topic create gone -p 1");
        await import.RefusedAsync("restart gone", "its offsets name other records now");
    }

    private Task<IReadOnlyList<GroupPosition>> PositionsAsync(string topic) =>
        UseAsync(import.Target, cluster => GroupPosition.ListAsync(cluster, [topic], (group, error) => Assert.Fail($"{error}")));

    private IConsumer<Ignore, string> Consumer(string group, AutoOffsetReset reset = AutoOffsetReset.Error)
    {
        ConsumerConfig config = new() { BootstrapServers = import.Target.Broker.BootstrapServers, GroupId = group };
        (config.EnableAutoCommit, config.AutoOffsetReset) = (false, reset);
        return new ConsumerBuilder<Ignore, string>(config).Build();
    }
}
