using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.EndToEnd.Tests.Soak;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// librdkafka's transactions on an overloaded machine. Busy threads take the processors from the nodes and from the client, and the nodes
/// restart with threads that stall. A transaction that hangs fails the test. The clocks run at their real speed meanwhile.
/// </summary>
internal sealed class Rush : IAsyncDisposable
{
    private const int Partitions = 4;
    private const int RoundsAfterRestarts = 10;

    private readonly TestCluster _cluster;
    private readonly Workload _numbers;
    private readonly TransactionLoad _copies;
    private volatile bool _isBusy;

    public Rush(TestCluster cluster, CopierLog log)
    {
        _cluster = cluster;
        _numbers = new Workload(cluster.Client, replicas: 3, Partitions, keptTopics: 4);
        _copies = new TransactionLoad(cluster, Partitions, _numbers, log);
    }

    public Findings Findings => _numbers.Findings;

    /// <summary>Returns a summary.</summary>
    public async Task<string> RunAsync()
    {
        string starve = await PreloadLibrary.CompileAsync("Soak/starve.c");

        // These clients keep the real time, so their timestamps would be a year past the retention.
        await _cluster.ChangeAsync("cluster", "config", "log.message.timestamp.type=LogAppendTime");
        await _numbers.StartAsync();
        await _copies.StartAsync();
        await _copies.ProgressAsync();
        foreach (NodeProcess node in _cluster.Nodes)
        {
            Assert.Equal(0, await node.StopAsync());
            node.Preload += $":{starve}";
            await _cluster.StartAllAsync();
            await _copies.ProgressAsync();
        }

        _isBusy = true;
        for (int i = 0; i < 2 * Environment.ProcessorCount; i++) new Thread(KeepBusy) { IsBackground = true }.Start();
        for (int round = 0; round < RoundsAfterRestarts; round++) await _copies.ProgressAsync();
        _isBusy = false;
        return $"{await _numbers.CheckAsync()}; {await _copies.FinishAsync()}";
    }

    /// <summary>Requires that a restored cluster has each number and its copy, once and in order. Returns a summary.</summary>
    public async Task<string> CompareAsync(TestCluster restored)
    {
        foreach (string topic in (string[])[Workload.Topic, TransactionLoad.Topic])
        {
            List<ConsumeResult<string, byte[]>> records = await TopicTail.ReadAllAsync(restored.Brokers, topic, Partitions);
            Assert.Equal(_numbers.Acknowledged, TransactionLoad.CountInOrder(records, new long[Partitions]));
        }

        return $"{_numbers.Acknowledged} numbers and their copies";
    }

    public ValueTask DisposeAsync()
    {
        _isBusy = false;
        _numbers.Abandon();
        return _copies.DisposeAsync();
    }

    private void KeepBusy()
    {
        while (_isBusy) Thread.SpinWait(1_000);
    }
}
