using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Protocol.RecordBatches;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>A mistake is undone in the running cluster.</summary>
public sealed class TopicRestoreTests
{
    private readonly MemoryStore _store = new();
    private readonly TopicRestoreRequest _request = new("orders", "undone");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Deleted_records_are_listed_and_come_back_with_objects_of_their_own(bool isTopicDeleted)
    {
        _store.Clock = () => DateTimeOffset.UnixEpoch;
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        Partition partition = await FillAsync(node, records: 20, new KeyValuePair<string, string?>("retention.ms", "7"));
        List<string> values = NodeFixture.Values(partition);
        await (isTopicDeleted ? DeleteTopicAsync(node) : partition.DeleteRecordsAsync(KafkaOffset.Unknown));
        KeptTopicAnswer kept =
            (await Eventually.GetAsync(() => node.Node.Backup.ListAsync(null, default), all => all is [{ KeptUntil: not null }]))[0];
        Assert.Equal((20, isTopicDeleted, DateTimeOffset.UnixEpoch.AddDays(1)), (kept.Records, kept.DeletedAt is not null, kept.KeptUntil));

        Partition undone = await UndoAsync(node, _request);

        Assert.Equal(values, NodeFixture.Values(undone));
        Assert.Equal(-1, undone.View.Config.RetentionMs);
        await UploadedAsync(undone);
        _store.Delete(RangeKeys(_store, partition), default);
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(values, NodeFixture.Values(await ServedAsync(fresh, "undone")));
    }

