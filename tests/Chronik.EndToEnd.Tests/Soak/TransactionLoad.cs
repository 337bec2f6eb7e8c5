using System.Buffers.Binary;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>A copier with transactions: each number of the workload must arrive once and in order.</summary>
internal sealed class TransactionLoad(TestCluster cluster, int partitions, Workload source, CopierLog log) : FeatureLoad(cluster)
{
    public const string Topic = "copies";

    private readonly long[] _next = new long[partitions];
    private Copier _copier = null!;
    private TopicTail _copies = null!;

    // Without a pause, most faults meet an open transaction.
    protected override TimeSpan Pause => TimeSpan.Zero;

    protected override async Task PrepareAsync()
    {
        await Cluster.Client.CreateTopicAsync(Topic, partitions, 3, ("remote.storage.enable", "true"));
        _copier = Own(new Copier(Cluster.Brokers, Workload.Topic, Topic, log, Abandoned));
        _copies = Own(new TopicTail(Cluster.Brokers, Topic, partitions));
    }

    protected override async Task<bool> StepAsync()
    {
        await Task.Factory.StartNew(_copier.CopyBatch, Abandoned, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return CountInOrder(_copies.Take(), _next) > 0;
    }

    protected override async Task<string> CheckAsync()
    {
        await Eventually.TrueAsync(async () => !await StepAsync() && _next.Sum() >= source.Acknowledged, "all numbers are copied");
        int stored = CountInOrder(await TopicTail.ReadAllAsync(Cluster.Brokers, Topic, partitions), new long[partitions]);
        Assert.Equal(source.Acknowledged, stored);
        return $"{stored} copies; the copier started over after: [{string.Join("; ", _copier.Restarts)}]";
    }

    public static int CountInOrder(List<ConsumeResult<string, byte[]>> copies, long[] next)
    {
        foreach (ConsumeResult<string, byte[]> copy in copies)
            Assert.Equal(next[copy.Partition]++, BinaryPrimitives.ReadInt64BigEndian(copy.Message.Value));
        return copies.Count;
    }
}
