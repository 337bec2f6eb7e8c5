using Chronik.Model;
using Chronik.ObjectStore.Testing;

namespace Chronik.ObjectStore.Tests;

/// <summary>The records that a new cluster restores.</summary>
public sealed class RestorePlanTests
{
    private readonly MemoryStore _store = new();
    private readonly PartitionId _partition = new(new TopicId(Guid.NewGuid()), 0);

    [Fact]
    public void A_restore_includes_records_newer_than_the_clusters_description()
    {
        StoredTopic topic = new() { Name = "orders", Id = _partition.Topic.Value, Partitions = 1, ReplicationFactor = 3, Configs = [] };
        StoredCluster cluster = new() { ClusterId = "first", NextProducerId = 7, Topics = [topic] };
        Create(StoreKeys.Cluster(owner: 1, new KafkaOffset(5)), StoredJson.ToBytes(cluster));
        Copy(0, 10, epoch: 1);
        RestorePlan first = RestorePlan.Make(_store, owner: 1, default);
        Create(StoreKeys.Owner(2), StoredJson.ToBytes(new StoredOwner { ClusterId = "second", Restores = first }));
        Copy(10, 15, first.Epoch + 1);
        RestorePlan second = RestorePlan.Make(_store, owner: 2, default);
        Assert.Equal(new KafkaOffset(15), second.Find(_partition).End);
        Assert.True(second.Epoch > first.Epoch + 1);
        Assert.True(second.NextProducerId > first.NextProducerId);
    }

    [Fact]
    public void A_recovery_skips_the_epochs_of_an_imported_topic_that_has_no_object_yet()
    {
        StoredTopic topic = new() { Name = "orders", Id = _partition.Topic.Value, Partitions = 1, ReplicationFactor = 3, Configs = [] };
        topic.Configs["chronik.import.epoch"] = "5000";
        StoredCluster cluster = new() { ClusterId = "first", NextProducerId = 7, Topics = [topic] };
        Create(StoreKeys.Cluster(owner: 1, new KafkaOffset(5)), StoredJson.ToBytes(cluster));

        Assert.Equal(6_000, RestorePlan.Make(_store, owner: 1, default).FormerEpochOf(_partition));
        Assert.Equal(5_500, new RestorePlanner(_store, owner: 1, requests: 1, default).PlanTakeOver(_ => [])!.FormerEpochOf(_partition));
    }

    [Fact]
    public void Deletions_of_a_replaced_cluster_hide_no_records_of_its_successor()
    {
        StoredTopic topic = new() { Name = "orders", Id = _partition.Topic.Value, Partitions = 1, ReplicationFactor = 3, Configs = [] };
        StoredCluster cluster = new() { ClusterId = "first", NextProducerId = 7, Topics = [topic] };
        Create(StoreKeys.Cluster(owner: 1, new KafkaOffset(5)), StoredJson.ToBytes(cluster));
        Copy(0, 10, epoch: 1);
        DeletionNote.WriteStart(_store, _partition, new LeaderEpoch(1), new KafkaOffset(4), default);
        RestorePlan first = RestorePlan.Make(_store, owner: 1, default);
        Create(StoreKeys.Owner(2), StoredJson.ToBytes(new StoredOwner { ClusterId = "second", Restores = first }));
        DeletionNote.WriteStart(_store, _partition, new LeaderEpoch(2), new KafkaOffset(500), default);
        Copy(10, 15, first.Epoch + 1);

        RestoredPartition second = RestorePlan.Make(_store, owner: 2, default).Find(_partition);

        Assert.Equal((4, 15), (second.Begin.Value, second.End.Value));
    }

    [Theory]
    [InlineData(StoredJson.FormatWithChecksum, 70)]
    [InlineData(StoredJson.FormatWithJoins, 0)]
    public void The_plan_of_a_large_topic_has_all_ranges_and_is_small_in_the_newest_format(int format, int leastBytesForRange)
    {
        const int Count = 1_500;
        StoredTopic topic = new() { Name = "orders", Id = _partition.Topic.Value, Partitions = 2, ReplicationFactor = 3, Configs = [] };
        StoredCluster cluster = new() { ClusterId = "first", NextProducerId = 7, Topics = [topic] };
        Create(StoreKeys.Cluster(owner: 1, new KafkaOffset(5)), StoredJson.ToBytes(cluster));
        for (int i = 0; i < Count; i++) Copy(i, i + 1, epoch: 1);
        RestorePlan plan = RestorePlan.Make(_store, owner: 1, default);

        byte[] owner = StoredJson.ToBytes(new StoredOwner { Format = format, ClusterId = "second", Restores = plan });

        Assert.InRange(owner.Length / Count, leastBytesForRange, leastBytesForRange + 10);
        Assert.Equal(Count, plan.Find(_partition).Ranges.Count);
        Assert.Equal(plan.Find(_partition).Ranges, StoredJson.ReadOwner("owner", owner).Restores!.Find(_partition).Ranges);
    }

    private void Copy(long first, long next, int epoch)
    {
        RemoteRange range = new(new KafkaOffset(first), new KafkaOffset(next), new LeaderEpoch(epoch), KafkaOffset.Zero);
        Create(StoreKeys.Range(_partition, range), []);
    }

    private void Create(string key, byte[] content) => Assert.True(_store.TryCreate(key, content, default));
}
