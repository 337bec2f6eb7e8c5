using System.Text;
using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Only a test's own steps copy records or cause a restore point.</summary>
public sealed class RestorePointTests : IDisposable
{
    private readonly HoldingStore _store = new();

    private ObjectStoreOptions Options => Quick(_store) with
    {
        UploadInterval = TimeSpan.FromDays(1),
        RangeBytes = 1 << 20,
        KeepDeleted = TimeSpan.Zero,
        CleaningDelay = TimeSpan.FromDays(1), // No description goes while a test reads it.
    };

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData(false, "first plain")]
    [InlineData(true, "first plain value last")]
    public async Task A_restore_cuts_only_from_the_first_transaction_after_the_point(bool isLatest, string expected)
    {
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition other = await old.CreateAsync("other", 1, Copied);
            Partition orders = await CreateAsync(old);
            await old.AppendAsync(orders, "plain");
            await CopyAsync(old, orders);
            await Eventually.TrueAsync(() => old.Node.Backup.Status!.State == BackupState.UpToDate);
            await AppendInTransactionAsync(old, orders, producer: 1, sequence: 0);
            await EndAsync(old, orders, producer: 1, isCommit: true);
            foreach (Partition partition in (Partition[])[orders, other])
            {
                await old.AppendAsync(partition, "last");
                await CopyAsync(old, partition);
            }

            Assert.Equal(BackupState.Behind, old.Node.Backup.Status!.State);
        }

        await using NodeFixture fresh = await StartWithAsync(Options);
        RestoreResult result = await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: TargetOf(isLatest)));
        Assert.Equal(isLatest ? [] : ["Records after the restore point are cut: orders-0 from offset 2 on."], result.Notes);
        Assert.Equal(isLatest, result.Plan.RestoredTo is null);
        Assert.Equal(expected, Committed(await ServedAsync(fresh)));
        Assert.Equal("last", Committed(await ServedAsync(fresh, "other")));
        Assert.Contains("has begun this restore before", (await fresh.Node.Restore.RestoreAsync(new RestoreRequest())).Notes[^1]);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_second_restore_revives_nothing_that_was_cut_and_an_undo_gets_it(bool copiesAgain, bool isLatest)
    {
        DateTimeOffset lostAt = await LoseWithOpenTransactionAsync();
        await using (NodeFixture second = await StartWithAsync(Options))
        {
            // Only the new cluster's objects end after the jump.
            _store.HoldBack(key => !copiesAgain && StoreKeys.Parse(StoreKeys.NameOf(key))?.Next.Value > Gap);
            await second.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: RestoreTarget.Point));
            Assert.Equal("first before", Committed(await ServedAsync(second)));
            if (copiesAgain) await BackUpAsync(second);
        }

        _store.Release();
        await using NodeFixture third = await StartWithAsync(Options);
        await third.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: TargetOf(isLatest)));
        Assert.Equal("first before", Committed(await ServedAsync(third)));
        await BackUpAsync(third);
        await VerifiedAsync(third);
        await third.Node.Backup.RestoreAsync(new TopicRestoreRequest("orders", "undone") { Until = lostAt }, default);
        Assert.Equal("first value before after", Committed(await ServedAsync(third, "undone")));
    }

    [Theory]
    [InlineData("compact", false, "--point cuts no record, but a program that stores its own position may skip work")]
    [InlineData("delete", true, "--point cuts 3 records (orders: 3)")]
    [InlineData("delete", false, null)]
    public async Task A_restore_asks_only_if_it_must_either_skip_work_or_cut_records(string policy, bool hasTransaction, string? risk)
    {
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition other = await old.CreateAsync("other");
            Partition orders = await CreateAsync(old, new KeyValuePair<string, string?>("cleanup.policy", policy));
            if (hasTransaction) await AppendInTransactionAsync(old, orders, producer: 1, sequence: 0);
            if (hasTransaction) await EndAsync(old, orders, producer: 1, isCommit: true);
            foreach (Partition partition in (Partition[])[orders, other])
            {
                await PutAsync(old, partition, "later", "later");
                await CopyAsync(old, partition);
            }
        }

        await using NodeFixture fresh = await StartWithAsync(Options);
        Task<RestoreResult> restore = fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true));
        if (risk is null)
        {
            await restore;
            Assert.Equal("first later", Committed(await ServedAsync(fresh)));
            return;
        }

        string question = (await Assert.ThrowsAsync<ObjectStoreException>(() => restore)).Message;
        Assert.Contains($"--exact skips no work, but cuts {(hasTransaction ? 4 : 2)} records", question, StringComparison.Ordinal);
        Assert.Contains(risk, question, StringComparison.Ordinal);
        Assert.Equal((0, 1), (fresh.Node.Metadata.Topics.Count, StoreKeys.LatestOwner(_store, default)));
    }

    [Fact]
    public async Task An_exact_restore_cuts_records_without_transactions_too()
    {
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition orders = await CreateAsync(old, new KeyValuePair<string, string?>("cleanup.policy", "compact"));
            await PutAsync(old, orders, "key", "later");
            await CopyAsync(old, orders);
        }

        await using NodeFixture fresh = await StartWithAsync(Options);
        RestoreResult result = await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: RestoreTarget.Exact));
        Assert.Equal(["Records after the restore point are cut: orders-0 from offset 1 on."], result.Notes);
        Assert.Equal("first", Committed(await ServedAsync(fresh)));
    }

    /// <param name="unlistedEnd">The end of an upload that the log has not recorded. A later one may replace it.</param>
    [Theory]
    [InlineData(null)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_point_is_given_up_if_its_records_are_deleted_before_their_copy(int? unlistedEnd)
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await AppendInTransactionAsync(node, orders, producer: 1, sequence: 0);
        await BeginPointAsync(node, "orders-0: a transaction is open since offset 1");
        PointId before = RestorePoint.ReadLatest(_store, owner: 1, default)!.Id;
        if (unlistedEnd is { } end)
        {
            RemoteRange unlisted = new(new KafkaOffset(1), new KafkaOffset(end), orders.View.Epoch, KafkaOffset.Zero);
            Assert.True(_store.TryCreate(StoreKeys.Range(orders.Id, unlisted), new byte[1], default));
        }

        await orders.DeleteRecordsAsync(new KafkaOffset(2));

        RestorePoint next = await Eventually.GetAsync(
            () => Task.FromResult(RestorePoint.ReadLatest(_store, owner: 1, default)!), point => point.Id != before);
        Assert.Equal((before.Attempt + 2, 2), (next.Id.Attempt, next.Find(orders.Id)!.Start));
    }

    [Fact]
    public async Task A_partition_that_holds_the_point_back_for_too_long_is_left_out_and_named_until_it_recovers()
    {
        const string Cause = "a transaction is open since offset 1";
        await using NodeFixture node = await StartWithAsync(Options with { MaxPointDelay = TimeSpan.FromMilliseconds(300) });
        Partition orders = await CreateAsync(node);
        await AppendInTransactionAsync(node, orders, producer: 1, sequence: 0);

        await PublishedAsync(node, node.Node.Backup.Backups.Points.RequestPoint());

        Assert.Equal(["orders-0"], RestorePlan.Make(_store, owner: 1, default).LeftOut!);
        await Eventually.TrueAsync(() => node.Node.Backup.Status!.Warnings!.Any(line => line.Contains(Cause, StringComparison.Ordinal)));
        Assert.Contains((await VerifyAsync(node)).Faults, fault => fault.Contains("leaves out orders-0", StringComparison.Ordinal));
        await EndAsync(node, orders, producer: 1, isCommit: true);
        await BackUpAsync(node);
        Assert.Null(RestorePlan.Make(_store, owner: 1, default).LeftOut);
    }

    [Fact]
    public async Task Readers_of_the_store_skip_a_transaction_that_the_restore_has_aborted()
    {
        await LoseWithOpenTransactionAsync(new KeyValuePair<string, string?>("local.retention.bytes", "1"));
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Partition restored = await ServedAsync(fresh);
        await BackUpAsync(fresh);
        KafkaOffset value = new(1);
        RangeRead read = await fresh.Node.RemoteReader!.ReadAsync(restored, restored.View.Remote.FindFrom(value)!.Value);
        Assert.Single(read.Content!.AbortedBetween(value, value + 1));
    }

    [Fact]
    public async Task A_value_that_compaction_has_replaced_after_the_point_comes_back()
    {
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition orders = await CreateAsync(
                old, new("cleanup.policy", "compact"), new("segment.ms", "1"), new("min.cleanable.dirty.ratio", "0"));
            await EndAsync(old, orders, producer: 1, isCommit: true);
            for (int i = 1; i <= 20; i++) await PutAsync(old, orders, "key", new string('x', 1000), timeMs: i * 10_000);
            await CopyAsync(old, orders);
            await Eventually.TrueAsync(() =>
            {
                orders.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
                return old.Node.Backup.Backups.GetOrCreate(orders, orders.View).State.Pinned is not null;
            });
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal("first", Committed(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_deletion_waits_until_the_point_has_its_records()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await node.AppendAsync(orders, "processed");
        _store.HoldBack(key => StoreKeys.RangeOf(orders.Id, key) is not null);
        long requestedAt = await BeginPointAsync(node, "orders-0: the store lacks its offsets 1 to 1");
        Task deletion = orders.DeleteRecordsAsync(KafkaOffset.Unknown);
        await node.AppendAsync(orders, "later"); // It would follow the deletion in the log.
        Assert.Equal(KafkaOffset.Zero, orders.View.LogStartOffset);

        _store.Release();
        await deletion;
        await PublishedAsync(node, requestedAt);
        Assert.Equal(new KafkaOffset(2), orders.View.LogStartOffset);
        Assert.True(RestorePoint.ReadLatest(_store, owner: 1, default)!.Find(orders.Id) is { Start: 0, End: 2 });
    }

    [Fact]
    public async Task A_deletion_that_waits_for_a_point_keeps_a_hidden_jump()
    {
        await LoseWithOpenTransactionAsync();
        await using NodeFixture fresh = await StartWithAsync(Options);
        _store.HoldBack(key => StoreKeys.Parse(StoreKeys.NameOf(key))?.Next.Value > Gap);
        await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: RestoreTarget.Point));
        Partition orders = await ServedAsync(fresh);
        fresh.Node.Backup.Backups.Points.RequestPoint();
        await Eventually.TrueAsync(() => orders.DeletionPause?.End == orders.View.HighWatermark.Value);

        Task deletion = orders.DeleteRecordsAsync(KafkaOffset.Unknown);
        _store.Release();
        await deletion;
        Assert.Equal(new KafkaOffset(3), orders.View.LogStartOffset);
    }

    [Fact]
    public async Task An_object_with_a_jump_and_a_marker_expires_with_the_next_record()
    {
        await LoseWithOpenTransactionAsync();
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Partition orders = await ServedAsync(fresh);
        await BackUpAsync(fresh);
        await fresh.AppendAsync(orders, "new");
        await BackUpAsync(fresh);

        await RetainAsync("local.retention.ms", view => view.Log.LogStartOffset == view.HighWatermark);
        await RetainAsync("retention.bytes", view => view.LogStartOffset > KafkaOffset.Zero);
        Assert.InRange(orders.View.LogStartOffset.Value, 1, 3);
        await RetainAsync("retention.ms", view => view.LogStartOffset == view.HighWatermark);

        async Task RetainAsync(string key, Func<PartitionView, bool> isDone)
        {
            await ConfigureAsync(fresh, (key, "1"));
            await Eventually.TrueAsync(() =>
            {
                orders.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
                return isDone(orders.View);
            });
        }
    }

    [Fact]
    public async Task A_deleted_copy_does_not_decide_about_the_objects_of_the_next()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await node.AppendAsync(orders, "second");
        await orders.DeleteRecordsAsync(new KafkaOffset(1));
        await BackUpAsync(node);
        PartitionBackup backup = node.Node.Backup.Backups.GetOrCreate(orders, orders.View);
        Assert.NotNull(backup.State.Settled.Remote);

        await ConfigureAsync(node, (Copied.Key, "false"), ("remote.log.delete.on.disable", "true"));

        await Eventually.TrueAsync(() => backup.State.Settled is { Start.Value: 1, Remote: null });
    }

    [Fact]
    public async Task An_undo_names_the_records_that_it_leaves_out_after_a_cut()
    {
        DateTimeOffset lostAt = await LoseWithOpenTransactionAsync();
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        await ServedAsync(fresh);
        await BackUpAsync(fresh);
        Assert.Contains("Records that a restore has cut are left out", await NotesAsync(until: null));
        Assert.DoesNotContain("none is left out", await NotesAsync(TimeProvider.System.GetUtcNow()));
        Assert.DoesNotContain("are left out", await NotesAsync(lostAt));

        await fresh.AppendAsync(await ServedAsync(fresh), "new");
        Assert.Contains("Records are left out: undone-0 from offset", await NotesAsync(lostAt));

        async Task<string> NotesAsync(DateTimeOffset? until)
        {
            TopicRestoreRequest request = new("orders", "undone") { Until = until, IsDry = true };
            return string.Join('\n', (await fresh.Node.Backup.RestoreAsync(request, default)).Notes!);
        }
    }

    [Fact]
    public async Task A_verification_gives_the_time_of_the_point_and_names_the_partition_that_holds_the_next()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await AppendInTransactionAsync(node, orders, producer: 1, sequence: 0);
        await BeginPointAsync(node, "orders-0: a transaction is open since offset 1");
        VerifyAnswer answer = await VerifyAsync(node);
        BackupStatus status = (await node.Node.Operator.DescribeAsync()).Backup!;
        Assert.NotNull(status.RestorableTo);
        Assert.NotNull(status.HeldBackBy);
        Assert.True(Gauge(node, "chronik.remote.point.age") > 0);
        Assert.Equal((0, status.RestorableTo, status.HeldBackBy), (answer.FaultCount, answer.RestorableTo, answer.HeldBackBy));
    }

    [Fact]
    public async Task The_deletion_of_a_topic_counts_with_the_point_although_the_description_still_has_it()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        await CreateAsync(node);
        _store.HoldBack(key => key.StartsWith(StoreKeys.Clusters, StringComparison.Ordinal));
        await DeleteTopicAsync(node);
        await PublishedAsync(node, node.Node.Backup.Backups.Points.RequestPoint());
        Assert.Single(StoredCluster.ReadLatest(_store.Memory, owner: 1, default)!.Topics);
        Assert.Empty(RestorePlan.Make(_store.Memory, owner: 1, default).Topics);
    }

    [Fact]
    public async Task A_topic_that_was_recreated_after_the_point_does_not_inherit_committed_offsets()
    {
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition offsets = await old.CreateAsync(TopicNames.ConsumerOffsets);
            await CreateAsync(old);
            await old.AppendAsync(offsets, Commits(("orders", 1)));
            await BackUpAsync(old);
            _store.HoldBack(key => key.StartsWith("points/", StringComparison.Ordinal));
            await DeleteTopicAsync(old);
            Partition again = await old.CreateAsync("orders", 1, Copied);
            await old.AppendAsync(again, "unread", "too");
            await CopyAsync(old, again);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store.Memory);
        Assert.Equal("unread too", Committed(await ServedAsync(fresh)));
        Assert.Equal(0, CommitsIn(await ServedAsync(fresh, TopicNames.ConsumerOffsets))["orders"]);
    }

    [Theory]
    [InlineData(1, 9, true)]
    [InlineData(2, 4, true)]
    [InlineData(2, 5, false)]
    [InlineData(2, 6, false)]
    [InlineData(3, 1, false)]
    public void A_deletion_that_does_not_count_yet_keeps_the_objects_of_a_later_rewrite(int epoch, long rewrite, bool mayDelete)
    {
        RemoteRange listed = Rewritten(2, 5);
        RemoteLog log = RemoteLog.Empty.With(new RemoteLogChange { ExpectedEnd = listed.First, End = listed.Next, Added = [listed] });
        Assert.Equal(mayDelete, new SettledLog(KafkaOffset.Zero, log).MayDelete(Rewritten(epoch, rewrite)));

        static RemoteRange Rewritten(int epoch, long count)
        {
            RemoteRange range = new(KafkaOffset.Zero, new KafkaOffset(9), new LeaderEpoch(epoch), KafkaOffset.Zero, 100, 1_000);
            return StoreKeys.Parse($"{StoreKeys.Text(range)}-{StoreKeys.Format(count)}")!.Value;
        }
    }

    [Fact]
    public async Task A_point_during_an_undo_does_not_cut_the_old_transactions_of_the_new_topic()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await EndAsync(node, orders, producer: 1, isCommit: true);
        await BackUpAsync(node);
        _store.HoldBack(key => StoreKeys.RangeOf(orders.Id, key) is not null);
        await node.Node.Backup.RestoreAsync(new TopicRestoreRequest("orders", "undone"), default);
        await PublishedAsync(node, node.Node.Backup.Backups.Points.RequestPoint());
        _store.Release();
        Partition undone = await ServedAsync(node, "undone");
        await CopyAsync(node, undone);
        Assert.Null(RestorePlan.Make(_store, owner: 1, default).Find(undone.Id).CutRecords);
    }

    [Fact]
    public async Task A_copy_that_is_resumed_after_the_point_is_cut_like_others()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        Partition orders = await CreateAsync(node);
        await ConfigureAsync(node, ("remote.log.copy.disable", "true"));
        await PublishedAsync(node, node.Node.Backup.Backups.Points.RequestPoint());
        await EndAsync(node, orders, producer: 1, isCommit: true);
        await ConfigureAsync(node, ("remote.log.copy.disable", "false"));
        await CopyAsync(node, orders);
        Assert.Equal(1, RestorePlan.Make(_store, owner: 1, default).Find(orders.Id).CutRecords);
    }

    [Fact]
    public async Task A_topic_that_had_no_copy_at_the_point_keeps_its_old_transactions()
    {
        await using NodeFixture node = await StartWithAsync(Options);
        await node.CreateAsync("other", 1, Copied);
        Partition orders = await node.CreateAsync("orders", 1, Excluded);
        await AppendInTransactionAsync(node, orders, producer: 1, sequence: 0);
        await EndAsync(node, orders, producer: 1, isCommit: true);
        await BackUpAsync(node);
        _store.HoldBack(key => key.StartsWith("points/", StringComparison.Ordinal));
        await ConfigureAsync(node, (Copied.Key, "true"));
        await CopyAsync(node, orders);
        await PlannedAsync(_store.Memory, orders, plan => plan is { End.Value: 2, CutRecords: null, MissedEnd: 0 });
    }

    [Fact]
    public async Task A_trial_takes_the_next_point_if_records_are_deleted_while_it_lists()
    {
        RestorePoint older;
        await using (NodeFixture node = await StartWithAsync(Options))
        {
            Partition orders = await CreateAsync(node);
            older = RestorePoint.ReadLatest(_store, owner: 1, default)!;
            await orders.DeleteRecordsAsync(KafkaOffset.Unknown);
            await BackUpAsync(node);
        }

        string newer = RestorePoint.FindLatest(_store, owner: 1, default)!.Value.Key;
        older.Write(_store, owner: 1, default);
        int listings = 0;
        _store.IsUnlisted = key => key == newer && ++listings == 1;

        Assert.True(RestorePlan.Make(_store, owner: 1, default).RestoredTo > older.Time);
    }

    [Fact]
    public async Task A_damaged_point_is_refused_and_a_missing_newest_object_is_named()
    {
        await using (NodeFixture old = await StartWithAsync(Options)) _store.Delete(RangeKeys(_store, await CreateAsync(old)), default);
        await using NodeFixture fresh = await StartWithAsync(Options);
        RestoreRequest dry = new(IsDry: true);
        Assert.EndsWith("lost: orders-0 from 0 to 0.", Assert.Single((await fresh.Node.Restore.RestoreAsync(dry)).Notes));

        _store.Memory.Objects[Assert.Single(_store.List("points/", default)).Key][20] ^= 1;
        Assert.Contains("--latest", (await Assert.ThrowsAsync<ObjectStoreException>(() => fresh.Node.Restore.RestoreAsync(dry))).Message);
        Assert.Single((await fresh.Node.Restore.RestoreAsync(dry with { Target = RestoreTarget.Latest })).Plan.Topics);
    }

    /// <summary>The restore point has the record "first".</summary>
    private static async Task<Partition> CreateAsync(NodeFixture node, params KeyValuePair<string, string?>[] configs)
    {
        Partition orders = await node.CreateAsync("orders", 1, [Copied, new("retention.ms", "-1"), .. configs]);
        await PutAsync(node, orders, "key", "first");
        await BackUpAsync(node);
        return orders;
    }

    private static RestoreTarget TargetOf(bool isLatest) => isLatest ? RestoreTarget.Latest : RestoreTarget.Point;

    private static Task CopyAsync(NodeFixture node, Partition partition) =>
        node.Node.Backup.FlushTopicsAsync([TopicReference.ByName(partition.Name.Topic)], Eventually.Timeout);

    private static async Task<long> BeginPointAsync(NodeFixture node, string obstacle)
    {
        long requestedAt = node.Node.Backup.Backups.Points.RequestPoint();
        await Eventually.TrueAsync(() => node.Node.Backup.Status!.HeldBackBy == obstacle);
        return requestedAt;
    }

    private static Task PublishedAsync(NodeFixture node, long requestedAt) =>
        Eventually.TrueAsync(() => node.Node.Backup.Backups.Points.Published.Covers(requestedAt));

    private static string Committed(Partition partition)
    {
        PartitionView view = partition.View;
        List<string> values = [];
        Assert.Equal(0, view.Transactions.OpenCount);
        CommittedRecords.ForEachBatch(view, (in batch) =>
        {
            if (batch.IsControl || view.Transactions.IsAborted(batch.ProducerId, batch.BaseOffset)) return;
            foreach (RecordView record in batch.Records()) values.Add(Encoding.UTF8.GetString(record.Value));
        });
        return string.Join(' ', values);
    }

    /// <summary>The point lies inside an object, and between a transaction's record and its commit. Returns the time of the loss.</summary>
    private async Task<DateTimeOffset> LoseWithOpenTransactionAsync(params KeyValuePair<string, string?>[] configs)
    {
        await using NodeFixture old = await StartWithAsync(Options);
        Partition orders = await CreateAsync(old, configs);
        await AppendInTransactionAsync(old, orders, producer: 1, sequence: 0);
        await old.AppendAsync(orders, "before");
        long requestedAt = await BeginPointAsync(old, "orders-0: a transaction is open since offset 1");
        await old.AppendAsync(orders, "after");
        await EndAsync(old, orders, producer: 1, isCommit: true);
        await PublishedAsync(old, requestedAt);
        return TimeProvider.System.GetUtcNow();
    }
}
