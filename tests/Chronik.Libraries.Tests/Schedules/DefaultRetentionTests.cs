using System.Text;
using Chronik.Cli;
using Chronik.Cli.Tests;
using Chronik.Testing;

namespace Chronik.Schedules.Tests;

/// <summary>A queue with the default retention, a week after its group has accepted a, rejected b, and left c.</summary>
public sealed class DefaultRetentionTests : IAsyncLifetime
{
    private readonly string _login = Path.GetTempFileName();
    private ChronikCluster _cluster = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        File.Delete(_login);
    }

    [Fact]
    public async Task A_job_and_an_open_letter_stay_until_they_are_finished()
    {
        await BeginAsync(nodes: 1, hasAcls: false, copies: true);
        await ExpireToAsync("jobs", "c\n");
        await ShowsAsync("The unfinished jobs of the group workers keep", "Open dead letters in dlq.jobs keep");
        Assert.Equal("b\n", await RunAsync("consume dlq.jobs"));

        await RunAsync("dead-letter dismiss dlq.jobs --all");
        Assert.Equal("c\n", await RunAsync("consume jobs --share-group workers -n 1"));
        await ExpireToAsync("jobs", "");
        await ExpireToAsync("dlq.jobs", "");
        await Eventually.GetAsync(() => RunAsync("cluster status"), status => !status.Contains("its retention", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, false, false)]
    [InlineData(3, true, true)]
    [Trait("Tier", "2")]
    public async Task A_letter_keeps_the_original_that_resending_needs(int nodes, bool hasAcls, bool copies)
    {
        await BeginAsync(nodes, hasAcls, copies);
        Assert.Equal("c\n", await RunAsync("consume jobs --share-group workers -n 1"));
        await ExpireToAsync("jobs", "b\nc\n");
        await RunAsync("dead-letter resend dlq.jobs --all");
        Assert.Equal("b\n", await RunAsync("consume jobs --share-group workers -n 1"));
        _cluster.AdvanceTime(TimeSpan.FromDays(8));
        await ExpireToAsync("jobs", "");
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_letter_of_a_record_that_may_be_erased_has_no_copy()
    {
        await BeginAsync(nodes: 1, hasAcls: false, copies: true, "key.index=versions");
        Assert.Contains("it may be erased", await RunAsync("dead-letter list dlq.jobs"), StringComparison.Ordinal);
        Assert.Contains("\"value\":null", await RunAsync("consume dlq.jobs --json"), StringComparison.Ordinal);
        Assert.Equal("a\nb\nc\n", await RunAsync("consume jobs"));
    }

    private async Task BeginAsync(int nodes, bool hasAcls, bool copies, string setting = "key.index=off")
    {
        if (hasAcls) await File.WriteAllTextAsync(_login, new Login("admin").Properties);
        _cluster = await ChronikCluster.StartAsync(nodes, options =>
        {
            if (!hasAcls) return;
            options.Users["admin"] = Login.Password;
            options.SuperUsers.Add("admin");
        });
        await RunAsync($"topic create jobs -c {setting}");
        await RunAsync("topic create dlq.jobs -c errors.deadletterqueue.group.enable=true");
        await RunAsync(
            "group config workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs "
            + $"errors.deadletterqueue.copy.record.enable={copies}");
        await RunAsync("produce jobs -k key", "a\nb\nc\n");
        Assert.Equal("a\n", await RunAsync("consume jobs --share-group workers -n 1"));
        Assert.Equal("b\n", await RunAsync("consume jobs --share-group workers -n 1 --reject"));
        await Eventually.GetAsync(() => RunAsync("dead-letter count dlq.jobs"), count => count.Length > 0);
        _cluster.AdvanceTime(TimeSpan.FromDays(8));
    }

    private Task<string> ExpireToAsync(string topic, string records) => Eventually.GetAsync(
        () =>
        {
            _cluster.AdvanceTime(TimeSpan.FromMilliseconds(1)); // Each step checks the retention.
            return RunAsync($"consume {topic}");
        },
        left => left == records);

    private Task<string> ShowsAsync(params string[] texts) => Eventually.GetAsync(
        () => RunAsync("cluster status"), status => texts.All(text => status.Contains(text, StringComparison.Ordinal)));

    private async Task<string> RunAsync(string command, string input = "")
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using (Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors))
        {
            string[] args = [.. command.Split(' '), "-b", _cluster.BootstrapServers, "--command-config", _login];
            Assert.True(await CommandTree.RunAsync(args, terminal) == 0, $"{command}: {errors}");
        }

        return Encoding.UTF8.GetString(output.ToArray());
    }
}
