using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Testing;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

public sealed class ImportCopyTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Two_importers_and_a_lost_answer_duplicate_nothing_while_records_and_partitions_are_added()
    {
        string lines = string.Join('\n', Enumerable.Range(0, 20_000));
        await import.Source.OutputAsync("topic create live -p 2 -c message.timestamp.type=LogAppendTime -c retention.ms=30d");
        await import.Source.OutputAsync("produce live", lines);
        await using RunningImport first = import.Start("live");
        await using RunningImport second = import.Start("live --throttle 1MB");
        await import.CaughtUpAsync("live");

        import.Target.Broker.DropNextAnswer("Import");
        await import.Source.OutputAsync("topic partitions live 3");
        await import.Source.OutputAsync("produce live", lines);
        await import.OutputAsync("finish live --quiet-for 0s");

        Assert.All(await Task.WhenAll(first.EndAsync(), second.EndAsync()), answer => Assert.True(answer.Code == 0, answer.Errors));
        await import.AssertEqualAsync("live", records: 40_000);
        Assert.Matches("retention.ms\t2592000000\ttopic", await import.Target.OutputAsync("topic config live"));
    }

    [Fact]
    public async Task A_default_retention_stays_a_default_unless_this_cluster_has_another()
    {
        await import.Source.OutputAsync("topic create unchosen");
        await import.CopyAsync("unchosen");
        Assert.Matches("retention.ms\t604800000\tdefault", await import.Target.OutputAsync("topic config unchosen"));

        await import.Source.OutputAsync("topic create shortened");
        await import.Target.OutputAsync("cluster config log.retention.ms=3d");
        await import.CopyAsync("shortened");
        await import.Target.OutputAsync("cluster config --reset log.retention.ms");
        Assert.Matches("retention.ms\t604800000\ttopic", await import.Target.OutputAsync("topic config shortened"));
    }

    [Theory]
    [InlineData("inside", 5_000_000_001, 1)]
    [InlineData("emptied", 6_000_000_000, 0)]
    public async Task The_copy_begins_and_ends_where_the_source_does(string topic, long start, int records)
    {
        byte[] batch = new RecordBatchBuilder { BaseOffset = new(5_000_000_000) }.Add(1, null, [65]).Add(2, null, [66]).Build();
        await import.PlantSourceAsync(topic, [batch], start: start);
        await using RunningImport running = import.Start(topic);
        await import.CaughtUpAsync(topic);

        await import.OutputAsync($"finish {topic} --quiet-for 0s");

        await import.AssertEqualAsync(topic, records);
        Assert.Matches($"\t{start}\t{start + records}\n", await import.Target.OutputAsync($"topic describe {topic}"));
    }

    [Fact]
    public async Task A_copy_that_has_only_its_first_hole_goes_on()
    {
        byte[] hole = new byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHole(hole, KafkaOffset.Zero, new(int.MaxValue - 1), LeaderEpoch.Unknown);
        await import.PlantSourceAsync("begun", [Batch("5000000000 a 1")], start: 5_000_000_000);
        await import.PlantCopyAsync("begun", [hole]);
        await import.CopyAsync("begun");
        await import.AssertEqualAsync("begun", records: 1);
    }

    [Theory]
    [InlineData("shorter", "0 a 1", "the source ends at offset 1, and the copy at 2")]
    [InlineData("regrown", "0 a 1,1 b 9,2 c 3", "no longer has the record that was copied to offset 1")]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_source_that_does_not_continue_the_copy_stops_the_topic(string topic, string source, string reason)
    {
        await import.PlantSourceAsync(topic, source.Split(',').Select(Batch));
        await import.PlantCopyAsync(topic, [Batch("0 a 1"), Batch("1 b 2")]);
        foreach (string command in (string[])["run", "status", "finish"]) await import.RefusedAsync($"{command} {topic}", reason);
        Assert.Equal(["1", "2"], (await import.Target.Broker.ReadAsync(topic)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_recreated_topic_stops_while_the_others_go_on()
    {
        await import.Source.OutputAsync("topic create again steady -p 1");
        await using RunningImport running = import.Start("again steady");
        await import.CaughtUpAsync("steady");

        await import.Source.OutputAsync("topic delete again");
        await import.RefusedAsync("status", "again: the source's topic was deleted");
        await import.Source.OutputAsync("topic create again -p 1");
        foreach (string topic in (string[])["again", "steady"]) await import.Source.OutputAsync($"produce {topic}", "new");
        await import.OutputAsync("finish steady --quiet-for 0s");

        Assert.Matches("again is stopped: the source's topic was deleted", (await running.EndAsync()).Errors);
        await import.RefusedAsync("status again", "deleted and created again");
        Assert.Empty(await import.Target.Broker.ReadAsync("again"));
        await import.AssertEqualAsync("steady", records: 1);
    }

    [Fact]
    public async Task A_topic_that_a_client_has_created_in_place_of_the_copy_is_not_called_finished()
    {
        await import.PlantSourceAsync("replaced", [Batch("0 a 1")]);
        await using RunningImport running = import.Start("replaced");
        await import.CaughtUpAsync("replaced");

        await import.Target.OutputAsync("topic delete replaced");
        await import.Target.OutputAsync("topic create replaced -p 1");

        Answer answer = await running.EndAsync();
        Assert.Matches("replaced is stopped: ", answer.Errors);
        Assert.Equal(1, answer.Code);
    }

    [Fact]
    public async Task A_copy_that_was_opened_during_the_run_is_finished_although_the_source_grows()
    {
        await import.PlantSourceAsync("opened", [Batch("0 a 1")]);
        await using RunningImport running = import.Start("opened");
        await import.CaughtUpAsync("opened");
        await import.OutputAsync("finish opened --quiet-for 0s");
        await import.Source.OutputAsync("produce opened", "late");
        Assert.Matches("opened is finished", (await running.EndAsync()).Errors);
    }

    [Fact]
    public async Task A_topic_that_gets_no_more_partitions_does_not_hold_up_the_others()
    {
        await using ChronikBroker small = await ChronikBroker.StartAsync(one => one.Settings["chronik.limits.partitions-per-broker"] = "9");
        string run = $"import run large modest --from {import.Source.Broker.BootstrapServers} -b {small.BootstrapServers}";
        await import.Source.OutputAsync("topic create large modest -p 1");
        await using RunningImport running = new(stop => import.Target.RunAsync(run, stop: stop));
        await ListsAsync("large\t1\t1\nmodest\t1\t1\n");

        await import.Source.OutputAsync("topic partitions large 10");
        await import.Source.OutputAsync("topic partitions modest 2");

        await ListsAsync("large\t1\t1\nmodest\t2\t1\n");

        Task ListsAsync(string topics) =>
            Eventually.GetAsync(() => import.Target.OutputAsync($"topic list -b {small.BootstrapServers}"), text => text == topics);
    }

    [Theory]
    [InlineData("key", "delete", "0 x 1,1 a 2,2 b 3,3 b -", "at offset 0, the keys differ")]
    [InlineData("value", "delete", "0 a 1,1 a 9,2 b 3,3 b -", "at offset 1, the values differ")]
    [InlineData("time", "delete", "0 a 1 7,1 a 2,2 b 3,3 b -", "at offset 0, the times differ")]
    [InlineData("header", "delete", "0 a 1 1 h,1 a 2,2 b 3,3 b -", "at offset 0, the headers differ")]
    [InlineData("missing", "delete", "1 a 2,2 b 3,3 b -", "only the source has the record at offset 0")]
    [InlineData("cleaned", "compact", "1 a 2", null)]
    [InlineData("stale", "compact", "0 a 1", "a key's last value differs: see offset 1")]
    [InlineData("undead", "compact", "1 a 2,2 b 3", "a key's last value differs: see offset 2")]
    [InlineData("extra", "compact", "1 a 2,4 c 4", "a key's last value differs: see offset 4")]
    public async Task Verify_finds_a_planted_difference(string topic, string policy, string copy, string? difference)
    {
        await import.PlantSourceAsync(topic, "0 a 1,1 a 2,2 b 3,3 b -,9 z 9".Split(',').Select(Batch), policy);
        await import.PlantCopyAsync(topic, $"{copy},9 z 9".Split(',').Select(Batch));
        if (difference is null) Assert.Equal($"{topic}\t2\tequal\n", await import.OutputAsync($"verify {topic}"));
        else await import.RefusedAsync($"verify {topic}", difference);
        if (difference is null || policy != "compact") return;
        foreach (string command in (string[])["status", "finish"]) await import.RefusedAsync($"{command} {topic}", difference);
    }

    [Fact]
    public async Task Verify_says_that_an_equal_copy_is_not_complete()
    {
        await import.PlantSourceAsync("half", [Batch("0 a 1"), Batch("1 b 2")]);
        await import.PlantCopyAsync("half", [Batch("0 a 1")]);
        await import.Source.OutputAsync("topic partitions half 2");
        Answer answer = await import.Target.RunAsync($"import verify half --from {import.Source.Broker.BootstrapServers}");
        Assert.Equal((0, "half\t1\tequal\n"), (answer.Code, answer.Output));
        Assert.Matches("(?s)half: the copy still lacks 1 offset.*lacks the partitions from 1 on", answer.Errors);
    }

    [Fact]
    public async Task The_broker_takes_batches_only_from_the_topics_source_and_at_its_end()
    {
        await import.Target.OutputAsync("topic create guarded -p 1 -c chronik.import.source=x -c retention.ms=-1");
        await AppendAsync(import.Target, "guarded", "x", [Batch("0 a 1")]);
        Assert.Equal(KafkaError.OffsetOutOfRange, await ErrorAsync("x", "0 b 1,1 b 2", end: 0));
        Assert.Equal(KafkaError.OffsetOutOfRange, await ErrorAsync("x", "2 a 1", end: 2));
        Assert.Equal(KafkaError.PolicyViolation, await ErrorAsync("y", "1 a 1", end: 1));
        await import.Target.RefusedAsync("topic config guarded chronik.import.source=y", "can only be removed");

        await import.Target.OutputAsync("topic config guarded --reset chronik.import.source");
        await import.Target.OutputAsync("produce guarded", "own");
        Assert.Equal(KafkaError.PolicyViolation, await ErrorAsync("x", "2 a 1", end: 2));
        await import.Target.RefusedAsync("topic config guarded chronik.import.source=x", "is set when a topic is created");

        async Task<KafkaError> ErrorAsync(string source, string records, long end) => (await Assert.ThrowsAsync<ClientException>(
            () => AppendAsync(import.Target, "guarded", source, records.Split(',').Select(Batch), end))).Error;
    }

    [Fact]
    public async Task Status_says_when_the_copy_keeps_less_than_the_source()
    {
        await import.PlantSourceAsync("kept", [Batch("0 a 1")]);
        await import.CopyAsync("kept");
        await import.Target.OutputAsync("topic config kept retention.bytes=5");
        await import.Target.OutputAsync("topic empty kept");
        Answer answer = await import.Target.RunAsync($"import status kept --from {import.Source.Broker.BootstrapServers}");
        Assert.Matches("(?s)retention.bytes is 5 here, and -1 at the source.*the offsets 0 to 0 are deleted here", answer.Errors);
    }

    [Fact]
    public async Task What_cannot_be_imported_is_refused_with_its_cause()
    {
        await import.Source.OutputAsync("topic create versioned -c key.index=versions");
        await import.RefusedAsync("run versioned", "key.index=versions cannot be imported");
        await import.PlantSourceAsync("taken", [Batch("0 a 1")]);
        await import.Target.OutputAsync("topic create taken");
        await import.RefusedAsync("run taken", "it exists here, and is not being imported");
        await import.RefusedAsync("run nowhere", "the source has no such topic");
        await import.Target.RefusedAsync($"import plan --from {import.Target.Broker.BootstrapServers}", "the cluster that gets the copy");
    }
}
