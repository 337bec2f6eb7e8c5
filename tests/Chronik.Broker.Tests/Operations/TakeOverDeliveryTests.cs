using Chronik.Broker.Coordinators;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>The copies of a node that takes over differ in age: a target may lack records that their source has delivered.</summary>
public sealed class TakeOverDeliveryTests
{
    private static readonly NodeId Self = new(0);
    private static readonly string[] Scheduled = ["first", "second", "third"];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task The_target_gets_the_deliveries_that_it_has_lost_and_no_others(int lostBatches)
    {
        (MemoryDisk disk, PartitionId target) = await DeliverAsync();
        Change(disk, storage =>
        {
            foreach (LogEntry first in storage.Recovered[target].Entries.TakeLast(lostBatches).Take(1))
                storage.Wal.Append(new WalWrite { Group = target, TruncateFrom = first.Index });
        });
        using (StandbyDirectory directory = StandbyDirectory.Open(disk, "/data", Self)) directory.TakeOver();
        Change(disk, storage =>
        {
            // As the program does at its first start after the take-over.
            TakeOverPlan plan = new(storage);
            ILookup<PartitionId, byte[]> lost = LostDeliveries.Find(storage, IsPartition, plan.IdOf, _ => 3_600_000);
            Assert.Equal(lostBatches, lost[target].Count());
            foreach (WalWrite write in TakeOver.Writes(storage, IsPartition, CopiedTransactions.None, nowMs: 0, plan.GapsOf, lost))
                storage.Wal.Append(write);
        });

        await using NodeFixture heir = await NodeFixture.StartAsync(disk);
        Partition orders = await ServedAsync(heir);
        await heir.AppendAsync(await ServedAsync(heir, "later"), "new");

        await Eventually.TrueAsync(() => NodeFixture.Values(orders).Contains("new"));
        Assert.Equal([.. Scheduled, "new"], NodeFixture.Values(orders));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_new_share_group_skips_the_jobs_of_a_partition_that_the_survivor_lacked(bool isNewGroup)
    {
        (MemoryDisk disk, PartitionId lacked) = await DeliverAsync();
        Change(disk, storage => storage.DeleteGroup(lacked, Assert.Null));
        using (StandbyDirectory directory = StandbyDirectory.Open(disk, "/data", Self)) directory.TakeOver();
        Change(disk, storage =>
        {
            foreach ((PartitionId id, Checkpoint empty) in new TakeOverPlan(storage).EmptyLogs())
                storage.Checkpoint(id, empty, Assert.Null);
        });
        Change(disk, storage =>
        {
            foreach (WalWrite write in TakeOver.Writes(storage, IsPartition, CopiedTransactions.None, nowMs: 0)) storage.Wal.Append(write);
        });
        await using NodeFixture heir = await NodeFixture.StartAsync(disk);
        Partition orders = await ServedAsync(heir);
        await heir.AppendAsync(orders, "job");

        ShareStatePartition atEnd = new(lacked.Topic.Value, lacked.Partition, Offset: -1, SharePlace.Latest);
        await heir.Node.Shares.ApplyHereAsync(new ShareStateRequest("billing", ShareOrderKind.Begin, Epoch: 1, [atEnd], isNewGroup));

        await Eventually.TrueAsync(() => orders.View.Shares.Find("billing") is not null);
        Assert.Equal(isNewGroup ? orders.View.HighWatermark : orders.View.LogStartOffset, orders.View.Shares.Find("billing")!.Start);
    }

    private static bool IsPartition(PartitionId partitionId) => !PersistenceGroup.Contains(partitionId);

    /// <summary>Each record is a delivery of its own, and the schedule has ended the last one.</summary>
    private static async Task<(MemoryDisk Disk, PartitionId Target)> DeliverAsync()
    {
        await using NodeFixture old = await NodeFixture.StartAsync();
        Partition orders = await old.CreateAsync("orders");
        Partition later = await old.CreateAsync("later", 1, [new("schedule.target", "orders"), new("schedule.delay.ms", "1")]);
        foreach (string value in Scheduled)
        {
            await old.AppendAsync(later, value);
            await Eventually.TrueAsync(() => NodeFixture.Values(orders).Contains(value) && later.View.Deliveries.Open.IsEmpty);
        }

        return (old.Disk, orders.Id);
    }

    private static void Change(MemoryDisk disk, Action<NodeStorage> change)
    {
        StorageOptions options = NodeFixture.DefaultStorage with { OwnThreads = false };
        using NodeStorage storage = NodeStorage.Open(options, Self, clusterId: null, disk, new BufferPool(), TimeProvider.System);
        change(storage);
        storage.RunQueued();
    }
}
