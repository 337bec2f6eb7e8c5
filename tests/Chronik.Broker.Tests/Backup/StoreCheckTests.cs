using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Storage.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>The cluster notices a store that lacks objects, or that has more than the brokers.</summary>
public sealed class StoreCheckTests
{
    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(-1)]
    public async Task A_missing_object_is_a_fault_and_is_copied_again(int number)
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await FillAsync(node, records: 30);
        Assert.Empty((await VerifyAsync(node)).Faults);
        string key = RangeKeys(_store, partition)[number < 0 ? ^1 : number];
        byte[] intact = _store.Objects[key];

        _store.Delete([key], default);

        Assert.StartsWith("orders-0: the store lacks", Assert.Single((await VerifyAsync(node)).Faults), StringComparison.Ordinal);
        await VerifiedAsync(node);
        Assert.Equal(intact, _store.Objects[key]);
    }

    [Fact]
    public async Task A_deletion_still_waits_if_a_new_leader_gets_a_listing_without_the_deleted_objects()
    {
        HoldingStore store = new();
        await using NodeFixture old = await StartWithAsync(Quick(store));
        Partition deleted = await FillAsync(old, records: 3);
        Partition open = await old.CreateAsync("open", 1, Copied);
        await AppendInTransactionAsync(old, open, producer: 1, sequence: 0); // The store cannot get this record yet.
        await deleted.DeleteRecordsAsync(KafkaOffset.Unknown);
        store.IsUnlisted = key => StoreKeys.RangeOf(deleted.Id, key) is not null;

        await using NodeFixture node = await old.CrashAsync(objectStore: Quick(store));
        Partition partition = await ServedAsync(node);
        await node.AppendAsync(partition, "new");
        await UploadedAsync(partition);

        Assert.Equal(KafkaOffset.Zero, Assert.Single(partition.View.Remote.Ranges).LogStart);
    }

    [Fact]
    public async Task A_damaged_object_is_a_fault_and_a_topic_without_a_copy_is_named()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        await node.CreateAsync("local", 1, Excluded);
        string key = RangeKeys(_store, await FillAsync(node, records: 1))[0];
        byte[] intact = _store.Objects[key];
        _store.Delete([key], default);
        _store.TryCreate(key, new byte[100], default);

        VerifyAnswer answer = await VerifyAsync(node);

        Assert.Contains($"{key} cannot be used", Assert.Single(answer.Faults), StringComparison.Ordinal);
        Assert.Equal(["local"], answer.Uncopied);
        Assert.Equal(["local"], (await node.Node.Operator.DescribeAsync()).Backup!.Uncopied);
        await Eventually.TrueAsync(() => node.Node.Backup.Status is { LostObjects: 1 });
        _store.Delete([key], default);
        _store.TryCreate(key, intact, default);
        await VerifiedAsync(node);
        await Eventually.TrueAsync(() => node.Node.Backup.Status is { LostObjects: 0, PendingBytes: 0 });
    }

    [Theory]
    [InlineData(true, "The undo of this deleted topic needs it")]
    [InlineData(false, "An undo may need it")]
    public async Task A_damaged_object_that_only_an_undo_needs_is_a_fault(bool deletesTopic, string need)
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await FillAsync(node, records: 10);
        List<string> keys = RangeKeys(_store, partition);
        await (deletesTopic ? DeleteTopicAsync(node) : partition.DeleteRecordsAsync(new KafkaOffset(9)));
        await BackUpAsync(node);
        VerifyAnswer before = await VerifyAsync(node);
        Assert.Equal((0, (long)keys.Count), (before.FaultCount, before.Objects));

        _store.Delete([keys[0]], default);
        _store.TryCreate(keys[0], new byte[100], default);

        string fault = Assert.Single((await VerifyAsync(node)).Faults);
        Assert.StartsWith($"orders-0: {keys[0]} cannot be used", fault, StringComparison.Ordinal);
        Assert.Contains(need, fault, StringComparison.Ordinal);
        _store.Delete([keys[0]], default);
        Assert.Empty((await VerifyAsync(node)).Faults);
    }

    [Fact]
    public async Task A_new_leader_counts_a_damaged_object_until_it_is_repaired()
    {
        await using NodeFixture old = await StartWithAsync(Quick(_store));
        Partition partition = await FillAsync(old, records: 1);
        string key = RangeKeys(_store, partition)[0];
        _store.Delete([key], default);
        _store.TryCreate(key, new byte[100], default);
        Assert.Single((await VerifyAsync(old)).Faults);

        await using NodeFixture node = await old.CrashAsync(objectStore: Quick(_store));

        await Eventually.TrueAsync(() => node.Node.Backup.Status is { LostObjects: 1 });
        _store.Delete([key], default);
        await VerifiedAsync(node);
        await Eventually.TrueAsync(() => node.Node.Backup.Status is { LostObjects: 0 });
        Assert.Empty(DamageNote.Among(_store.List(StoreKeys.Topics, default), partition.Id));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_restore_names_the_offsets_of_a_missing_object(int number)
    {
        RemoteRange range;
        await using (NodeFixture node = await StartWithAsync(Quick(_store)))
        {
            Partition partition = await FillAsync(node, records: 30);
            range = partition.View.Remote.Ranges[number];
            _store.Delete([StoreKeys.Range(partition.Id, range)], default);
        }

        await using NodeFixture fresh = await StartWithAsync(Quick(_store));
        RestoreResult result = await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsDry: true));

        Assert.Equal(
            "Objects are missing, or records were deleted before their copy, so these offsets are lost: "
                + $"orders-0 from {range.First} to {range.Next.Value - 1}.",
            Assert.Single(result.Notes));
    }

    [Fact]
    public async Task An_object_that_only_the_store_had_counts_as_lost()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await FillAsync(node, records: 20, new("retention.ms", "-1"), new("local.retention.ms", "0"));
        await RetainedAsync(partition, 20);
        await node.AppendAsync(partition, "last");

        _store.Delete([RangeKeys(_store, partition)[1]], default);

        Assert.Contains("No broker has them", Assert.Single((await VerifyAsync(node)).Faults), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => node.Node.Backup.Status is { LostObjects: 1, PendingBytes: > 1000 });
    }

    [Fact]
    public async Task An_emptied_store_is_filled_again_without_the_deleted_records()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store) with { ComparisonInterval = TimeSpan.FromMilliseconds(200) });
        Partition partition = await FillAsync(node, records: 30);
        await partition.DeleteRecordsAsync(new KafkaOffset(13));

        _store.Delete([.. _store.Objects.Keys], default);
        await PlannedAsync(_store, partition, plan => plan.Begin.Value == 13 && plan.Chosen().SequenceEqual(partition.View.Remote.Ranges));

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(NodeFixture.Values(partition), NodeFixture.Values(await ServedAsync(fresh)));
    }

    /// <summary>The newer objects have an earlier epoch than the old folder's next one, the same, or a later one.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_broker_with_an_old_folder_leaves_the_newer_records_for_a_restore(int restarts, int startsWithoutStore)
    {
        NodeFixture node = await StartWithAsync(Quick(_store));
        await FillAsync(node, records: 1);
        MemoryDisk night = node.Disk.Crash();
        for (int i = 0; i < restarts; i++) node = await node.CrashAsync(objectStore: Quick(_store));
        await node.AppendAsync(await ServedAsync(node), "day");
        await UploadedAsync(await ServedAsync(node));
        await node.DisposeAsync();
        _store.Delete([.. _store.List("alive/", default).Select(found => found.Key)], default); // They would show the old folder first.
        for (int i = 0; i < startsWithoutStore; i++) await (await NodeFixture.StartAsync(night)).DisposeAsync();

        await using NodeFixture old = await NodeFixture.StartAsync(night, objectStore: Quick(_store) with { KeepDeleted = TimeSpan.Zero });
        await old.AppendAsync(await ServedAsync(old), "evening", "evening");
        await Eventually.TrueAsync(() => old.Node.Backup.Status!.Problem?.Contains("is closed") == true);

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal("day", NodeFixture.Values(await ServedAsync(fresh))[^1]);
    }

    [Fact]
    public async Task A_broker_with_an_old_folder_leaves_the_topics_that_it_has_forgotten()
    {
        NodeFixture first = await StartWithAsync(Quick(_store));
        MemoryDisk night = first.Disk.Crash();
        await using (NodeFixture day = await first.CrashAsync(objectStore: Quick(_store))) await FillAsync(day, records: 1);

        await using NodeFixture old = await NodeFixture.StartAsync(night, objectStore: Quick(_store) with { KeepDeleted = TimeSpan.Zero });
        await Eventually.TrueAsync(() => old.Node.Backup.Status!.Problem?.Contains("is closed") == true);

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Single(NodeFixture.Values(await ServedAsync(fresh)));
    }
}
