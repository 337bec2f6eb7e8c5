using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore.Testing;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>What a restore brings back besides the records, and which numbers it skips.</summary>
public sealed class RestoredStateTests
{
    private readonly MemoryStore _store = new();

    [Fact]
    public async Task Each_restore_skips_the_offsets_of_the_last_one_also_in_a_topic_without_a_copy()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            await old.CreateAsync("local", 1, Excluded);
            await FillAsync(old, records: 1);
        }

        for (int restores = 1; restores <= 3; restores++)
        {
            await using NodeFixture fresh = await RestoreFromAsync(_store);
            Assert.Equal(restores * Gap, (await fresh.AppendAsync(await ServedAsync(fresh, "local"), "new")).BaseOffset.Value);
            Assert.Equal((restores * Gap) + 1, (await ServedAsync(fresh)).View.HighWatermark.Value);
        }
    }

    [Fact]
    public async Task Only_the_local_part_of_a_tiered_topic_is_downloaded()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            Partition partition = await FillAsync(old, records: 40, new("retention.ms", "-1"), new("local.retention.bytes", "10000"));
            await partition.DeleteRecordsAsync(new KafkaOffset(7));
            await PlannedAsync(_store, partition, plan => plan.Begin.Value == 7);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        await ServedAsync(fresh);
        await using NodeFixture again = await fresh.CrashAsync(objectStore: Quick(_store));
        PartitionView view = (await ServedAsync(again)).View;

        Assert.Equal(7, view.LogStartOffset.Value);
        Assert.InRange(view.Log.SizeBytes, 10_000, 17_000);
        Assert.InRange(view.Log.LogStartOffset.Value, 25, 30);
        Assert.True(view.Remote.CoveringFrom(view.LogStartOffset).Last().Next.Value >= 40);
    }

    [Fact]
    public async Task Share_groups_continue_at_their_positions()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            Partition partition = await FillAsync(old, records: 5);
            foreach ((string group, long start) in ((string, long)[])[("busy", 2), ("done", 5)])
                partition.Share(new CoordinatorOrder(group, ShareOrderKind.Begin, new LeaderEpoch(1), new KafkaOffset(start), _ => { }));

            // A group that is newer than the restore point is in the plan, too, but at offset 0.
            await PlannedAsync(_store, partition, plan => plan.Positions?.ShareStarts?.Values.Count(start => start > 0) == 2);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        ShareStates shares = (await ServedAsync(fresh)).View.Shares;

        Assert.Equal((2, 5 + Gap), (shares.Find("busy")!.Start.Value, shares.Find("done")!.Start.Value));
    }

    [Fact]
    public async Task A_schedule_continues_by_itself_and_its_position_waits_for_the_copy_of_its_deliveries()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            Partition due = await old.CreateAsync("due", 1, Copied);
            Partition schedule = await old.CreateAsync("orders", 1, Copied, new("schedule.target", "due"));
            await old.AppendAsync(schedule, "copied");
            await PlannedAsync(_store, schedule, plan => plan.Positions?.Schedule?.Mark == 1);
            await AppendInTransactionAsync(old, due, producer: 1, sequence: 0); // No later record of the target is copied.
            foreach (string value in (string[])["lost", "lost too"])
            {
                await old.AppendAsync(schedule, value);
                await Eventually.TrueAsync(() => NodeFixture.Values(due).Contains(value));
                await UploadedAsync(schedule);
            }
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Partition target = await ServedAsync(fresh, "due");

        await Eventually.TrueAsync(() => NodeFixture.Shows(target, "copied", "lost", "lost too"));
    }

    [Fact]
    public async Task A_store_gets_all_topics_and_turning_it_off_deletes_nothing()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store) with { KeepDeleted = TimeSpan.Zero });
        Partition partition = await node.CreateAsync("plain");
        await node.AppendAsync(partition, "one");

        await UploadedAsync(partition);
        await SetAsync(node, ConfigResource.AllBrokers, ("log.remote.storage.enable", "false"));
        await FillAsync(node, records: 20); // Several rounds pass.

        Assert.False(partition.View.Config.IsRemote);
        Assert.Single(partition.View.Remote.Ranges);
        Assert.Single(RangeKeys(_store, partition));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_letters_of_a_copied_queue_are_restored(bool copiesByDefault)
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            if (!copiesByDefault) await SetAsync(old, ConfigResource.AllBrokers, ("log.remote.storage.enable", "false"));
            KeyValuePair<string, string?> takesLetters = new("errors.deadletterqueue.group.enable", "true");
            await old.AppendAsync(await old.CreateAsync("dlq.orders", 1, takesLetters), "letter");
            await old.CreateAsync("orders", 1, Copied);
            await BackUpAsync(old);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);

        Assert.Equal(["letter"], NodeFixture.Values(await ServedAsync(fresh, "dlq.orders")));
    }

    /// <summary>A new part of a replica's state must get into the backup, too. Add it to StoredPositions, and then here.</summary>
    [Fact]
    public void The_backup_has_every_part_of_a_replicas_state() => Assert.Equal(
        [nameof(StateParts.Deliveries), nameof(StateParts.Shares), nameof(StateParts.Remote)],
        typeof(StateParts).GetConstructors().Single().GetParameters().Select(part => part.Name));
}
