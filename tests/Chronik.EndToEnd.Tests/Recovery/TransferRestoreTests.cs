using Chronik.EndToEnd.Tests.Clusters.Processes;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Three nodes lose all disks while a copier works. After each restore, it finishes with each transfer exactly once.</summary>
public sealed class TransferRestoreTests(ITestOutputHelper output) : IDisposable
{
    private const int OrdersInRound = 100;

    private readonly string _store = Directory.CreateTempSubdirectory("chronik-transfers-").FullName;

    public void Dispose() => Directory.Delete(_store, recursive: true);

    [Fact]
    [Trait("Tier", "2")]
    public Task One_loss() => RunAsync(losses: 1, () => OrdersInRound * 3 / 4);

    [Fact]
    [Trait("Tier", "3")]
    public Task Twenty_losses_at_random_moments() => RunAsync(losses: 20, () => Random.Shared.Next(1, OrdersInRound));

    private static string Orders(int first, int count) => string.Concat(Enumerable.Range(first, count).Select(order => $"{order}\n"));

    /// <summary>The copier is in its next transactions while the nodes die.</summary>
    private static async Task CopyUntilLossAsync(TestCluster cluster, int transfers)
    {
        using CancellationTokenSource stop = new(2 * Eventually.Timeout);
        TaskCompletionSource reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task copier = Task.Run(() => new TransferCopier(cluster.Brokers, stop.Token).Run(Count));
        await await Task.WhenAny(reached.Task, copier);
        foreach (NodeProcess node in cluster.Nodes) node.Kill();
        await stop.CancelAsync();
        await Task.WhenAny(copier, Task.Delay(TimeSpan.FromSeconds(5))); // Without brokers, a call of the client may never return.

        void Count()
        {
            if (--transfers == 0) reached.SetResult();
        }
    }

    private static async Task FinishAsync(TestCluster cluster, int orders)
    {
        using CancellationTokenSource stop = new(2 * Eventually.Timeout);
        await Task.Run(() => new TransferCopier(cluster.Brokers, stop.Token).Run());
        await cluster.Nodes[0].RunAsync("cluster backup"); // It also waits for the last markers.
        foreach (int partition in (int[])[0, 1])
            Assert.Equal(Orders(0, orders), await cluster.Nodes[0].RunAsync($"consume accounts -p {partition}"));
    }

    private async Task RunAsync(int losses, Func<int> transfersBeforeLoss)
    {
        for (int round = 0; round <= losses; round++)
        {
            await using TestCluster cluster = await BackedUpCluster.StartAsync(3, _store);
            NodeProcess node = cluster.Nodes[0];
            if (round == 0)
            {
                await node.RunAsync("topic create orders -p 1");
                await node.RunAsync("topic create accounts -p 2");
            }
            else
            {
                output.WriteLine(await node.RunAsync("cluster restore --force --point"));
                await FinishAsync(cluster, round * OrdersInRound);
            }

            if (round == losses) return;
            await node.RunAsync("produce orders", Orders(round * OrdersInRound, OrdersInRound));
            await node.RunAsync("cluster backup");
            await CopyUntilLossAsync(cluster, transfersBeforeLoss());
        }
    }
}
