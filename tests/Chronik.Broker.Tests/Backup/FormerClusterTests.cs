using Chronik.Broker.Backup;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Persistence;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>A cluster has replaced another one, which may still run, and whose objects may be the only copy of their records.</summary>
public sealed class FormerClusterTests
{
    private static readonly NodeId Self = new(0);

    private readonly MemoryStore _store = new();

    private ObjectStoreOptions KeepsNothing => Quick(_store) with { KeepDeleted = TimeSpan.Zero };

    private ObjectStoreOptions WatchesForEver => Quick(_store) with { HeartbeatInterval = TimeSpan.FromHours(1) };

    [Fact]
    public async Task A_take_over_keeps_the_only_copy_of_a_partition_that_the_survivor_lacked()
    {
        (MemoryDisk disk, Partition lost) = await RunFirstClusterAsync();
        List<string> only = RangeKeys(_store, lost);
        TakeOverOn(disk, lacked: lost.Id);
        await using NodeFixture heir = await NodeFixture.StartAsync(disk, objectStore: KeepsNothing);
        Partition empty = await ServedAsync(heir);
        await UploadEachAsync(heir, empty, "new", "newer");

        await DeleteFirstObjectAsync(empty);

        Assert.Subset(RangeKeys(_store, empty).ToHashSet(), only.ToHashSet());
    }

    [Fact]
    public async Task The_backup_continues_after_a_restart_that_interrupts_the_watch_of_the_store()
    {
        (MemoryDisk disk, _) = await RunFirstClusterAsync();
        TakeOverOn(disk);
        NodeFixture watching = await NodeFixture.StartAsync(disk, objectStore: WatchesForEver);
        await ServedAsync(watching);
        Assert.False(watching.Storage.Identity.IsTakingOver);

        await using NodeFixture heir = await watching.CrashAsync(objectStore: Quick(_store));

        await UploadEachAsync(heir, await ServedAsync(heir), "new");
        Assert.Equal(2, StoreKeys.LatestOwner(_store, default));
    }

    [Fact]
    public async Task A_node_remembers_after_a_restart_that_the_old_cluster_still_used_the_store()
    {
        (MemoryDisk disk, _) = await RunFirstClusterAsync();
        TakeOverOn(disk);
        NodeFixture trial = await NodeFixture.StartAsync(disk, objectStore: WatchesForEver);
        long heartbeats = 0;
        await Eventually.TrueAsync(() =>
        {
            _store.TryCreate(StoreKeys.Heartbeat(1, new LeaderEpoch(99), ++heartbeats), ReadOnlyMemory<byte>.Empty, default);
            return !trial.Storage.Identity.MayTakeStore;
        });

        await using NodeFixture restarted = await trial.CrashAsync(objectStore: Quick(_store));

        PartitionBackups backups = restarted.Node.Backup.Backups;
        Assert.False(new StoreSuccession(backups.Node, backups.Partitions, _store, Quick(_store)).IsPossible);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_plan_of_a_take_over_has_the_last_object_that_the_store_does_not_list(bool isByOperator)
    {
        (MemoryDisk disk, Partition lost) = await RunFirstClusterAsync();
        TakeLastObject(lost);
        TakeOverOn(disk);
        await using NodeFixture heir = await NodeFixture.StartAsync(disk, objectStore: isByOperator ? WatchesForEver : Quick(_store));
        await ServedAsync(heir);

        if (isByOperator)
        {
            await Eventually.TrueAsync(() => heir.Node.Restore.Logs!.AreLoaded);
            await heir.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true));
        }