    [Fact]
    public async Task The_topic_ends_before_the_first_later_batch_and_has_the_records_that_waited_for_their_upload()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store) with { UploadInterval = TimeSpan.FromDays(1) });
        Partition partition = await node.CreateAsync("orders", 1, Copied);
        foreach (long time in (long[])[1, 2, 3, 1]) await PutAsync(node, partition, "key", $"at {time}", time);

        Partition undone = await UndoAsync(node, _request with { Until = DateTimeOffset.UnixEpoch.AddMilliseconds(2) });

        Assert.Equal(["at 1", "at 2"], NodeFixture.Values(undone));
        Assert.Equal(4, NodeFixture.Values(partition).Count);
    }

    [Theory]
    [InlineData(0, "Records are left out: undone-0 from offset 0 on.")]
    [InlineData(1, "No record comes after that point, so none is left out: undone.")]
    public async Task The_answer_says_what_a_time_leaves_out(int untilMs, string note)
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        await PutAsync(node, await node.CreateAsync("orders", 1, Copied), "key", "value", timeMs: 1);
        TopicRestoreRequest request = _request with { Until = DateTimeOffset.UnixEpoch.AddMilliseconds(untilMs), IsDry = true };
        Assert.Contains(note, (await node.Node.Backup.RestoreAsync(request, default)).Notes!);
    }

    [Fact]
    public async Task Deleted_records_come_back_until_the_listed_time_and_not_afterwards()
    {
        _store.Clock = () => DateTimeOffset.UnixEpoch;
        ObjectStoreOptions options = Quick(_store) with { UploadInterval = TimeSpan.FromDays(1) };
        await using NodeFixture node = await StartAsOwnerAsync(options);
        Partition partition = await node.CreateAsync("orders", 1, Copied, new("key.index", "versions"), new("key.erase.ms", "14400000"));
        await BackUpAsync(node);
        foreach (string value in (string[])["deleted", "kept"]) await PutAsync(node, partition, value, value); // They share an object.
        await BackUpAsync(node);
        await partition.DeleteRecordsAsync(new KafkaOffset(1));
        await BackUpAsync(node);

        DateTimeOffset? until = Assert.Single(await node.Node.Backup.ListAsync("orders", default)).KeptUntil;

        Assert.Equal(DateTimeOffset.UnixEpoch.AddHours(1) - (2 * options.HeartbeatInterval), until);
        await ReachAsync(until!.Value.AddMilliseconds(-1));
        Assert.Equal(["deleted", "kept"], NodeFixture.Values(await UndoAsync(node, _request)));
        await ReachAsync(until.Value);
        Assert.Equal(["kept"], NodeFixture.Values(await UndoAsync(node, _request with { NewName = "late" })));

        Task ReachAsync(DateTimeOffset time)
        {
            _store.Clock = () => time;
            return Eventually.TrueAsync(() => StoreHeartbeat.ReadStoreTime(_store, owner: 1, default) == time);
        }
    }

    [Fact]
    public async Task A_transaction_that_crosses_the_cut_is_aborted()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        Partition partition = await node.CreateAsync("orders", 1, Copied);
        for (int i = 0; i < 2; i++) await AppendInTransactionAsync(node, partition, producer: 1, sequence: i);
        await EndAsync(node, partition, producer: 1, isCommit: true);

        Partition undone = await UndoAsync(node, _request with { UntilOffsets = new Dictionary<int, long> { [0] = 1 } });

        Assert.Equal(undone.View.HighWatermark, undone.View.LastStableOffset);
        Assert.Single(undone.View.Transactions.AbortedBetween(KafkaOffset.Zero, new KafkaOffset(1)));
    }

    [Fact]
    public async Task The_first_batch_of_a_running_producer_is_no_duplicate_in_the_new_topic()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        await node.AppendAsync(await node.CreateAsync("orders", 1, Copied), FirstBatch("old"u8));
        Partition undone = await UndoAsync(node, _request);

        await node.AppendAsync(undone, FirstBatch("new"u8));

        Assert.Equal(["old", "new"], NodeFixture.Values(undone));

        static RecordBatchBuilder FirstBatch(ReadOnlySpan<byte> value) =>
            new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0 }.Add(1_000, null, value.ToArray());
    }

    [Fact]
    public async Task The_producer_id_of_a_delivery_stays_above_those_of_clients()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        await AppendInTransactionAsync(node, orders, producer: long.MaxValue - 7, sequence: 0);
        await EndAsync(node, orders, producer: long.MaxValue - 7, isCommit: false);

        Partition undone = await UndoAsync(node, _request);

        await UploadedAsync(undone);
        RangeRead read = await node.Node.RemoteReader!.ReadAsync(undone, undone.View.Remote.Ranges[0]);
        Assert.InRange(new RecordBatchView(read.Content!.Batches.Span).ProducerId, 1L << 62, long.MaxValue - 8);
    }

    [Fact]
    public async Task The_store_is_listed_again_if_an_object_of_the_plan_does_not_show()
    {
        using HoldingStore store = new();
        await using NodeFixture node = await StartAsOwnerAsync(Quick(store) with { UploadInterval = TimeSpan.FromDays(1) });
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        await CopyOneByOneAsync(node, orders, 4);
        string late = RangeKeys(store, orders)[2];
        int listings = 0;
        store.IsUnlisted = key => key == late && node.Node.Metadata.Topics.ContainsKey("undone") && ++listings == 1;

        Assert.Equal(["0", "1", "2", "3"], NodeFixture.Values(await UndoAsync(node, _request)));
        Assert.InRange(listings, 2, int.MaxValue);
    }

    [Fact]
    public async Task The_plan_counts_and_names_the_missing_records_at_the_start_and_in_the_middle()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store) with { UploadInterval = TimeSpan.FromDays(1) });
        Partition orders = await node.CreateAsync("orders", 1, Copied);
        await CopyOneByOneAsync(node, orders, 4);
        await DeleteTopicAsync(node);
        List<string> keys = RangeKeys(_store, orders);
        _store.Delete([keys[0], keys[2]], default);

        RestoreAnswer plan = await node.Node.Backup.RestoreAsync(_request with { IsDry = true }, default);

        Assert.Equal((2, 2), (plan.Topics[0].Records, plan.Topics[0].Missing));
        Assert.Contains(plan.Notes!, note => note.Contains("orders-0 from 0 to 0, orders-0 from 2 to 2", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Old_records_of_a_tiered_topic_do_not_pass_the_disks()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        await FillAsync(node, records: 30, new KeyValuePair<string, string?>("local.retention.bytes", "1"));

        Partition undone = await UndoAsync(node, _request);

        Assert.Equal(KafkaOffset.Zero, undone.View.LogStartOffset);
        Assert.InRange(undone.View.Log.LogStartOffset.Value, 24, 29);
        Assert.NotNull((await node.Node.RemoteReader!.ReadAsync(undone, undone.View.Remote.Ranges[0])).Content);
        await VerifiedAsync(node);
    }

    [Fact]
    public async Task Old_records_of_a_tiered_topic_come_back_although_listings_lack_their_new_objects()
    {
        HoldingStore store = new();
        await using NodeFixture node = await StartAsOwnerAsync(Quick(store));
        Partition partition = await FillAsync(node, records: 30, new KeyValuePair<string, string?>("local.retention.bytes", "1"));
        string source = StoreKeys.Topic(partition.Id.Topic);
        store.IsUnlisted = key => key.StartsWith("topics/", StringComparison.Ordinal) && !key.StartsWith(source, StringComparison.Ordinal);

        Partition undone = await UndoAsync(node, _request);

        Assert.Equal(KafkaOffset.Zero, undone.View.Remote.Ranges.FirstOrDefault().First);
        Assert.InRange(undone.View.LocalStartOffset.Value, 24, 29);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_objects_do_not_expire_while_they_are_being_restored()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store) with { KeepDeleted = TimeSpan.Zero });
        Partition partition = await FillAsync(node, records: 20);
        List<string> keys = RangeKeys(_store, partition);
        _store.Delete([keys[0]], default);
        _store.TryCreate(keys[0], new byte[100], default); // The restore waits here.
        await node.Node.Backup.RestoreAsync(_request, default);
        await Eventually.GetAsync(
            () => node.Node.Operator.DescribeAsync(), status => status.UnderReplicated is [{ Reason: "its topic is being restored" }]);

        await partition.DeleteRecordsAsync(KafkaOffset.Unknown);
        await Eventually.TrueAsync(() => DeletionNote.Among(_store.List("topics/", default), partition.Id).Any());
        await DeleteTopicAsync(node);
        await FillAsync(node, records: 20); // Several rounds pass.

        Assert.Equal(keys, RangeKeys(_store, partition));
        await node.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("undone")]), Eventually.Timeout);
        await Eventually.TrueAsync(() => RangeKeys(_store, partition).Count == 0);
    }

    [Fact]
    public async Task The_controller_answers_before_a_long_restore_has_ended()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(); // Without a store, the restore never ends.
        NewTopic orders = new() { Name = "orders", PartitionCount = 1, ReplicationFactor = 1 };
        RestoreTopics restore = new([new TopicToRestore(new TopicId(Guid.NewGuid()), orders)], Epoch: 1, NextProducerId: 0);

        IReadOnlyList<ItemResult> results = await node.Node.SubmitAsync(restore, TimeSpan.FromHours(1)).WaitAsync(Eventually.Timeout);

        Assert.Equal(KafkaError.None, Assert.Single(results).Error);
        await Eventually.TrueAsync(() => node.Node.Find(new TopicPartition("orders", 0)) is { View.IsRestoring: true });
    }

    [Fact]
    public async Task A_name_that_was_used_twice_needs_an_id_and_a_taken_name_is_refused()
    {
        await using NodeFixture node = await StartAsOwnerAsync(Quick(_store));
        TopicRestoreRequest first = _request with { Id = (await FillAsync(node, records: 2)).Id.Topic.Value };
        await DeleteTopicAsync(node);
        await FillAsync(node, records: 1);

        await RefusedAsync(_request, "has 2 topics named orders: choose one with --id");
        await RefusedAsync(_request with { Name = "other" }, "has no records of other");
        await RefusedAsync(first with { NewName = "orders" }, "already exists");
        await RefusedAsync(first with { UntilOffsets = new Dictionary<int, long> { [1] = 0 } }, "has no partition 1");
        Assert.Equal(2, NodeFixture.Values(await UndoAsync(node, first)).Count);

        async Task RefusedAsync(TopicRestoreRequest request, string cause) => Assert.Contains(
            cause, (await Assert.ThrowsAsync<ObjectStoreException>(() => UndoAsync(node, request))).Message, StringComparison.Ordinal);
    }

    /// <summary>A new cluster claims its store a moment after its start.</summary>
    private static async Task<NodeFixture> StartAsOwnerAsync(ObjectStoreOptions options)
    {
        NodeFixture node = await StartWithAsync(options);
        await Eventually.TrueAsync(() => StoreKeys.LatestOwner(options.Store, default) > 0);
        return node;
    }

    private static async Task<Partition> UndoAsync(NodeFixture node, TopicRestoreRequest request)
    {
        await node.Node.Backup.RestoreAsync(request, default);
        return await ServedAsync(node, request.NewName);
    }
}
