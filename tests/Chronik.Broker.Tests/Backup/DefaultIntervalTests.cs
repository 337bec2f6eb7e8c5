using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>With the upload interval that users have, no record reaches the store by itself during a test.</summary>
public sealed class DefaultIntervalTests : IDisposable
{
    private readonly HoldingStore _store = new();

    private ObjectStoreOptions Options => Quick(_store) with
    {
        UploadInterval = new ObjectStoreOptions(_store).UploadInterval,
        RangeBytes = 1 << 20,
        KeepDeleted = TimeSpan.Zero,
    };

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_deletion_counts_only_when_the_store_has_what_was_written_before_it()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        (Partition input, Partition output) = await CreateBothAsync(node);
        await node.AppendAsync(output, "result");
        await input.DeleteRecordsAsync(KafkaOffset.Unknown);

        await node.AppendAsync(input, new string('x', 600_000));
        await node.AppendAsync(input, new string('x', 600_000)); // A full object goes at once. Its name must not have the deletion.
        await UploadedAsync(input);

        Assert.Equal((0, 3, 0), Planned(input, output));
        Assert.Equal(BackupState.Behind, (await StatusAsync(node)).State);
        await BackUpAsync(node);
        Assert.Equal((1, 3, 1), Planned(input, output));
        await Eventually.TrueAsync(() => RangeKeys(_store, input).Count == 1);
    }

    [Fact]
    public async Task Records_that_were_deleted_before_their_upload_leave_a_gap_and_the_older_ones_come_back()
    {
        await using (NodeFixture old = await NodeFixture.StartAsync(objectStore: Options))
        {
            (Partition input, Partition output) = await CreateBothAsync(old);
            await AppendInTransactionAsync(old, output, producer: 1, sequence: 0); // No upload can pass it.
            await old.AppendAsync(input, "never copied");
            await input.DeleteRecordsAsync(KafkaOffset.Unknown);
            await old.AppendAsync(input, "newer");
            Assert.Equal(0, (await VerifyAsync(old)).FaultCount);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(["order", "newer"], NodeFixture.Values(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_deleted_topic_has_its_last_records_in_the_store_and_stays_in_a_restore_until_earlier_writes_are_there()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        (Partition input, Partition output) = await CreateBothAsync(node);
        _store.HoldBack(key => key.StartsWith(StoreKeys.Partition(output.Id), StringComparison.Ordinal));
        await node.AppendAsync(input, "last");
        await node.AppendAsync(output, "result");

        await DeleteTopicAsync(node);
        await node.CreateAsync("later");
        await Eventually.TrueAsync(() => _store.Held == 1 && Plan().Topics.Any(topic => topic.Topic.Name == "later"));

        Assert.Equal((0, 2, 0), Planned(input, output));
        _store.Release();
        await Eventually.TrueAsync(() => Planned(input, output) == (0, 0, 1));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_topic_that_is_deleted_before_a_restored_cluster_has_described_itself_waits_for_earlier_writes_too()
    {
        await using (NodeFixture old = await NodeFixture.StartAsync(objectStore: Options))
        {
            await old.CreateAsync("results", 1, Copied);
            await old.CreateAsync("orders", 1, Copied);
            await BackUpAsync(old);
        }

        string descriptions = StoreKeys.ClustersOf(2);
        _store.Asking = key => _ = key == descriptions ? throw new ObjectStoreException("down") : 0;
        await using NodeFixture node = await RestoreFromAsync(_store);
        Partition output = await ServedAsync(node, "results");
        await ServedAsync(node);
        _store.HoldBack(key => key.StartsWith(StoreKeys.Partition(output.Id), StringComparison.Ordinal));
        await node.AppendAsync(output, "result");
        await DeleteTopicAsync(node);

        _store.Asking = _ => { };
        await Eventually.TrueAsync(() => _store.Memory.List(descriptions, default).Any());

        Assert.Equal(["orders", "results"], StoredCluster.ReadLatest(_store, 2, default)!.Topics.Select(topic => topic.Name));
        _store.Release();
    }

    [Fact]
    public async Task A_topic_is_deleted_although_the_store_hangs()
    {
        ObjectStoreOptions options = Options with { FlushTimeout = TimeSpan.FromMilliseconds(50) };
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: options);
        (Partition input, _) = await CreateBothAsync(node);
        _store.HoldBack(_ => true);
        await node.AppendAsync(input, "last");

        await DeleteTopicAsync(node);

        Assert.False(node.Node.Metadata.Topics.ContainsKey("orders"));
    }

    [Fact]
    public async Task The_status_is_behind_as_soon_as_a_record_is_acknowledged_also_while_the_store_hangs()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        (Partition input, _) = await CreateBothAsync(node);
        await Eventually.GetAsync(() => StatusAsync(node), status => status.State == BackupState.UpToDate);
        _store.HoldBack(_ => true);
        await Eventually.TrueAsync(() => _store.Held > 0);

        await node.AppendAsync(input, "uncopied");

        Assert.True(await StatusAsync(node) is { State: BackupState.Behind, PendingBytes: > 0, HasUnknownAge: false });
    }

    [Fact]
    public async Task A_new_leader_calls_its_partitions_unknown_and_then_copies_their_backlog_at_once()
    {
        NodeFixture first = await NodeFixture.StartAsync(objectStore: Options);
        await first.AppendAsync((await CreateBothAsync(first)).Input, "inherited");
        _store.HoldBack(_ => true);

        await using NodeFixture node = await first.CrashAsync(objectStore: Options);
        Partition input = await ServedAsync(node);

        Assert.True(await StatusAsync(node) is { State: BackupState.Unknown, UnknownPartitions: 3, HasUnknownAge: true });
        _store.Release();
        await UploadedAsync(input);
    }

    [Theory]
    [InlineData("orders", 1)]
    [InlineData("shop-counts-repartition", 0)]
    public async Task Records_are_copied_before_a_client_deletes_them_but_not_those_of_Kafka_Streams(string topic, int objects)
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync(topic);
        await BackUpAsync(node);
        await node.AppendAsync(partition, "last");

        await node.Node.CopyBeforeDeletionAsync(partition, new KafkaOffset(1), Eventually.Timeout);

        Assert.Equal(objects, partition.View.Remote.Ranges.Count);
    }

    [Fact]
    public async Task A_store_that_hangs_does_not_stop_a_deletion()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders");
        await BackUpAsync(node);
        _store.HoldBack(_ => true);
        await node.AppendAsync(partition, "last");

        Task<KafkaOffset> end = node.Node.CopyBeforeDeletionAsync(partition, KafkaOffset.Unknown, TimeSpan.FromMilliseconds(50));

        Assert.Equal((1, 0), ((await end.WaitAsync(Eventually.Timeout)).Value, partition.View.Remote.End.Value));
        _store.Release();
    }

    [Fact]
    public async Task Old_records_go_at_once_when_copying_is_turned_on()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, Excluded);
        await node.AppendAsync(partition, "old");
        await Eventually.GetAsync(() => StatusAsync(node), status => status.State == BackupState.UpToDate);
        Assert.StartsWith("no topic is copied", (await node.Node.Backup.BackUp(default).Result).Fault, StringComparison.Ordinal);

        await ConfigureAsync(node, (Copied.Key, Copied.Value!));

        await UploadedAsync(partition);
    }

    [Fact]
    public async Task A_verification_copies_the_last_records_and_fails_if_they_do_not_arrive()
    {
        ObjectStoreOptions options = Options with { UploadPatience = TimeSpan.FromSeconds(1) };
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: options);
        (Partition input, Partition output) = await CreateBothAsync(node);
        _store.HoldBack(key => key.StartsWith(StoreKeys.Partition(output.Id), StringComparison.Ordinal));
        await node.AppendAsync(output, "result");

        Assert.Contains("output-0: the store lacks its offsets 0 to 0", (await VerifyAsync(node)).Faults);

        _store.Release();
        await VerifiedAsync(node);
        Assert.Equal((0, 1, 1), Planned(input, output));
    }

    [Fact]
    public async Task The_status_is_not_up_to_date_after_a_verification_has_missed_an_object()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        (Partition input, _) = await CreateBothAsync(node);
        _store.HoldBack(key => StoreKeys.RangeOf(input.Id, key) is not null);
        _store.Delete(RangeKeys(_store, input), default);

        Assert.Equal(1, (await VerifyAsync(node)).FaultCount);

        Assert.True(node.Node.Backup.Status!.PendingBytes > 0);
        _store.Release();
        await BackUpAsync(node);
        Assert.Single(RangeKeys(_store, input));
    }

    [Fact]
    public async Task A_backup_on_demand_waits_for_an_open_transaction_and_names_it()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        (Partition input, Partition output) = await CreateBothAsync(node);
        await AppendInTransactionAsync(node, output, producer: 1, sequence: 0);

        (Task<BackupAnswer> result, Func<BackupAnswer> progress) = node.Node.Backup.BackUp(default);

        await Eventually.TrueAsync(() => progress().Waiting == "output-0: a transaction is open since offset 0");
        Assert.False(result.IsCompleted);
        await EndAsync(node, output, producer: 1, isCommit: true);
        Assert.Null((await result.WaitAsync(Eventually.Timeout)).Fault);
        Assert.Equal((0, 1, 2), Planned(input, output));
    }

    [Fact]
    public async Task A_backup_on_demand_fails_when_another_cluster_has_taken_the_store()
    {
        await using NodeFixture old = await NodeFixture.StartAsync(objectStore: Options);
        await CreateBothAsync(old);
        await using NodeFixture fresh = await RestoreFromAsync(_store);

        Assert.Contains("belongs to cluster", (await old.Node.Backup.BackUp(default).Result).Fault, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Transfers_overlap_up_to_their_limit_and_a_slow_partition_holds_up_no_other()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options with { Transfers = 4 });
        Partition slow = await node.CreateAsync("orders", 6, Copied);
        Partition[] all = [.. Enumerable.Range(0, 6).Select(i => node.Node.Find(slow.Id.Topic, i)!)];
        await BackUpAsync(node);
        _store.HoldBack(key => key.StartsWith(StoreKeys.Partition(slow.Id), StringComparison.Ordinal));
        foreach (Partition partition in all) await node.AppendAsync(partition, "order");

        Task backup = BackUpAsync(node);
        await Task.WhenAll(all.Skip(1).Select(UploadedAsync));
        _store.Release();
        await backup;

        await using NodeFixture fresh = await NodeFixture.StartAsync(objectStore: Options with { Transfers = 4 });
        _store.HoldBack(key => key.StartsWith(StoreKeys.Topics, StringComparison.Ordinal));
        await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true));
        await Eventually.TrueAsync(() => _store.Held == 4);
    }

    [Fact]
    public async Task The_status_warns_of_a_store_that_ignores_conditional_writes()
    {
        _store.AcceptsSecondWrites = true;
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);

        BackupStatus status = await Eventually.GetAsync(() => StatusAsync(node), status => status.Warnings!.Count > 0);

        Assert.StartsWith("memory ignores conditional writes", Assert.Single(status.Warnings!), StringComparison.Ordinal);
    }

    private static async Task<BackupStatus> StatusAsync(NodeFixture node) => (await node.Node.Operator.DescribeAsync()).Backup!;

    /// <summary>The store has the input's one record.</summary>
    private static async Task<(Partition Input, Partition Output)> CreateBothAsync(NodeFixture node)
    {
        Partition input = await node.CreateAsync("orders", 1, Copied);
        Partition output = await node.CreateAsync("output", 1, Copied);
        await node.AppendAsync(input, "order");
        await BackUpAsync(node);
        return (input, output);
    }

    /// <summary>Plans from a copy, because the running node may replace an object meanwhile.</summary>
    private RestorePlan Plan()
    {
        using MemoryStore copy = new();
        foreach ((string key, byte[] content) in _store.Memory.Objects) copy.TryCreate(key, content, default);
        return RestorePlan.Make(copy, owner: 1, default);
    }

    private (long InputBegin, long InputEnd, long OutputEnd) Planned(Partition input, Partition output)
    {
        RestorePlan plan = Plan();
        return (plan.Find(input.Id).Begin.Value, plan.Find(input.Id).End.Value, plan.Find(output.Id).End.Value);
    }
}
