using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Storage.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Each record has an object of its own, until a backup makes a restore point. Four objects are enough for a join.</summary>
public sealed class JoinTests : IDisposable
{
    private const int Records = 6;

    private static readonly KeyValuePair<string, string?> Tiered = new("local.retention.ms", "0");

    private readonly HoldingStore _store = new();

    private ObjectStoreOptions Options => Quick(_store) with
    {
        UploadInterval = TimeSpan.FromDays(1),
        KeepDeleted = TimeSpan.Zero,
        JoinedParts = 4,
    };

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Objects_that_only_the_store_has_are_joined_read_undone_and_restored()
    {
        await using (NodeFixture node = await StartWithAsync(Options))
        {
            Partition orders = await CreateAsync(node, Tiered);
            await RetainedAsync(orders, Records);
            await JoinedAsync(node, orders);

            Assert.Equal(Numbers(Records), await AllValuesAsync(node, orders));
            await VerifiedAsync(node);
            TopicRestoreRequest undo = new("orders", "undone") { UntilOffsets = new Dictionary<int, long> { [0] = 4 } };
            await node.Node.Backup.RestoreAsync(undo, default);
            Assert.Equal(Numbers(4), await AllValuesAsync(node, await ServedAsync(node, "undone")));
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(Numbers(Records), await AllValuesAsync(fresh, await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_joined_object_says_which_transactions_were_aborted()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        foreach (int producer in (int[])[1, 2, 3, 4])
        {
            await AppendInTransactionAsync(node, orders, producer, sequence: 0);
            await EndAsync(node, orders, producer, isCommit: producer % 2 == 0);
            await CopyOneByOneAsync(node, orders, 1);
        }

        RangeRead read = await node.Node.RemoteReader!.ReadAsync(orders, await JoinedAsync(node, orders));

        Assert.Equal([1, 3], read.Content!.Aborts.Select(abort => abort.ProducerId));
    }

    [Fact]
    public async Task A_damaged_part_is_reported_and_the_others_are_joined()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        string first = RangeKeys(_store, orders)[0];
        _store.Memory.Objects[first][70] ^= 1;

        node.Node.Backup.Backups.Points.RequestPoint();

        await Eventually.TrueAsync(() => RangeKeys(_store, orders).Count == 2);
        Assert.Equal(1, node.Node.Backup.Status!.LostObjects);
        Assert.Contains(first, Assert.Single((await VerifyAsync(node)).Faults));
    }

    [Fact]
    public async Task A_lost_joined_object_is_made_again_from_parts_that_still_wait_for_their_deletion()
    {
        await using NodeFixture node = await StartWithAsync(Options with { KeepDeleted = TimeSpan.FromDays(1) });
        Partition orders = await CreateAsync(node, Tiered);
        await RetainedAsync(orders, Records);
        await BackUpAsync(node);
        await Eventually.TrueAsync(() => orders.View.Remote.Ranges.Count == 1);
        RemoteRange lost = orders.View.Remote.Ranges[0];
        _store.Delete([StoreKeys.Range(orders.Id, lost)], default);

        node.Node.Backup.Backups.Answer(new DescribeCopies([]) { Checks = true });

        await Eventually.TrueAsync(() => orders.View.Remote.Ranges[0] != lost);
        Assert.Equal(Numbers(Records), await AllValuesAsync(node, orders));
    }

    [Fact]
    public async Task An_object_that_fails_as_the_source_of_a_repair_is_deleted_all_the_same()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        RemoteRange lost = await JoinedAsync(node, orders);
        string useless = StoreKeys.Range(orders.Id, new RemoteRange(lost.First, lost.Next, lost.Epoch, lost.LogStart, Bytes: 1));
        _store.TryCreate(useless, new byte[1], default);
        _store.Delete([StoreKeys.Range(orders.Id, lost)], default);

        node.Node.Backup.Backups.Answer(new DescribeCopies([]) { Checks = true });

        await Eventually.TrueAsync(() => RangeKeys(_store, orders) is [var only] && only != useless);
        await VerifiedAsync(node);
    }

    [Fact]
    public async Task A_restore_reads_the_joined_object_if_the_old_cluster_has_replaced_the_planned_ones()
    {
        Dictionary<string, byte[]> joined;
        List<string> parts;
        await using (NodeFixture old = await StartWithAsync(Options with { KeepDeleted = TimeSpan.FromDays(1) }))
        {
            Partition orders = await CreateAsync(old);
            parts = RangeKeys(_store, orders);
            await BackUpAsync(old);
            await Eventually.TrueAsync(() => orders.View.Remote.Ranges.Count == 1);
            joined = RangeKeys(_store, orders).Except(parts).ToDictionary(key => key, key => _store.Memory.Objects[key]);
        }

        _store.Delete(joined.Keys, default);
        _store.HoldBack(parts.Contains);
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        await Eventually.TrueAsync(() => _store.Held == Records); // All at once.
        foreach ((string key, byte[] content) in joined) _store.TryCreate(key, content, default);
        _store.Delete(parts, default);
        _store.Release();

        Assert.Equal(Numbers(Records), NodeFixture.Values(await ServedAsync(fresh)));
        await VerifiedAsync(fresh);
    }

    [Fact]
    public async Task A_broker_with_an_old_folder_deletes_no_joined_object()
    {
        NodeFixture node = await StartWithAsync(Options);
        await RetainedAsync(await CreateAsync(node, Tiered), Records);
        MemoryDisk night = node.Disk.Crash();
        node = await node.CrashAsync(objectStore: Options);
        await using (node) await JoinedAsync(node, await ServedAsync(node));

        await using (NodeFixture outdated = await NodeFixture.StartAsync(night, objectStore: Options))
            await Eventually.TrueAsync(() => outdated.Node.Backup.Status!.Problem?.Contains("is closed", StringComparison.Ordinal) == true);

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(Numbers(Records), await AllValuesAsync(fresh, await ServedAsync(fresh)));
    }

    private static async Task<Partition> CreateAsync(NodeFixture node, params KeyValuePair<string, string?>[] configs)
    {
        Partition orders = await node.CreateAsync("orders", 1, [Copied, .. configs]);
        await BackUpAsync(node); // The first point comes by itself. The next one waits for a test.
        await CopyOneByOneAsync(node, orders, Records);
        return orders;
    }

    /// <summary>Waits until the store has only one object of the partition.</summary>
    private async Task<RemoteRange> JoinedAsync(NodeFixture node, Partition partition)
    {
        await BackUpAsync(node);
        await Eventually.TrueAsync(() => RangeKeys(_store, partition).Count == 1);
        return Assert.Single(partition.View.Remote.Ranges);
    }
}
