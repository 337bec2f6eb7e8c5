using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>New replicas are restored from the object store, and get the rest from their leader.</summary>
public sealed class ObjectStoreCatchUpTests
{
    private static readonly NodeId Third = new(3);

    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_wiped_replica_is_restored_from_the_store_or_else_from_its_leader(bool fails)
    {
        await using ReplicaCluster cluster = await StartAsync(localRetentionMs: -1);
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 160, bytes: 30_000);
        await CopiedAsync(await cluster.LeaderAsync(), 4);
        await cluster.CheckpointAsync();
        int before = _store.Calls;
        if (fails) _store.NextFault = () => _store.Calls > before + 2 ? StoreFault.Throttled : StoreFault.None;
        await cluster.WipeAsync(Third);
        await cluster.AllShowAsync(values);
        Assert.InRange(_store.Calls - before, fails ? 3 : 4, 20);
    }

    [Fact]
    public async Task A_wiped_replica_gets_no_records_beyond_local_retention()
    {
        await using ReplicaCluster cluster = await StartAsync(localRetentionMs: 0);
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 160, bytes: 30_000);
        Partition leader = await cluster.LeaderAsync();
        await CopiedAsync(leader, 4);
        leader.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => cluster.Ids.All(id => cluster.At(id).View.Log.LogStartOffset > KafkaOffset.Zero));
        await cluster.CheckpointAsync();
        Partition third = await cluster.WipeAsync(Third);
        await cluster.ProduceAllAsync(values, 1);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value == values.Count && !third.View.IsRecovering);
        Assert.Equal(KafkaOffset.Zero, third.View.LogStartOffset);
        Assert.Equal(leader.View.Log.LogStartOffset, third.View.Log.LogStartOffset);
        Assert.Equal(leader.View.Remote.Ranges, third.View.Remote.Ranges);
    }

    [Fact]
    public async Task Kafkas_throttle_also_limits_reads_from_the_store()
    {
        FakeTimeProvider time = new(); // Time stands still, so the throttle lets nothing pass.
        await using ReplicaCluster cluster = await StartAsync(localRetentionMs: -1, time);
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 160, bytes: 30_000);
        await CopiedAsync(await cluster.LeaderAsync(), 4);
        await cluster.CheckpointAsync();
        MetadataImage free = ReplicaCluster.Saying(cluster.Group, new PartitionImage([.. cluster.Ids]));
        MetadataImage throttled = free
            .Apply(new ConfigChanged(new ConfigResource(ConfigResourceKind.Topic, "t"), TopicConfigs.FollowerThrottledReplicas, "*"))
            .Apply(new ConfigChanged(ConfigResource.AllBrokers, BrokerConfigs.FollowerThrottledRate, "1000"));
        int before = _store.Calls;
        cluster.Isolate(Third);
        Partition third = await cluster.WipeAsync(Third);
        cluster[Third].Metadata.Set(throttled, new KafkaOffset(1));
        cluster.Isolate(Third, isCut: false);

        RateLimit bucket = cluster[Third].Context.Throttle.FindReceiveLimit(throttled, Third, third.Name)!;
        await Eventually.TrueAsync(() => bucket.TakeOrGetDelay(0) > TimeSpan.Zero);
        await cluster.ProduceAllAsync(values, 1);
        Assert.InRange(_store.Calls - before, 1, 2); // The next object is read while the first one waits.

        cluster[Third].Metadata.Set(free, new KafkaOffset(2));
        await time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(10), () => third.View.HighWatermark.Value == values.Count);
        await cluster.AllShowAsync(values);
        Assert.InRange(_store.Calls - before, 4, 20);
    }

    private static Task CopiedAsync(Partition partition, int ranges) =>
        Eventually.TrueAsync(() => partition.View.Remote.Ranges.Count == ranges);

    private async Task<ReplicaCluster> StartAsync(long localRetentionMs, TimeProvider? time = null)
    {
        ClusterOptions options = new()
        {
            Config = config => config with { IsRemote = true, LocalRetentionMs = localRetentionMs },
            SnapshotTime = time ?? TimeProvider.System,
            ObjectStore = new ObjectStoreOptions(_store) { RangeBytes = 1 << 20, CheckInterval = TimeSpan.FromMilliseconds(10) },
        };
        ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: options);
        // Leaders copy only described partitions, and this cluster has no controller.
        StoredTopic topic = new() { Name = "t", Id = cluster.Group.Topic.Value, Partitions = 1, ReplicationFactor = 3, Configs = [] };
        StoredCluster description = new() { ClusterId = ReplicaCluster.ClusterId, NextProducerId = 0, Topics = [topic] };
        _store.TryCreate(StoreKeys.Cluster(owner: 1, KafkaOffset.Zero), StoredJson.ToBytes(description), default);
        // A leader copies the records of its first look at once, and these tests count full objects.
        await Eventually.TrueAsync(() => cluster.Ids.Any(id => cluster[id].Backups.MeasureLag().KnownPartitions > 0));
        return cluster;
    }
}
