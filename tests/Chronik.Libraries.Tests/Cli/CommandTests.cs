using System.Text.RegularExpressions;
using Chronik.Testing;
using Confluent.Kafka;

namespace Chronik.Cli.Tests;

public sealed class CommandTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_topic_is_created_described_changed_grown_and_deleted()
    {
        await chronik.OutputAsync("topic create shop -p 2 -c retention.ms=3600000");
        Assert.Contains("shop\t2\t1\n", await chronik.OutputAsync("topic list"), StringComparison.Ordinal);
        Assert.Equal("0\t1\t1\t1\t0\t0\n1\t1\t1\t1\t0\t0\n", await chronik.OutputAsync("topic describe shop"));
        Assert.Contains("\"settings\":[{\"name\":\"retention.ms\",\"value\":\"3600000\",\"source\":\"topic\"}]",
            await chronik.OutputAsync("topic describe shop --json"), StringComparison.Ordinal);
        Assert.Equal("cleanup.policy\tcompact\ttopic\n", await chronik.OutputAsync("topic config shop cleanup.policy=compact"));
        Assert.Equal("cleanup.policy\tdelete\tdefault\n", await chronik.OutputAsync("topic config shop --reset cleanup.policy"));
        await chronik.OutputAsync("topic partitions shop 3");
        Assert.Matches("(?m)^TOPIC +PARTITIONS +REPLICAS$(.*\n)*shop +3 +1$", await chronik.OutputAsync("topic list", isPerson: true));
        await chronik.OutputAsync("topic delete shop");
        Assert.DoesNotContain("shop\t", await chronik.OutputAsync("topic list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_are_written_and_read_with_all_fields()
    {
        await chronik.OutputAsync("topic create records -p 1");
        await chronik.OutputAsync("produce records -K : -H trace=1 -z zstd", "anna:tea\nbert:\nanna:milk");
        Assert.Equal("tea\n\nmilk\n", await chronik.OutputAsync("consume records"));
        Assert.Equal("0\t0\ttrace=1\tanna=tea\n", await chronik.OutputAsync("consume records -n 1 -K = --offsets --headers"));
        Assert.Equal("milk\n", await chronik.OutputAsync("consume records -o -1"));
        Assert.Equal("tea\n\nmilk\n", await chronik.OutputAsync("consume records -o 1h"));
        Assert.Equal(string.Empty, await chronik.OutputAsync("consume records -o 2099-01-01"));
    }

    [Fact]
    public async Task Records_read_as_JSON_can_be_written_again()
    {
        const string Written = """
            {"partition":0,"offset":0,"timestamp":1,"key":"a","value":"ä"}
            {"partition":0,"offset":1,"timestamp":2,"key":null,"value":null,"headers":[{"key":"h","valueBase64":"/w=="}]}

            """;
        await chronik.OutputAsync("topic create json -p 1 -c retention.ms=-1");
        await chronik.OutputAsync("produce json --json", Written);
        Assert.Equal(Written, await chronik.OutputAsync("consume json --json"));
        await chronik.OutputAsync("produce json --json", """{"value":{"goods":"tea"}}""");
        Assert.Equal("{\"goods\":\"tea\"}\n", await chronik.OutputAsync("consume json -o 2"));
    }

    [Fact]
    public async Task A_group_continues_at_its_offsets_and_can_be_moved()
    {
        await chronik.OutputAsync("topic create work -p 1");
        await chronik.OutputAsync("produce work", "one\ntwo\nthree\n");
        Assert.Equal("one\n", await chronik.OutputAsync("consume work -g crew -n 1"));
        Assert.Equal("work\t0\t1\t3\t2\t-\n", await chronik.OutputAsync("group describe crew"));
        Assert.Equal("two\nthree\n", await chronik.OutputAsync("consume work -g crew"));
        Assert.Contains("crew\tEmpty\n", await chronik.OutputAsync("group list"), StringComparison.Ordinal);

        Answer shown = await chronik.RunAsync("group reset crew --to start");
        Assert.Equal(new Answer(0, "work\t0\t3\t0\n", "Nothing has changed yet. Add --execute to move the group.\n"), shown);
        Assert.Equal("work\t0\t3\t3\t0\t-\n", await chronik.OutputAsync("group describe crew"));
        await chronik.OutputAsync("group reset crew --to 2 --execute");
        Assert.Equal("three\n", await chronik.OutputAsync("consume work -g crew"));
        await chronik.OutputAsync("group delete crew");
        Assert.Equal(1, (await chronik.RunAsync("group describe crew")).Code);
    }

    [Theory]
    [InlineData("mover", "--group")]
    [InlineData("sharer", "--share-group")]
    public async Task A_group_loses_the_offsets_of_one_topic_and_keeps_the_others(string group, string option)
    {
        if (option == "--share-group") await chronik.OutputAsync($"group config {group} share.auto.offset.reset=earliest");
        foreach (string topic in (string[])[$"{group}-old", $"{group}-new"])
        {
            await chronik.OutputAsync($"topic create {topic} -p 1");
            await chronik.OutputAsync($"produce {topic}", "one\n");
            await chronik.OutputAsync($"consume {topic} {option} {group} -n 1");
        }

        await chronik.OutputAsync($"group delete-offsets {group} {group}-old");
        Assert.Equal($"{group}-new\t0\t1\t1\t0\t-\n", await chronik.OutputAsync($"group describe {group}"));
        await chronik.RefusedAsync($"group delete-offsets {group} {group}-old", "has no offsets of");
        await chronik.RefusedAsync($"group delete-offsets no-{group} {group}-new", "there is no such group");

        using CancellationTokenSource stop = new();
        Task<Answer> member = chronik.RunAsync($"consume {group}-new {option} {group} --follow", stop: stop.Token);
        await Eventually.TrueAsync(async () => (await chronik.OutputAsync("group list")).Contains($"{group}\tStable"));
        await chronik.RefusedAsync($"group delete-offsets {group} {group}-new", "Stop (it|them) first");
        await stop.CancelAsync();
        await member;
    }

    [Fact]
    public async Task Members_of_a_group_share_partitions_and_commit_when_stopped()
    {
        await chronik.OutputAsync("topic create shared -p 2");
        using CancellationTokenSource stop = new();
        Task<Answer>[] members =
            [.. Enumerable.Range(0, 2).Select(_ => chronik.RunAsync("consume shared -g pair --follow", stop: stop.Token))];
        await Eventually.GetAsync(
            () => chronik.RunAsync("group describe pair --json"), // Fails until the first member has joined.
            answer => Regex.IsMatch(answer.Output, "\"Stable\"(.*\"partitions\":\\[{[^}]*}]){2}")); // Each has one partition.
        await chronik.OutputAsync("produce shared -p 0", "left\n");
        await chronik.OutputAsync("produce shared -p 1", "right\n");
        await Eventually.GetAsync(() => chronik.OutputAsync("group describe pair"), rows => rows.Split("\t1\t1\t0\t").Length >= 3);
        await stop.CancelAsync();
        Answer[] answers = await Task.WhenAll(members);
        Assert.Equal(["left\n", "right\n"], answers.Select(answer => answer.Output).Order());
        Assert.All(answers, answer => Assert.Equal(0, answer.Code));
        Assert.Contains("pair\tEmpty\n", await chronik.OutputAsync("group list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_group_lists_its_members_with_and_without_partitions()
    {
        await chronik.OutputAsync("topic create narrow -p 1");
        using CancellationTokenSource stop = new();
        Task<Answer>[] members =
            [.. Enumerable.Range(0, 2).Select(_ => chronik.RunAsync("consume narrow -g crowd --follow", stop: stop.Token))];
        string shown = await Eventually.GetAsync(
            async () => (await chronik.RunAsync("group describe crowd", isPerson: true)).Output, // Fails until the first member has joined.
            text => text.Contains("narrow-0", StringComparison.Ordinal) && text.Contains("no partition", StringComparison.Ordinal));
        Assert.Matches(@"(?m)^MEMBER +READS$", shown);
        Assert.Matches(@"(?m)^REBALANCED +CAUSE +CLIENT +HOST +MEMBER +REASON\r?\n\d+ s ago +joined ", shown);
        Assert.Contains("\"cause\":\"joined\"", await chronik.OutputAsync("group describe crowd --json"));
        Assert.Contains(
            "\"partitions\":[{\"topic\":\"narrow\",\"partition\":0}]", await chronik.OutputAsync("group describe crowd --json"));
        await stop.CancelAsync();
        await Task.WhenAll(members);
    }

    [Fact]
    public async Task An_unknown_setting_is_refused_with_the_closest_name()
    {
        await chronik.OutputAsync("topic create set -p 1");
        foreach (string command in (string[])["topic config set retention=3", "topic create other -c retention=3"])
            Assert.Contains("retention; did you mean retention.ms?", (await chronik.RunAsync(command)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_clock_that_is_ahead_is_reported_with_readable_times()
    {
        await chronik.OutputAsync("topic create early -p 1");
        Answer answer = await chronik.RunAsync("produce early --json", "{\"value\":1,\"timestamp\":\"2099-01-01T00:00Z\"}");
        Assert.Matches(
            @"time 2099-01-01T00:00:00\.000Z, and the latest allowed is 20\d\d-.*Z \(message\.timestamp\.after\.max\.ms\): is the producer",
            answer.Errors);
        Assert.EndsWith(" Records written: 0.\n", answer.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("topic describe nothing", 1, "there is no such topic. `chronik topic list`")]
    [InlineData("topic create a/b", 1, "a topic's name has letters")]
    [InlineData("topic describe --wrong", 2, "there is no option --wrong")]
    [InlineData("consume nothing -o soon", 2, "soon is not a position")]
    [InlineData("produce nothing -k a -K b", 2, "leave one of them out")]
    [InlineData("produce nothing -K b --json", 2, "each line names its key")]
    [InlineData("produce nothing -H trace", 2, "trace: a header is given as NAME=VALUE")]
    [InlineData("topic describe nothing -n 3", 2, "there is no option -n")]
    [InlineData("topic lits", 2, "list")]
    [InlineData("topic list -b 127.0.0.1:1", 1, "no broker answers. 127.0.0.1:1: ")]
    [InlineData("topic list -b PLAINTEXT://127.0.0.1:1", 1, "127.0.0.1:1: Connection refused")]
    public async Task Errors_say_what_to_do(string command, int code, string advice)
    {
        Answer answer = await chronik.RunAsync(command);
        Assert.Equal(code, answer.Code);
        Assert.Contains(advice, answer.Errors + answer.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lines_may_be_those_of_Windows()
    {
        await chronik.OutputAsync("topic create windows -p 1");
        await chronik.OutputAsync("produce windows", "\uFEFFtea\r\nmilk\r\n");
        Assert.Equal("tea\nmilk\n", await chronik.OutputAsync("consume windows"));
    }

    [Fact]
    public async Task Lines_before_a_bad_one_are_written()
    {
        await chronik.OutputAsync("topic create half -p 1");
        Answer answer = await chronik.RunAsync("produce half -K :", "anna:tea\nbert\ncleo:milk\n");
        Assert.Equal(new Answer(1, "", "chronik: line 2 has no : between key and value. Records written: 1.\n"), answer);
        Assert.Equal("tea\n", await chronik.OutputAsync("consume half"));
    }

    [Fact]
    public async Task Successes_and_refusals_are_both_reported()
    {
        Answer answer = await chronik.RunAsync("topic create a/b good");
        Assert.Equal(1, answer.Code);
        Assert.StartsWith("good is created", answer.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_partition_is_refused()
    {
        await chronik.OutputAsync("topic create single -p 1");
        await chronik.OutputAsync("produce single", "tea\n");
        await chronik.OutputAsync("consume single -g few");
        foreach (string command in (string[])["consume single -p 9", "produce single -p 9", "group reset few --to 0 -p 9 --execute"])
            Assert.Contains("no partition 9", (await chronik.RunAsync(command)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_group_with_commits_reports_that_a_start_position_has_no_effect()
    {
        await chronik.OutputAsync("topic create told -p 1");
        await chronik.OutputAsync("produce told", "tea\nmilk\n");
        Assert.Equal(string.Empty, (await chronik.RunAsync("consume told -g keen -n 1 -o start")).Errors);
        Answer answer = await chronik.RunAsync("consume told -g keen -o start");
        Assert.Equal("milk\n", answer.Output);
        Assert.StartsWith("keen continues at its committed offsets", answer.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(32, 0)] // EPIPE: the reader has closed the pipe.
    [InlineData(28, 1)] // ENOSPC
    public async Task Unwritable_output_is_an_error_unless_the_reader_has_closed_it(int error, int code)
    {
        await chronik.OutputAsync($"topic create output{error} -p 1");
        await chronik.OutputAsync($"produce output{error}", "tea\n");
        foreach (string command in (string[])[$"consume output{error}", $"consume output{error} -g left{error}", "topic list"])
            Assert.Equal(code, (await chronik.RunToAsync(command, new BrokenStream(error))).Code);
        Assert.Contains($"left{error}\tEmpty\n", await chronik.OutputAsync("group list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_continues_after_a_lost_connection()
    {
        await chronik.OutputAsync("topic create lossy -p 1");
        foreach (string api in (string[])["Produce", "InitProducerId"])
        {
            chronik.Broker.DropNextAnswer(api);
            await chronik.OutputAsync("produce lossy", "tea\n");
        }

        foreach (string api in (string[])["Fetch", "ListOffsets"])
        {
            chronik.Broker.DropNextAnswer(api);
            Assert.Equal("tea\ntea\n", await chronik.OutputAsync("consume lossy"));
        }

        chronik.Broker.DropNextAnswer("OffsetCommit");
        Assert.Equal("tea\ntea\n", await chronik.OutputAsync("consume lossy -g lossy"));
        chronik.Broker.DropNextAnswer("DeleteGroups");
        await chronik.OutputAsync("group delete lossy");
    }

    [Fact]
    public async Task A_group_starts_at_the_beginning_when_its_offset_does_not_exist()
    {
        await chronik.OutputAsync("topic create again -p 1");
        await chronik.OutputAsync("produce again", "tea\n");
        ConsumerConfig config = new() { BootstrapServers = chronik.Broker.BootstrapServers, GroupId = "again" };
        using (IConsumer<Ignore, Ignore> other = new ConsumerBuilder<Ignore, Ignore>(config).Build())
            other.Commit([new TopicPartitionOffset("again", 0, 100)]);
        Assert.Equal("tea\n", await chronik.OutputAsync("consume again -g again -f -n 1"));
        Assert.Contains(chronik.Broker.Requests, request => request.Api == "Fetch" && request.Errors.Contains("OffsetOutOfRange"));
    }

    [Fact]
    public async Task Reading_continues_with_another_leader()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync("moved");
        await cluster.ProduceAsync("moved", null, "before");
        await chronik.OutputAsync($"topic create alone -p 3 -r 1 -b {cluster.BootstrapServers}");
        int leader = await cluster.LeaderOfAsync("moved");
        Task<Answer> reading = chronik.RunAsync($"consume moved -f -n 2 -b {cluster.BootstrapServers}");
        await Eventually.TrueAsync(() => cluster.RequestsOf(leader).Any(request => request is { Api: "Fetch", ClientId: "chronik-cli" }));
        await cluster.LoseNodeAsync(leader);
        await chronik.OutputAsync($"produce moved -b {cluster.BootstrapServers}", "after\n");
        Assert.Equal(new Answer(0, "before\nafter\n", ""), await reading);

        // A partition without a leader does not affect the others.
        Answer described = await Eventually.GetAsync(
            () => chronik.RunAsync($"topic describe alone --timeout 1 -b {cluster.BootstrapServers}"),
            answer => answer.Output.Contains("\t-\t-\n", StringComparison.Ordinal));
        string[] rows = described.Output.Split('\n');
        int led = Array.FindIndex(rows, row => !row.Contains("\t-", StringComparison.Ordinal));
        Assert.Equal(string.Empty, await chronik.OutputAsync($"consume alone -p {led} -b {cluster.BootstrapServers}"));
    }

    [Fact]
    public async Task A_topic_that_no_broker_creates_is_named()
    {
        await using ChronikBroker strict =
            await ChronikBroker.StartAsync(options => options.Settings["chronik.broker.auto.create.topics.enable"] = "false");
        Answer answer = await chronik.RunAsync($"produce nosuch --timeout 0.5 -b {strict.BootstrapServers}", "tea\n");
        Assert.Equal(1, answer.Code);
        Assert.Contains("Use `chronik topic create nosuch`", answer.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_shell_completes_commands()
    {
        string[] typed = ["completion", "--line", "chronik group d", "--position", "15"];
        StringWriter errors = new();
        MemoryStream output = new();
        using (Terminal terminal = new(Stream.Null, output, errors)) await CommandTree.RunAsync(typed, terminal);
        Assert.Equal(["delete", "delete-offsets", "describe"], System.Text.Encoding.UTF8.GetString(output.ToArray()).Split('\n')[..3]);
        foreach (string shell in (string[])["bash", "zsh", "powershell"])
            Assert.Contains("chronik completion --line", await chronik.OutputAsync($"completion {shell}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("chronik local re", "restart")]
    [InlineData("chronik take-over --y", "--yes")]
    [InlineData("chronik --node", "--node-id")]
    public async Task The_shell_completes_the_commands_outside_the_tree(string line, string expected)
    {
        MemoryStream output = new();
        using (Terminal terminal = new(Stream.Null, output, new StringWriter()))
            await CommandTree.RunAsync(["completion", "--line", line, "--position", $"{line.Length}"], terminal);
        Assert.Contains(expected, System.Text.Encoding.UTF8.GetString(output.ToArray()).Split('\n'));
    }

    private sealed class BrokenStream(int error) : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer) => throw new IOException("it is broken", error);

        public override void Write(byte[] buffer, int offset, int count) => throw new IOException("it is broken", error);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            throw new IOException("it is broken", error);
    }
}
