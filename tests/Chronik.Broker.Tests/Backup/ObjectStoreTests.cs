using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Copies records to the object store, and restores them into an empty cluster.</summary>
public sealed class ObjectStoreTests
{
    private readonly MemoryStore _store = new();

    [Fact]
    public async Task A_new_cluster_gets_every_record_that_was_uploaded()
    {
        ConcurrentDictionary<string, double> seen = [];
        using MeterListener listener = new()
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == "Chronik.ObjectStore") listener.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => See(instrument, value));
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => See(instrument, value));
        listener.SetMeasurementEventCallback<int>((instrument, value, _, _) => See(instrument, value));
        listener.Start();
        string[] values = [.. Enumerable.Range(0, 200).Select(i => $"value {i} {new string('x', 500)}")];
        LeaderEpoch epoch;
        TopicId id;
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await old.CreateAsync("orders", 1, Copied);
            foreach (string value in values) await old.AppendAsync(partition, value);
            await UploadedAsync(partition);
            Assert.True(partition.View.Remote.Ranges.Count > 5);
            (epoch, id) = (partition.View.Epoch, partition.Id.Topic);
        }

        await using NodeFixture fresh = await StartAsync();
        RestorePlan plan = await fresh.Node.Restore.RestoreAsync(validateOnly: true);
        Assert.Equal(200, Assert.Single(plan.Topics).Partitions[0].End.Value);
        Assert.Empty(fresh.Node.Metadata.Topics);

        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh, "orders");
        Assert.Equal(id, restored.Id.Topic);
        Assert.Equal(values, NodeFixture.Values(restored));
        await UploadedAsync(restored);
        int objects = CountObjects();
        AppendResult next = await fresh.AppendAsync(restored, "next");
        Assert.Equal(new KafkaOffset(200 + Gap), next.BaseOffset);
        Assert.True(restored.View.Epoch.Value > epoch.Value + 1);
        Assert.Equal(epoch, restored.View.Epochs.EpochAt(KafkaOffset.Zero));

        // Only new records are uploaded.
        await UploadedAsync(restored);
        Assert.Equal(new KafkaOffset(200 + Gap), restored.View.Remote.Ranges[^1].First);
        Assert.InRange(CountObjects(), objects + 1, objects + 2);
        listener.RecordObservableInstruments();
        string[] moved = ["requests", "uploaded.bytes", "restored.bytes", "owned"];
        Assert.All(moved, name => Assert.True(seen.GetValueOrDefault("chronik.remote." + name) > 0, name));
        string[] others = ["errors", "pending.bytes", "pending.age", "lost.objects", "uncopied.topics"];
        Assert.All(others, name => Assert.Contains("chronik.remote." + name, seen.Keys));

        void See(Instrument instrument, double value) =>
            seen.AddOrUpdate(instrument.Name, value, (_, before) => Math.Max(before, value));
    }

    [Fact]
    public async Task A_restored_log_keeps_its_start_and_old_objects_are_deleted()
    {
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await old.CreateAsync("orders", 1, Copied);
            for (int i = 0; i < 50; i++) await old.AppendAsync(partition, $"{i} {new string('x', 1000)}");
            await UploadedAsync(partition);
            int before = ObjectsOf(partition).Count;
            await partition.DeleteRecordsAsync(new KafkaOffset(33));
            await Eventually.TrueAsync(() => ObjectsOf(partition).Count < before);
            await old.AppendAsync(partition, "last");
            await UploadedAsync(partition);
        }

        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh, "orders");
        Assert.Equal(new KafkaOffset(33), restored.View.LogStartOffset);
        Assert.Equal(18, NodeFixture.Values(restored).Count);
        await using NodeFixture again = await fresh.CrashAsync();
        Assert.Equal(18, NodeFixture.Values(await ServedAsync(again, "orders")).Count);
    }

    [Fact]
    public async Task A_restore_begins_at_the_start_of_the_log_also_if_records_are_deleted_just_before_their_upload()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options() with { UploadInterval = TimeSpan.Zero });
        Partition partition = await node.CreateAsync("orders", 1, Copied);
        await node.AppendAsync(partition, "copied");
        await UploadedAsync(partition);
        await ConfigureAsync(node, ("remote.log.copy.disable", "true"));
        await Eventually.TrueAsync(() => partition.View.Config.IsCopyDisabled);
        await Eventually.TrueAsync(() => Gauge(node, "chronik.remote.pending.bytes") == 0);
        for (int i = 1; i < 5; i++) await node.AppendAsync(partition, $"{i}");

        // The scheduler finds its work, and then asks the store for its owner.
        _store.NextFault = () =>
        {
            bool isUploadDue = Gauge(node, "chronik.remote.pending.bytes") > 0;
            if (isUploadDue) partition.DeleteRecordsAsync(new KafkaOffset(3)).GetAwaiter().GetResult();
            return StoreFault.None;
        };
        await ConfigureAsync(node, ("remote.log.copy.disable", "false"));
        await UploadedAsync(partition);

        await PlannedAsync(_store, partition, plan => plan is { Begin.Value: 3, End.Value: 5, Ranges.Count: 1 });
    }

    [Fact]
    public async Task A_restored_schedule_whose_target_was_not_copied_waits_for_the_time_to_deliver_from()
    {
        (string Key, string Time) resume = ("schedule.resume.at", "2020-01-01T00:00Z");
        await using (NodeFixture old = await StartAsync())
        {
            await old.CreateAsync("due", 1, Excluded);
            Partition schedule = await old.CreateAsync("orders", 1, Copied, new("schedule.target", "due"), new(resume.Key, resume.Time));
            await old.AppendAsync(schedule, "tea");
            await UploadedAsync(schedule);
        }

        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh, "orders");
        Partition target = await ServedAsync(fresh, "due");
        // A new leader leaves a schedule out until it has looked at the log.
        await Eventually.GetAsync(() => restored.DescribeSendersAsync(0), senders => senders is [_, ..]);
        Assert.Contains("schedule.resume.at", (await restored.DescribeSendersAsync(0))!.Single().Problem, StringComparison.Ordinal);
        await ConfigureAsync(fresh, resume);
        await Eventually.TrueAsync(() => NodeFixture.Values(target) is ["tea"]);
    }

    [Fact]
    public async Task Brokers_keep_local_retention_and_the_store_has_the_rest()
    {
        NodeFixture node = await StartAsync();
        try
        {
            Partition partition = await CreateAsync(node, "0");
            for (int i = 0; i < 50; i++) await node.AppendAsync(partition, $"{i} {new string('x', 1000)}");
            await UploadedAsync(partition);
            await RetainedAsync(partition, 50);
            await Eventually.TrueAsync(() => partition.View.Log.SizeBytes == 0); // The start moves first, then the segments go.
            Assert.Equal(KafkaOffset.Zero, partition.View.LogStartOffset);
            await node.AppendAsync(partition, "last");

            node = await node.CrashAsync(objectStore: Options());
            partition = await ServedAsync(node, "orders");
            Assert.Equal((0, 50, 51), Bounds(partition));
            RangeRead read = await node.Node.RemoteReader!.ReadAsync(partition, partition.View.Remote.Ranges[0]);
            Assert.True(read.Content!.Batches.Length > 0);

            // Deleted records disappear from the broker and the store.
            await partition.DeleteRecordsAsync(new KafkaOffset(33));
            await Eventually.TrueAsync(() => ObjectsOf(partition).Count == partition.View.Remote.Ranges.Count);
            Assert.Equal((33, 50, 51), Bounds(partition));
            Assert.True(partition.View.Remote.Ranges[0].Next > new KafkaOffset(33));

            // Copies that are no longer wanted are deleted, and the broker's own records stay.
            await ConfigureAsync(node, ("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"));
            await Eventually.TrueAsync(() => ObjectsOf(partition).Count == 0);
            Assert.Equal((50, 50, 51), Bounds(partition));
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Turning_copies_off_keeps_local_records_and_pausing_them_keeps_all()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await CreateAsync(node, "-1");
        for (int i = 0; i < 10; i++) await node.AppendAsync(partition, $"{i}");
        await UploadedAsync(partition);
        await ConfigureAsync(node, ("remote.log.copy.disable", "true"));
        await node.AppendAsync(partition, "new");
        int objects = ObjectsOf(partition).Count;
        await ConfigureAsync(node, ("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"));
        Assert.True(objects > 0);
        await Eventually.TrueAsync(() => ObjectsOf(partition).Count == 0);
        Assert.Equal(11, NodeFixture.Values(partition).Count);
        Assert.Equal((0, 0, 11), Bounds(partition));
    }

    /// <summary>The same leader reuses the names of objects. So a late deletion could hit the new objects.</summary>
    [Fact]
    public async Task Copying_restarts_only_when_no_late_deletion_can_arrive()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await CreateAsync(node, "-1");
        for (int i = 0; i < 10; i++) await node.AppendAsync(partition, $"{i}");
        await UploadedAsync(partition);
        long began = TimeProvider.System.GetTimestamp();
        await ConfigureAsync(node, ("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"));
        await Eventually.TrueAsync(() => ObjectsOf(partition).Count == 0);
        await ConfigureAsync(node, ("remote.storage.enable", "true"));
        await Eventually.TrueAsync(() => partition.View.Remote.FindFrom(KafkaOffset.Zero) is { First.Value: 0 });
        Assert.True(TimeProvider.System.GetElapsedTime(began) >= Options().LateRequests);
        await UploadedAsync(partition);
        Assert.Equal(partition.View.Remote.Ranges.Select(range => StoreKeys.Range(partition.Id, range)), ObjectsOf(partition));
    }

    [Fact]
    public async Task Brokers_keep_records_whose_copies_are_deleted()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await CreateAsync(node, "0");
        for (int i = 0; i < 10; i++) await node.AppendAsync(partition, $"{i}");
        await UploadedAsync(partition);

        // Copying was turned off for a moment. So the log has forgotten its ranges, while the leader still tells the replicas to drop the
        // copied records.
        KafkaOffset end = partition.View.Remote.End;
        RemoteLogChange forget = new() { ExpectedEnd = end, End = end, Forgets = true };
        RemoteLogChange drop = new() { ExpectedEnd = end, End = end, LocalStart = end };
        partition.Replica.Tell(forget, ActorRefs.NoSender);
        partition.Replica.Tell(drop, ActorRefs.NoSender);
        await node.AppendAsync(partition, "last");
        Assert.Equal((0, 0, 11), Bounds(partition));
    }

    /// <summary>Records before the first open transaction are copied. So a transaction may be copied without its marker.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restored_transaction_without_its_marker_keeps_its_result(bool isCommit)
    {
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await CreateAsync(old, "0");
            await AppendInTransactionAsync(old, partition, producer: 1, sequence: 0);
            await AppendInTransactionAsync(old, partition, producer: 2, sequence: 0);
            await EndAsync(old, partition, producer: 1, isCommit);
            Assert.Equal(new KafkaOffset(1), partition.View.LastStableOffset); // The second transaction starts there.
            await Eventually.TrueAsync(() => partition.View.Remote.End == new KafkaOffset(1));
        }

        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(new RestoreRequest(Target: RestoreTarget.Latest));
        Partition restored = await ServedAsync(fresh, "orders");
        Assert.Equal((2 + Gap, 2 + Gap), (restored.View.HighWatermark.Value, restored.View.LastStableOffset.Value));
        Assert.Equal(isCommit, !restored.View.Transactions.IsAborted(1, KafkaOffset.Zero));

        // Readers get the same records from the store.
        await UploadedAsync(restored);
        await RetainedAsync(restored, 1); // The jump stays until a record follows it.
        RangeRead read = await fresh.Node.RemoteReader!.ReadAsync(restored, restored.View.Remote.FindFrom(KafkaOffset.Zero)!.Value);
        Assert.Equal(isCommit, !read.Content!.AbortedBetween(KafkaOffset.Zero, new KafkaOffset(1)).Any());
    }

    [Fact]
    public async Task A_lost_marker_does_not_let_the_next_transaction_decide()
    {
        string lost;
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await CreateAsync(old, "-1");
            await AppendInTransactionAsync(old, partition, producer: 1, sequence: 0);
            await AppendInTransactionAsync(old, partition, producer: 2, sequence: 0);
            await EndAsync(old, partition, producer: 1, isCommit: false);
            await Eventually.TrueAsync(() => partition.View.Remote.End == new KafkaOffset(1));
            await EndAsync(old, partition, producer: 2, isCommit: true);
            await UploadedAsync(partition);
            lost = ObjectsOf(partition)[^1];
            await AppendInTransactionAsync(old, partition, producer: 1, sequence: 1);
            await EndAsync(old, partition, producer: 1, isCommit: true);
            await BackUpAsync(old);
        }

        _store.Delete([lost], default);
        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        PartitionView view = (await ServedAsync(fresh, "orders")).View;
        Assert.Equal((6 + Gap, 6 + Gap), (view.HighWatermark.Value, view.LastStableOffset.Value));
        Assert.Equal((true, false), (view.Transactions.IsAborted(1, KafkaOffset.Zero), view.Transactions.IsAborted(1, new KafkaOffset(4))));
    }

    /// <summary>The old cluster may still run, and replace an object by another one with the same records.</summary>
    [Fact]
    public async Task Deleted_records_stay_deleted_when_the_newest_object_disappears_during_the_restore()
    {
        string newest;
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await old.CreateAsync("orders", 1, Copied);
            for (int i = 0; i < 20; i++) await old.AppendAsync(partition, $"{i} {new string('x', 1000)}");
            await UploadedAsync(partition);
            await partition.DeleteRecordsAsync(new KafkaOffset(5));
            await PlannedAsync(_store, partition, plan => plan.Begin.Value == 5);
            await old.AppendAsync(partition, "last");
            await UploadedAsync(partition);
            newest = ObjectsOf(partition)[^1];
        }

        await using NodeFixture fresh = await StartAsync();
        bool isDeleted = false;
        _store.NextFault = () =>
        {
            bool hasAll = fresh.Node.Find(new TopicPartition("orders", 0)) is { View: { IsRestoring: true, HighWatermark.Value: > 21 } };
            if (!hasAll || isDeleted) return StoreFault.None;
            isDeleted = true;
            _store.Delete([newest], default);
            return StoreFault.None;
        };
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh, "orders");
        Assert.True(isDeleted);
        Assert.Equal((5, 21 + Gap), (restored.View.LogStartOffset.Value, restored.View.HighWatermark.Value));
    }

    [Fact]
    public async Task Restored_committed_offsets_do_not_exceed_the_log()
    {
        await using (NodeFixture old = await StartAsync())
        {
            Partition orders = await old.CreateAsync("orders", 1, Copied);
            Partition lost = await old.CreateAsync("lost", 1, Excluded);
            Partition offsets = await old.CreateAsync(TopicNames.ConsumerOffsets);
            for (int i = 0; i < 10; i++) await old.AppendAsync(orders, $"{i}");
            await old.AppendAsync(lost, "a", "b");
            await old.AppendAsync(offsets, Commits(("orders", 7), ("lost", 2), ("unknown", 5)));
            await BackUpAsync(old);
        }

        // The store has the group's commit, and has lost the object with the committed offset's record.
        string last = _store.Objects.Keys.Last(key => key.Contains("-0000000000000000010-", StringComparison.Ordinal));
        _store.Delete([last], default);
        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh, "orders");
        Partition committed = await ServedAsync(fresh, TopicNames.ConsumerOffsets);
        await ServedAsync(fresh, "lost");
        Dictionary<string, long> latest = CommitsIn(committed);
        Assert.Equal(Math.Min(7, restored.View.HighWatermark.Value - Gap), latest["orders"]);
        Assert.Equal(0, latest["lost"]);
        Assert.Equal(5, latest["unknown"]);
    }

    [Fact]
    public async Task A_store_of_another_cluster_is_left_alone()
    {
        await using NodeFixture first = await StartAsync();
        Partition partition = await first.CreateAsync("orders", 1, Copied);
        await first.AppendAsync(partition, "one");
        await BackUpAsync(first);
        int objects = CountObjects();

        await using NodeFixture second = await StartAsync();
        Partition other = await second.CreateAsync("orders", 1, Copied);
        await second.AppendAsync(other, "two");

        // Each round notes the age of waiting records. The second wait ends after a whole round in which the upload was due.
        double due = await Eventually.GetAsync(
            () => Task.FromResult(PendingAge(second)), age => age > Options().UploadInterval.TotalSeconds);
        await Eventually.TrueAsync(() => PendingAge(second) > due);
        Assert.Equal(objects, CountObjects());
        ObjectStoreException refused =
            await Assert.ThrowsAsync<ObjectStoreException>(() => second.Node.Restore.RestoreAsync(validateOnly: false));
        Assert.Contains("has the topic orders", refused.Message);
        Assert.Equal(objects, CountObjects());
    }

    [Fact]
    public async Task A_store_that_refuses_deletions_still_gets_new_records()
    {
        ObjectStoreOptions options = Options() with { Store = new NoDeleteStore(_store), CleaningDelay = TimeSpan.Zero };
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: options);
        for (int i = 0; i < 4; i++)
        {
            Partition partition = await node.CreateAsync($"topic-{i}", 1, Copied);
            await node.AppendAsync(partition, "one");
            await UploadedAsync(partition);
            await Eventually.TrueAsync(() => _store.Objects.Any(stored => stored.Key.StartsWith("cluster/", StringComparison.Ordinal)
                && System.Text.Encoding.UTF8.GetString(stored.Value).Contains(partition.Name.Topic, StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task A_damaged_object_stops_its_partition_until_it_is_replaced()
    {
        await using (NodeFixture old = await StartAsync())
        {
            Partition partition = await old.CreateAsync("orders", 1, Copied);
            await old.AppendAsync(partition, "one");
            await UploadedAsync(partition);
        }

        (string key, byte[] intact) = _store.Objects.Single(stored => stored.Key.StartsWith("topics/", StringComparison.Ordinal));
        byte[] damaged = [.. intact];
        damaged[70] ^= 1;
        _store.Delete([key], default);
        _store.TryCreate(key, damaged, default);
        await using NodeFixture fresh = await StartAsync();
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        await Eventually.TrueAsync(() => fresh.Node.Find(new TopicPartition("orders", 0)) is { View.IsRestoring: true });
        int calls = _store.Calls;
        await Eventually.TrueAsync(() => _store.Calls > calls + 5);
        Assert.True(fresh.Node.Find(new TopicPartition("orders", 0))!.View.IsRestoring);
        _store.Delete([key], default);
        _store.TryCreate(key, intact, default);
        Assert.Equal(["one"], NodeFixture.Values(await ServedAsync(fresh, "orders")));
    }

    [Fact]
    public async Task Topics_can_only_be_copied_where_there_is_a_store()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        IReadOnlyList<ItemResult> results = await node.Node.SubmitAsync(
            new CreateTopics([new NewTopic { Name = "orders", Configs = [Copied] }]), Eventually.Timeout);
        Assert.Equal(KafkaError.InvalidConfig, results[0].Error);
        Assert.StartsWith("This broker has no object store", results[0].Message);
    }

    private Task<NodeFixture> StartAsync() => NodeFixture.StartAsync(objectStore: Options());

    private ObjectStoreOptions Options() => new(_store)
    {
        UploadInterval = TimeSpan.FromMilliseconds(50),
        CheckInterval = TimeSpan.FromMilliseconds(10),
        PauseAfterFailure = TimeSpan.FromMilliseconds(100),
        LateRequests = TimeSpan.FromMilliseconds(500),
        RangeBytes = 10_000,
        KeepDeleted = TimeSpan.Zero,
        HeartbeatInterval = TimeSpan.FromMilliseconds(50),
    };

    private static Task<Partition> CreateAsync(NodeFixture node, string localRetentionMs) =>
        node.CreateAsync("orders", 1, Copied, new("retention.ms", "-1"), new("local.retention.ms", localRetentionMs));

    /// <summary>The start of the partition, the start of the broker's own log, and the end.</summary>
    private static (long, long, long) Bounds(Partition partition) =>
        (partition.View.LogStartOffset.Value, partition.View.Log.LogStartOffset.Value, partition.View.HighWatermark.Value);

    /// <summary>For how many seconds records have waited for their upload.</summary>
    private static double PendingAge(NodeFixture node) => Gauge(node, "chronik.remote.pending.age");

    private List<string> ObjectsOf(Partition partition) =>
        [.. _store.Objects.Keys.Where(key => StoreKeys.RangeOf(partition.Id, key) is not null)];

    private int CountObjects() => _store.Objects.Keys.Count(key => key.Split('/')[0] is not ("alive" or "points"));

    /// <summary>A store whose credentials do not allow deletions.</summary>
    private sealed class NoDeleteStore(IObjectStore store) : IObjectStore
    {
        public string Name => store.Name;

        public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            store.TryCreate(key, content, cancellation);

        public byte[]? Read(string key, CancellationToken cancellation) => store.Read(key, cancellation);

        public bool Exists(string key, CancellationToken cancellation) => store.Exists(key, cancellation);

        public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => store.List(prefix, cancellation);

        public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) =>
            throw new ObjectStoreException("access is denied");

        public void Dispose() => store.Dispose();
    }
}
