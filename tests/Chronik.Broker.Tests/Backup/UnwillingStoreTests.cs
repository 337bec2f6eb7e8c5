using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>The store archives objects, is busy, or refuses some deletions.</summary>
public sealed class UnwillingStoreTests : IDisposable
{
    private readonly HoldingStore _store = new();

    private ObjectStoreOptions Options => Quick(_store) with { KeepDeleted = TimeSpan.Zero };

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Each_archived_object_is_named_and_the_backup_fails_until_they_are_back(bool readsRecords)
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        await CopyOneByOneAsync(node, orders, 3);
        List<string> archived = RangeKeys(_store, orders)[..2];
        _store.IsArchived = archived.Contains;

        VerifyAnswer answer = await node.Node.Backup.Verify(readsRecords, default).Result;

        Assert.Equal(archived.Select(key => $"orders-0: {key} cannot be used: {ObjectStoreException.InArchive}."), answer.Faults);
        Assert.NotNull((await node.Node.Backup.BackUp(default).Result).Fault);
        Assert.Equal(BackupState.Failing, node.Node.Backup.Status!.State);
        _store.IsArchived = _ => false;
        await VerifiedAsync(node);
        await BackUpAsync(node);
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(int.MaxValue, 1)]
    public async Task A_verification_waits_for_a_busy_store_and_does_not_blame_the_backup(int refusals, int faults)
    {
        TimeSpan patience = faults == 0 ? TimeSpan.FromSeconds(10) : TimeSpan.FromMilliseconds(50);
        await using NodeFixture node = await StartWithAsync(Options with { BusyPatience = patience });
        string key = RangeKeys(_store, await FillAsync(node, records: 1))[0];
        _store.Asking = asked =>
        {
            if (asked == key && refusals-- > 0) throw new ObjectStoreException("busy") { IsTransient = true, IsBusy = true };
        };

        VerifyAnswer answer = await VerifyAsync(node);

        Assert.Equal((faults, faults > 0), (answer.FaultCount, answer.IsUnfinished));
    }

    [Fact]
    public async Task A_heartbeat_that_cannot_be_deleted_keeps_no_other_object()
    {
        TaskCompletionSource refused = new();
        await using NodeFixture node = await StartWithAsync(Options with { PauseAfterFailure = TimeSpan.FromDays(1) });
        Partition orders = await FillAsync(node, records: 1);
        _store.Asking = key =>
        {
            if (!key.StartsWith("alive/", StringComparison.Ordinal) || key.EndsWith('/')) return;
            refused.TrySetResult();
            throw new ObjectStoreException("locked");
        };
        await refused.Task.WaitAsync(Eventually.Timeout);

        await orders.DeleteRecordsAsync(KafkaOffset.Unknown);

        await Eventually.TrueAsync(() => RangeKeys(_store, orders).Count == 0);
    }

    [Fact]
    public async Task A_deleted_topic_leaves_the_store_while_the_metadata_keep_changing()
    {
        await using NodeFixture node = await StartWithAsync(Options with { CleaningDelay = TimeSpan.FromMilliseconds(500) });
        Partition orders = await FillAsync(node, records: 1);
        await node.CreateAsync("other");
        await DeleteTopicAsync(node);

        int changes = 0;
        await Eventually.GetAsync(ChangeAndCountAsync, count => count == 0);

        async Task<int> ChangeAndCountAsync()
        {
            await SetAsync(node, ConfigResource.OfTopic("other"), ("retention.bytes", $"{++changes}"));
            return RangeKeys(_store, orders).Count;
        }
    }

    [Fact]
    public async Task An_expiry_does_not_list_the_partition()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        await CopyOneByOneAsync(node, orders, 6);
        await ExpireAsync(before: 1); // The leader's only listing so far was of an empty partition.
        _store.Listings.Clear();

        for (int start = 2; start <= 4; start++) await ExpireAsync(start);

        Assert.DoesNotContain(StoreKeys.Partition(orders.Id), _store.Listings);

        async Task ExpireAsync(int before)
        {
            await orders.DeleteRecordsAsync(new KafkaOffset(before));
            await Eventually.TrueAsync(() => RangeKeys(_store.Memory, orders).Count == 6 - before);
        }
    }
}
