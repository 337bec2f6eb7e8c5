using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;

namespace Chronik.Client.Tests;

/// <summary>Runs alone, because it blocks the thread pool of all tests.</summary>
[CollectionDefinition(nameof(BlockingHandlerTests), DisableParallelization = true)]
[Collection(nameof(BlockingHandlerTests))]
public sealed class BlockingHandlerTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_worker_talks_to_its_broker_while_hundreds_of_handlers_block_their_threads()
    {
        const int Blocking = 500; // The pool alone would need minutes for so many threads.
        TestQueue queue = new(broker);
        await queue.CreateAsync();
        await queue.AddAsync(Enumerable.Repeat("blocks", Blocking));
        using CountdownEvent begun = new(Blocking);
        using CancellationTokenSource freed = new();
        Deadline end = Deadline.In(Eventually.Timeout);
        await using WorkerApp app = await queue.StartAsync(async job =>
        {
            await Task.Yield();
            if (job.Value == "frees") await freed.CancelAsync();
            else if (job.DeliveryCount == 1) begun.Signal();
            freed.Token.WaitHandle.WaitOne(end.Left);
        }, places: Blocking + 1);
        await Eventually.TrueAsync(() => begun.IsSet);
        await queue.AddAsync("frees");
        await Eventually.TrueAsync(() => freed.IsCancellationRequested);
        Assert.False(end.HasPassed);
        Assert.Equal(["blocks1", "frees1"], queue.Runs.Split(' ').Distinct());
    }
}
