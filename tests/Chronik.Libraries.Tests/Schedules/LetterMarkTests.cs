using System.Text;
using Chronik.Admin;
using Chronik.Cli;
using Chronik.Cli.Tests;
using Chronik.Testing;

namespace Chronik.Schedules.Tests;

[Collection(SecuredBroker.Name)]
public sealed class LetterMarkTests(SecuredFixture broker) : LetterRig(broker)
{
    [Fact]
    public async Task Alternating_letters_are_counted_and_dismissed_by_group()
    {
        await CreateAsync();
        await WriteAsync(Enumerable.Range(0, 12_000).Select(i => Letter(i % 2 == 0 ? "a" : "b", i, "x")));
        await CountsAsync(10_000, isPartial: true);
        Assert.StartsWith("Would dismiss 12,000", await Broker.OutputAsync($"{Dismiss} --all --dry-run"));
        Assert.Equal("a\t6000\nb\t6000\n", await CountAsync());
        await Broker.OutputAsync($"{Dismiss} --all --group b");
        Assert.Equal("a\t6000\n", await CountAsync());
        await Broker.OutputAsync($"{Dismiss} -p 0 --from 1");
        await CountsAsync(1, isPartial: false);
        Assert.Equal("", await JobsAsync());

        Task CountsAsync(long count, bool isPartial) => Broker.UseAsync(Admin, async kafka =>
        {
            OpenLetters open = await OpenLetters.CountAsync(kafka, Letters);
            Assert.Equal((count, isPartial), (open.Count, open.IsPartial));
        });
    }

    [Fact]
    public async Task No_record_is_sent_whose_mark_does_not_fit()
    {
        await CreateAsync();

        // Each group needs its own range behind the first letter, which stays open.
        await WriteAsync([Record(null, "no letter"), .. Enumerable.Range(0, 400).Select(i => Letter($"g{i}", i, $"{i}"))]);
        await Broker.FailsAsync($"{Resend} --all", 1, "too many open letters");
        await Broker.FailsAsync($"{Resend} --all --dismiss-refused", 1, "dismisses 1 letter");
        Assert.Equal((string.Concat(Enumerable.Range(0, 400).Select(i => $"{i}\n")), ""), (await JobsAsync(), await CountAsync()));
    }

    [Fact]
    public async Task Only_one_run_at_a_time_changes_the_marks()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea")]);
        await Broker.UseAsync(Admin, async kafka =>
        {
            await using MarkEditor other = await MarkEditor.OpenAsync(kafka, Letters, isDry: false);
            await Broker.FailsAsync($"{Resend} --all", 1, "Someone else");
            Assert.Equal(("", "a\t1\n"), (await JobsAsync(), await CountAsync()));
        });
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Broker.RunAsync($"{Resend} --all")));
        Assert.Equal("tea\n", await JobsAsync());
    }

    [Fact]
    public async Task A_user_without_the_group_lists_and_sends_but_does_not_mark()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea")]);
        Login team = await Broker.CreateTeamAsync(Team);
        await Broker.FailsAsync($"dead-letter list {Letters}", 0, "lack Describe on the group", login: team);
        await Broker.FailsAsync($"{Resend} --all --only-failed-group", 0, "a second run sends them again", login: team);
        await Broker.FailsAsync($"{Dismiss} --all", 1, $"Read on the group chronik.letters.{Letters}", login: team);
        Assert.Equal(("tea\n", "a\t1\n"), (await JobsAsync(), await CountAsync()));
        await Broker.OutputAsync($"acl allow {Team} --operation Read --group chronik.letters.{Letters}");
        await Broker.OutputAsync($"{Dismiss} --all", login: team);
        Assert.Equal("", await CountAsync());
    }

    [Fact]
    public async Task Marks_outlive_the_offsets_of_other_groups()
    {
        await using ChronikBroker own = await ChronikBroker.StartAsync();
        await RunAsync("topic create dlq.old -c retention.ms=-1");
        await RunAsync("produce dlq.old");
        await RunAsync("dead-letter dismiss dlq.old --all");
        await RunAsync("group reset reader --topic dlq.old --to end --kind consumer --execute");
        await Eventually.TrueAsync(async () =>
        {
            own.AdvanceTime(TimeSpan.FromDays(8));
            return !(await RunAsync("group list")).Contains("reader", StringComparison.Ordinal);
        });
        Assert.Contains("\thandled\t", await RunAsync("dead-letter list dlq.old --handled"));

        async Task<string> RunAsync(string command)
        {
            MemoryStream output = new();
            using Terminal terminal = new(new MemoryStream([.. "tea"u8]), output, TextWriter.Null);
            Assert.Equal(0, await CommandTree.RunAsync([.. command.Split(' '), "-b", own.BootstrapServers], terminal));
            return Encoding.UTF8.GetString(output.ToArray());
        }
    }

    [Fact]
    public void Marks_hold_only_for_their_own_topic_and_version()
    {
        Guid id = Guid.NewGuid();
        Assert.Equal(7, PartitionMarks.Parse(id, 7, $"1;{id:N};0+7")!.HandledOffsets.FirstMissing);
        Assert.True(PartitionMarks.Parse(Guid.NewGuid(), 7, $"1;{id:N};0+7")!.IsEmpty);
        Assert.Null(PartitionMarks.Parse(id, 7, $"2;{id:N};0+7"));
        Assert.Null(PartitionMarks.Parse(id, 7, $"1;{id:N};1+{long.MaxValue}"));
    }

    [Fact]
    public void Random_walks_mark_exactly_the_chosen_letters()
    {
        Random random = new(1);
        for (int round = 0; round < 200; round++)
        {
            DeadLetter[] letters =
                [.. Enumerable.Range(0, 40).Select(i => new DeadLetter(0, i, 0, null, $"{random.Next(3)}", 1, null, HasCopy: true))];
            HashSet<DeadLetter> handled = [];
            PartitionMarks marks = new(Guid.Empty);
            while (handled.Count < letters.Length)
            {
                int from = Math.Max(0, random.Next(-10, letters.Length));
                MarkWalk walk = new(marks, from);
                foreach (DeadLetter letter in letters.Skip(from).Take(random.Next(50))
                    .Where(one => !marks.HandledOffsets.Contains(one.Offset)))
                    walk.Pass(letter, random.Next(3) == 0 && handled.Add(letter));
                marks = PartitionMarks.Parse(Guid.Empty, marks.HandledOffsets.FirstMissing, marks.Pack())!;
                Assert.Equal(letters.Where(handled.Contains), letters.Where(marks.IsMarked));
            }
        }
    }
}
