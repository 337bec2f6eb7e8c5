using System.Globalization;
using System.Text.RegularExpressions;
using Chronik.Admin;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary><c>import status</c> finds what <c>import finish</c> would find, and what happens at the source afterwards.</summary>
public sealed class ImportStatusTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Fact]
    public async Task A_late_record_is_found_although_this_cluster_has_deleted_its_own_at_that_offset()
    {
        await import.Source.OutputAsync("topic create late -p 1");
        await import.Source.OutputAsync("produce late", "a");
        await import.CopyAsync("late");
        await import.OutputAsync("finish late --quiet-for 0s");
        await import.Target.OutputAsync("produce late", "b\nc");
        await import.Target.OutputAsync("topic empty late");
        Assert.StartsWith("late\tfinished", await import.OutputAsync("status late"), StringComparison.Ordinal);

        await import.Source.OutputAsync("produce late", "x\ny");

        await import.RefusedAsync("status late", "the source's record at offset 1 is not here, and the source ends at 3");
        await import.Target.OutputAsync("topic config late chronik.import.ends=3");
        await import.OutputAsync("status late");
    }

    [Fact]
    public async Task A_compacted_copy_is_compared_only_if_it_may_have_missed_a_tombstone()
    {
        await import.PlantSourceAsync("undead", [Batch("1 b 2"), Batch("3 c 3")], "compact");
        await import.PlantCopyAsync("undead", [Batch("0 a 1"), Batch("1 b 2"), Batch("3 c 3")]);
        await CommitAsync(import.Source, "cache", "undead", 0);
        await SetExactTimeAsync("undead", TimeSpan.FromHours(11));
        await import.OutputAsync("status undead");

        await SetExactTimeAsync("undead", TimeSpan.FromHours(13));
        await import.Source.OutputAsync("topic config undead delete.retention.ms=7d"); // That is too late.

        await import.OutputAsync("status undead --no-verify");
        foreach (string command in (string[])["status undead", "group cache"])
            await import.RefusedAsync(command, "a key's last value differs: see offset 0 of the copy. `chronik import restart`");
        await CommitAsync(import.Target, "moved", "undead", 4); // Going back would not bring it the tombstone.
        await import.OutputAsync("restart undead");
        await import.CopyAsync("undead");
        await import.AssertEqualAsync("undead", records: 2);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task An_importer_vouches_for_a_copy_that_it_has_begun_or_continues_in_time()
    {
        long began = NowMs;
        await import.PlantSourceAsync("watched", [Batch("0 a 1")], "compact");
        await using RunningImport running = import.Start("watched");
        await Eventually.GetAsync(() => ExactTimeAsync("watched"), at => at >= began);

        await SetExactTimeAsync("watched", TimeSpan.FromHours(11));

        await Eventually.GetAsync(() => ExactTimeAsync("watched"), at => at >= began);
    }

    [Theory]
    [InlineData("paused", 13, "0 a 1,1 b 2,2 c 3")]
    [InlineData("cleaned", 1, "0 a 1,2 b 3")]
    public async Task After_a_long_pause_or_without_the_copys_last_record_only_a_comparison_vouches(string topic, int hours, string source)
    {
        long began = NowMs;
        await import.PlantSourceAsync(topic, source.Split(',').Select(Batch), "compact");
        await import.PlantCopyAsync(topic, [Batch("0 a 1"), Batch("1 b 2")]);
        await SetExactTimeAsync(topic, TimeSpan.FromHours(hours));
        await using RunningImport running = import.Start(topic);
        await running.SaysAsync($"{topic}: the source may have removed a tombstone");
        Assert.InRange(await ExactTimeAsync(topic), 0, began - (long)TimeSpan.FromHours(12).TotalMilliseconds);

        await import.CaughtUpAsync(topic);

        Assert.True(await ExactTimeAsync(topic) >= began);
    }

    [Fact]
    public async Task A_comparison_does_not_vouch_for_a_tombstone_that_the_copy_still_lacks()
    {
        await import.PlantSourceAsync("lagging", [Batch("1 b 2"), Batch("2 a -")], "compact");
        await import.PlantCopyAsync("lagging", [Batch("0 a 1"), Batch("1 b 2")]);
        await import.OutputAsync("status lagging");
        Assert.Equal(0, await ExactTimeAsync("lagging"));
    }

    [Theory]
    [InlineData("ahead", false)]
    [InlineData("shared", true)]
    public async Task A_group_that_waits_beyond_the_sources_end_keeps_the_topic_closed(string topic, bool isShared)
    {
        await import.PlantSourceAsync(topic, [Batch("0 a 1")]);
        await import.CopyAsync(topic);
        await ApplyAsync(import.Target, new GroupReset(topic, isShared, [new ResetRow(topic, Partition: 0, From: null, To: 5)]));
        string reset = $"group reset {topic} --topic {topic} -p 0 --to 1 --execute";
        foreach (string command in (string[])[$"status {topic}", $"finish {topic} --quiet-for 0s"])
            await import.RefusedAsync(command, $"waits at offset 5 here, and the source ends at 1.*{reset}");

        await import.Target.OutputAsync(reset);

        await import.OutputAsync($"finish {topic} --quiet-for 0s");
    }

    private Task<string> SetExactTimeAsync(string topic, TimeSpan age) =>
        import.Target.OutputAsync($"topic config {topic} chronik.import.exact.at={NowMs - (long)age.TotalMilliseconds},86400000");

    private async Task<long> ExactTimeAsync(string topic)
    {
        Match setting = Regex.Match((await import.Target.RunAsync($"topic config {topic}")).Output, @"chronik.import.exact.at\t(\d+)");
        return setting.Success ? long.Parse(setting.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
    }
}