        await Eventually.TrueAsync(() => StoreKeys.LatestOwner(_store, default) == 2);
        Assert.Equal(lost.View.Remote.Ranges, StoredOwner.Read(_store, 2, default)!.Restores!.Find(lost.Id).Chosen());
    }

    [Fact]
    public async Task A_take_over_waits_for_a_replica_that_has_not_started_unless_it_has_failed()
    {
        (MemoryDisk disk, _) = await RunFirstClusterAsync();
        TakeOverOn(disk);
        await using NodeFixture heir = await NodeFixture.StartAsync(disk, objectStore: WatchesForEver);
        Partition partition = await ServedAsync(heir);
        await Eventually.TrueAsync(() => heir.Node.Restore.Logs!.AreLoaded);
        LocalPartitions started = new();
        foreach (Partition other in heir.Node.Backup.Backups.Partitions.All.Where(one => one != partition)) started.Add(other);
        ObjectStoreOptions hasWatched = Quick(_store) with { HeartbeatInterval = TimeSpan.Zero };
        StoreSuccession succession = new(heir.Node.Backup.Backups.Node, started, _store, hasWatched);

        Assert.False(succession.TryTake(default));
        started.AddFailed(partition.Id);
        Assert.True(succession.TryTake(default));
    }

    [Fact]
    public async Task A_topic_that_the_survivor_never_knew_does_not_count_as_deleted()
    {
        (MemoryDisk disk, _) = await RunFirstClusterAsync();
        StoredCluster known = StoredCluster.ReadLatest(_store, 1, default)!;
        StoredCluster later = known with { Topics = [.. known.Topics, known.Topics[0] with { Name = "unknown", Id = Guid.NewGuid() }] };
        Assert.True(_store.TryCreate(StoreKeys.Cluster(1, new KafkaOffset(1_000)), StoredJson.ToBytes(later), default));
        TakeOverOn(disk);

        await using NodeFixture heir = await NodeFixture.StartAsync(disk, objectStore: Quick(_store));
        await Eventually.TrueAsync(() => _store.List(StoreKeys.ClustersOf(2), default).Any());

        // A broker deletes the objects of a topic that one of its own descriptions had, and a later one lacks.
        string first = _store.List(StoreKeys.ClustersOf(2), default).First().Key;
        Assert.Equal(["orders"], StoredJson.ReadCluster(first, _store.Objects[first]).Topics.Select(topic => topic.Name));
    }

    [Fact]
    public async Task A_take_over_keeps_the_records_that_a_later_leader_wrote_in_place_of_those_of_the_survivor()
    {
        (MemoryDisk disk, Partition lost) = await RunFirstClusterAsync();
        RemoteRange last = lost.View.Remote.Ranges[^1];
        RemoteRange other = last with { Epoch = new LeaderEpoch(last.Epoch.Value + 1) };
        byte[] content = [.. _store.Objects[StoreKeys.Range(lost.Id, last)]];
        RecordBatchStamp.Place(content, other.First, other.Epoch);
        RangeObject.Seal(content, lost.Id, other, []);
        _store.TryCreate(StoreKeys.Range(lost.Id, other), content, default);
        TakeOverOn(disk);
        await using NodeFixture heir = await NodeFixture.StartAsync(disk, objectStore: KeepsNothing);
        Partition partition = await ServedAsync(heir);

        await DeleteFirstObjectAsync(partition);

        Assert.Contains(StoreKeys.Range(lost.Id, other), RangeKeys(_store, partition));
    }

    [Fact]
    public async Task Records_that_one_restore_left_behind_outlast_a_second_one_that_downloads_only_a_part()
    {
        (_, Partition lost) = await RunFirstClusterAsync(new KeyValuePair<string, string?>("local.retention.bytes", "1"));
        (string lateKey, byte[] late) = TakeLastObject(lost);
        await using (NodeFixture second = await RestoreFromAsync(_store))
        {
            Partition restored = await ServedAsync(second);
            _store.TryCreate(lateKey, late, default);
            await UploadEachAsync(second, restored, "new", "newer");
        }

        await using NodeFixture third = await NodeFixture.StartAsync(objectStore: KeepsNothing);
        await third.Node.Restore.RestoreAsync(validateOnly: false);
        Partition partition = await ServedAsync(third);
        Assert.True(partition.View.LocalStartOffset.Value > Gap);

        await DeleteFirstObjectAsync(partition);

        Assert.Contains(lateKey, RangeKeys(_store, partition));
    }

    [Fact]
    public async Task A_second_restore_leaves_out_what_a_replaced_cluster_has_uploaded_since()
    {
        (_, Partition lost) = await RunFirstClusterAsync();
        (string lateKey, byte[] late) = TakeLastObject(lost);
        RestorePlan plan = RestorePlan.Make(_store, owner: 1, default);
        new StoredOwner { Format = 2, ClusterId = "second", Restores = plan }.TryWrite(_store, 2, default);
        _store.TryCreate(lateKey, late, default);

        await using NodeFixture third = await RestoreFromAsync(_store);

        Assert.Equal(["first"], NodeFixture.Values(await ServedAsync(third)));
    }

    [Fact]
    public async Task A_restore_finds_the_records_of_a_planned_object_that_a_later_leader_of_the_old_cluster_replaces()
    {
        (_, Partition lost) = await RunFirstClusterAsync();
        RemoteRange planned = lost.View.Remote.Ranges[^1];
        RemoteRange twin = planned with { Epoch = new LeaderEpoch(planned.Epoch.Value + 1) };
        byte[] content = [.. _store.Objects[StoreKeys.Range(lost.Id, planned)]];
        RangeObject.Seal(content, lost.Id, twin, []);
        await using NodeFixture fresh = await NodeFixture.StartAsync(objectStore: Quick(_store));
        _store.NextFault = () =>
        {
            if (!_store.Objects.ContainsKey(StoreKeys.Owner(2))) return StoreFault.None; // That object has the plan.
            _store.NextFault = () => StoreFault.None;
            TakeLastObject(lost);
            _store.TryCreate(StoreKeys.Range(lost.Id, twin), content, default);
            return StoreFault.None;
        };

        await fresh.Node.Restore.RestoreAsync(validateOnly: false);

        Partition restored = await ServedAsync(fresh);
        Assert.Equal(["first", "last"], NodeFixture.Values(restored));
        Assert.Equal(twin, restored.View.Remote.Ranges[1]);
    }

    private static async Task UploadEachAsync(NodeFixture node, Partition partition, params string[] values)
    {
        foreach (string value in values)
        {
            await node.AppendAsync(partition, value);
            await UploadedAsync(partition);
        }
    }

    /// <summary>As the program does at its first start after a take-over.</summary>
    /// <param name="lacked">A partition of which the node has nothing.</param>
    private static void TakeOverOn(MemoryDisk disk, PartitionId? lacked = null)
    {
        if (lacked is { } partition) Change(storage => storage.DeleteGroup(partition, Assert.Null));
        using (StandbyDirectory directory = StandbyDirectory.Open(disk, "/data", Self)) directory.TakeOver();
        Change(storage =>
        {
            foreach ((PartitionId id, Checkpoint empty) in new TakeOverPlan(storage).EmptyLogs())
                storage.Checkpoint(id, empty, Assert.Null);
        });
        Change(storage =>
        {
            foreach (WalWrite write in TakeOver.Writes(storage, id => !PersistenceGroup.Contains(id), CopiedTransactions.None, nowMs: 0))
                storage.Wal.Append(write);
        });

        void Change(Action<NodeStorage> change)
        {
            StorageOptions options = new() { DataDirectory = "/data", WalFileBytes = 1 << 20, OwnThreads = false };
            using NodeStorage storage = NodeStorage.Open(options, Self, clusterId: null, disk, new BufferPool(), TimeProvider.System);
            change(storage);
            storage.RunQueued();
        }
    }

    /// <summary>Leaves two objects with one record each.</summary>
    private async Task<(MemoryDisk Disk, Partition Partition)> RunFirstClusterAsync(params KeyValuePair<string, string?>[] configs)
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Quick(_store));
        Partition partition = await node.CreateAsync("orders", 1, [Copied, new("retention.ms", "-1"), .. configs]);
        await UploadEachAsync(node, partition, "first", "last");
        return (node.Disk, partition);
    }

    private (string Key, byte[] Content) TakeLastObject(Partition partition)
    {
        string key = RangeKeys(_store, partition)[^1];
        byte[] content = _store.Objects[key];
        _store.Delete([key], default);
        return (key, content);
    }

    /// <summary>Afterwards, the leader has deleted every object that it takes for unneeded.</summary>
    private async Task DeleteFirstObjectAsync(Partition partition)
    {
        RemoteRange first = partition.View.Remote.Ranges[0];
        await partition.DeleteRecordsAsync(first.Next);
        await Eventually.TrueAsync(() => !_store.Exists(StoreKeys.Range(partition.Id, first), default));

        // Objects after the log's start first get a note, which is deleted with them.
        await Eventually.TrueAsync(
            () => DeletionNote.Among(_store.List("topics/", default), partition.Id).All(note => note.LogStart is not null));
    }
}
