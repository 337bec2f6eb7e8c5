using System.Text;
using Chronik.Cli;
using Chronik.Client;

namespace Chronik.Server.Tests.Queues;

/// <summary>Our client's member of a share group. The test takes and ends its jobs.</summary>
internal sealed class TestWorker : IAsyncDisposable
{
    /// <summary>The name of both the topic and the group.</summary>
    public const string Jobs = "jobs";

    private readonly CancellationTokenSource _stop = new();
    private readonly string _servers;
    private readonly ShareConsumer _consumer;
    private readonly Task _running;

    /// <param name="name">The topic and the group.</param>
    public TestWorker(string servers, string name, int maxJobs, IDialer? dialer = null)
    {
        _servers = servers;
        ShareOptions options = new(name, name, maxJobs, ShareOptions.DefaultMaxLockTime);
        dialer ??= new ExternalDialer(servers, new ChronikClientOptions());
        _consumer = new(dialer, Eventually.Timeout, options, _ => { }, _ => MayReconnect.Wait());
        _running = Task.Run(() => _consumer.RunAsync(_stop.Token));
    }

    public JobQueue Queue => _consumer.Jobs;

    /// <summary>Holds up a reader that has failed.</summary>
    public Task MayReconnect { get; set; } = Task.CompletedTask;

    public static async Task<TestWorker> JoinAsync(string servers, int maxJobs = 1, IDialer? dialer = null)
    {
        await RunAsync(servers, $"group config {Jobs} share.auto.offset.reset=earliest");
        return new TestWorker(servers, Jobs, maxJobs, dialer);
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public static async Task<string> RunAsync(string servers, string command, string input = "")
    {
        using MemoryStream output = new();
        using StringWriter errors = new();
        int code;
        using (Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors))
            code = await CommandTree.RunAsync([.. command.Split(' '), "-b", servers], terminal).WaitAsync(Eventually.Timeout);
        Assert.True(code == 0, $"{command}: {errors}");
        return Encoding.UTF8.GetString(output.ToArray());
    }

    public async Task<Job> NextAsync()
    {
        using CancellationTokenSource patience = new(Eventually.Timeout);
        while (true)
        {
            if (Queue.TryTake(out Task changed) is { } job) return job;
            await changed.WaitAsync(patience.Token);
        }
    }

    /// <summary>By itself, a member without failures asks for metadata only every few seconds.</summary>
    public Task FindLeadersUntilAsync(Func<bool> condition, string what) => Eventually.TrueAsync(
        () =>
        {
            _consumer.FindLeaders();
            return condition();
        },
        what);

    /// <summary>Another member would get a free record before a new one.</summary>
    public async Task AssertLocksHoldAsync()
    {
        await RunAsync(_servers, $"produce {Jobs}", "next");
        Assert.Equal("next\n", await RunAsync(_servers, $"consume {Jobs} --share-group {Jobs} -n 1 --follow --no-configure"));
    }

    /// <summary>Accepts the group's last jobs. The leader must take these answers.</summary>
    public async Task FinishAsync(params Job[] jobs)
    {
        foreach (Job job in jobs) Queue.FinishJob(job, JobAnswer.Accept);
        await Eventually.TrueAsync(() => !Queue.Locks.HasAnswers);
        Assert.All(jobs, job => Assert.False(job.LockLost.IsCancellationRequested));
        Assert.Matches("\"lag\": ?0", await RunAsync(_servers, $"group describe {Jobs} --json"));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }
}
