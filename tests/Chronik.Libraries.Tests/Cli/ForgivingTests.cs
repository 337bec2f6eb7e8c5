using System.CommandLine;
using System.Text;

namespace Chronik.Cli.Tests;

/// <summary>What the commands do about mistakes, and before they destroy something.</summary>
public sealed class ForgivingTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("topic create t -p three", "-p three: must be a whole number")]
    [InlineData("topic create t -r 99999", "-r 99999: is too large")]
    [InlineData("topic partitions t many", "COUNT many: must be a whole number")]
    [InlineData("consume t -p 1 -p x", "-p x: must be a whole number")]
    [InlineData("produce t -z zip", "-z zip: must be one of none, gzip, snappy, lz4, zstd")]
    [InlineData("topic create t -c retention.ms=7x", "one of the units ms, s, m, h, d, w")]
    [InlineData("topic produce t", "did you mean `chronik produce TOPIC`?")]
    [InlineData("topic add-partitions t -n 2", "did you mean `chronik topic partitions TOPIC COUNT`?")]
    [InlineData("consume t --from-beginning", "starts at the beginning by itself")]
    [InlineData("topic list --bootstrap-server h:1", "name brokers with -b HOST:PORT")]
    [InlineData("topic delete -r a)|(b", "is not a supported regular expression")]
    public async Task A_mistake_gets_one_line_that_says_what_to_write(string command, string message)
    {
        Answer answer = await chronik.RunAsync(command);
        Assert.Contains(message, Assert.Single(answer.Errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Usage, answer.Code);
    }

    [Fact]
    public async Task Every_command_has_help_and_no_text_names_a_type()
    {
        using Terminal terminal = new(Stream.Null, Stream.Null, new StringWriter());
        foreach ((string path, Command command) in Below("", CommandTree.Create(terminal)))
        {
            string help = await chronik.OutputAsync($"{path} --help");
            Assert.Contains($"Usage:\n  chronik {path}", help, StringComparison.Ordinal);
            Assert.DoesNotMatch(@"System\.|default: -1", help);
            foreach (Option option in command.Options.Where(one => one.ValueType != typeof(bool)))
            {
                string[] args = [.. path.Split(' '), .. command.Arguments.Select(_ => "1"), option.Name, "?"];
                Assert.DoesNotMatch(@"System\.|Chronik\.|\n", Misuse.FindUsageError(CommandTree.Create(terminal).Parse(args), args) ?? "");
            }
        }

        Assert.Equal(await chronik.OutputAsync("topic --help"), await chronik.OutputAsync("topic help"));
    }

    [Fact]
    public async Task A_topic_takes_units_and_may_exist()
    {
        await chronik.OutputAsync("topic create units -c retention.ms=7d -c retention.bytes=1GB --if-not-exists");
        Assert.Equal("units exists already\n", await chronik.OutputAsync("topic create units --if-not-exists"));
        Assert.Equal(1, (await chronik.RunAsync("topic create units")).Code);
        Assert.Matches("\"1000000000\".*\"604800000\"", await chronik.OutputAsync("topic describe units --json"));
        foreach (string command in (string[])["topic describe unit", "topic delete unit", "topic empty unit", "consume unit"])
            Assert.EndsWith(" Did you mean units?\n", (await chronik.RunAsync(command)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pattern_deletes_topics_whose_whole_name_matches()
    {
        await chronik.OutputAsync("topic create test-a test-b my-test-c");
        Assert.Equal("test-a\ntest-b\n", await chronik.OutputAsync("topic delete --regex test-.* --dry-run"));
        Assert.Contains("add --regex", (await chronik.RunAsync("topic delete test-*")).Errors, StringComparison.Ordinal);
        await chronik.OutputAsync("topic delete --regex test-.*");
        Assert.Equal("my-test-c\n", await chronik.OutputAsync("topic delete --regex .*test.* --dry-run"));
        Assert.Equal(1, (await chronik.RunAsync("topic delete --regex test-.*")).Code);
    }

    [Fact]
    public async Task A_person_is_asked_before_records_are_deleted()
    {
        await chronik.OutputAsync("topic create asked -p 1");
        await chronik.OutputAsync("produce asked", "tea\n");
        Assert.Equal("Delete all records of asked? [y/N] chronik: nothing is changed\n", await AnswerAsync("topic empty asked", "\n"));
        Assert.EndsWith("nothing is changed\n", await AnswerAsync("topic delete asked", "no\n"), StringComparison.Ordinal);
        Assert.Equal("tea\n", await chronik.OutputAsync("consume asked"));
        Assert.Equal("", await AnswerAsync("topic empty asked --yes", ""));
        Assert.Equal("", await chronik.OutputAsync("consume asked"));
        await AnswerAsync("topic delete asked", "y\n");
        Assert.DoesNotContain("asked", await chronik.OutputAsync("topic list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_script_that_runs_in_a_terminal_is_not_asked()
    {
        await chronik.OutputAsync("topic create scripted-a scripted-b");
        Assert.Equal("", await AnswerAsync("topic delete scripted-a", "", CommandSource.Unknown));
        Assert.Contains("[y/N]", await AnswerAsync("topic delete -r scripted-.", "", CommandSource.Unknown), StringComparison.Ordinal);
        Assert.Equal("", await AnswerAsync("topic delete -r scripted-.", "", CommandSource.Script));
        Assert.DoesNotContain("scripted", await chronik.OutputAsync("topic list"), StringComparison.Ordinal);
    }

    private static IEnumerable<(string Path, Command Command)> Below(string path, Command parent) => parent.Subcommands.SelectMany(
        command => Below($"{path}{command.Name} ", command).Prepend((path + command.Name, command)));

    /// <summary>Runs a command in a terminal; returns its questions and errors.</summary>
    private async Task<string> AnswerAsync(string command, string typed, CommandSource source = CommandSource.Person)
    {
        StringWriter errors = new();
        using Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(typed)), Stream.Null, errors)
        {
            IsInputTyped = true,
            AreErrorsSeen = true,
            Source = source,
        };
        await CommandTree.RunAsync([.. command.Split(' '), "-b", chronik.Broker.BootstrapServers], terminal);
        return errors.ToString();
    }
}
