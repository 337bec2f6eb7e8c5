using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.Logging;

namespace Chronik.Client.Tests;

public sealed class AbortedRecordTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);

    [Fact]
    public async Task An_aborted_record_is_a_job_if_the_group_asks_for_it()
    {
        await FillAsync("share.isolation.level=read_uncommitted");
        await using WorkerApp app = await _queue.StartAsync(_ => Task.CompletedTask, places: 1);
        await Eventually.TrueAsync(() => _queue.Runs == "aborted1 committed1");
    }

    [Fact]
    public async Task A_worker_that_changes_no_group_warns_once_when_it_meets_a_transaction()
    {
        await FillAsync(setting: "");
        await using WorkerApp app = await ClientApp.StartAsync(
            _queue.Servers, chronik => chronik.AddQueue<string, Counter>(_queue.Name, _queue.Name, queue => queue.ConfigureGroup = false));
        await Eventually.TrueAsync(() => app.Log.Lines.Count(line => line.Contains(Counter.Done, StringComparison.Ordinal)) == 2);
        Assert.Single(app.Log.Lines, line => line.Contains("share.isolation.level=read_committed", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", "aborted\n", true)]
    [InlineData("share.isolation.level=read_uncommitted", "aborted\n", false)]
    [InlineData("share.isolation.level=read_committed", "committed\n", false)]
    public async Task A_command_that_changes_no_group_warns_unless_the_group_has_chosen(string setting, string first, bool warns)
    {
        await FillAsync(setting);
        Answer answer = await broker.RunAsync($"consume {_queue.Name} --share-group {_queue.Name} -n 1 --follow --no-configure");
        Assert.Equal((0, first, warns), (answer.Code, answer.Output, answer.Errors.Contains("share.isolation.level=read_committed")));
    }

    private async Task FillAsync(string setting)
    {
        await _queue.CreateAsync(setting);
        await _queue.AddTransactionsAsync();
    }

    private sealed class Counter(ILogger<Counter> log) : IJobHandler<string>
    {
        public const string Done = "a job is done";

        public Task HandleAsync(Job<string> job, CancellationToken cancellationToken)
        {
            log.Warn(Done);
            return Task.CompletedTask;
        }
    }
}
