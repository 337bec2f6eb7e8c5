namespace Chronik.Benchmarks;

/// <summary>Repeats the table's story <c>bystander</c> on a connection of its own.</summary>
internal sealed class Bystander(SweepTable table, Target target) : IAsyncDisposable
{
    private readonly Caller _caller = new(target);
    private readonly Story _story = table.Stories.Single(story => story.Head is ["bystander"]);
    private readonly CancellationTokenSource _stop = new();
    private Task<Sample[]> _running = Task.FromResult<Sample[]>([]);

    public static async Task<Bystander> StartAsync(SweepTable table, Target target)
    {
        Bystander bystander = new(table, target);
        await bystander.RunOnceAsync(0); // Logs in.
        bystander._running = Task.Factory.StartNew(bystander.Repeat, TaskCreationOptions.LongRunning);
        return bystander;
    }

    public async Task<Sample[]> StopAsync()
    {
        await _stop.CancelAsync();
        return await _running;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAny(_running);
        _stop.Dispose();
        await _caller.DisposeAsync();
    }

    private Task<Sample[]> RunOnceAsync(int number) => _caller.RunAsync(_story, new Round(table, target, number, number));

    // Kafka calls block, so this has a thread of its own.
    private Sample[] Repeat()
    {
        List<Sample> samples = [];
        for (int number = 1; !_stop.Token.IsCancellationRequested; number++)
            samples.AddRange(RunOnceAsync(number).GetAwaiter().GetResult());
        return [.. samples];
    }
}
