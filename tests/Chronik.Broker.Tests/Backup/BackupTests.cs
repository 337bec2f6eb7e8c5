using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Neither a mistake nor a restore destroys the backup.</summary>
public sealed class BackupTests : IDisposable
{
    private static readonly TimeSpan Keep = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Long = TimeSpan.FromDays(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-backup-").FullName;
    private readonly MemoryStore _store = new();
    private long _storeTicks; // The store's clock stands still until a test moves it.

    public BackupTests() => _store.Clock = () => DateTimeOffset.UnixEpoch.AddTicks(Interlocked.Read(ref _storeTicks));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("records")]
    [InlineData("copy")]
    [InlineData("topic")]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Deleted_objects_stay_until_the_stores_own_clock_has_passed_the_time(string deleted)
    {
        await using NodeFixture node = await StartAsync(_store);
        Partition partition = await FillAsync(node, records: 30);
        await DescribedAsync(cluster => cluster.Topics.Count == 1);
        List<string> objects = RangesOf(partition);

        await DeleteAsync(node, partition, deleted);
        await SignsAsync(count: 20); // Far longer than the time, by the node's clock.
        Assert.Equal(objects, RangesOf(partition));

        await Eventually.TrueAsync(() =>
        {
            Interlocked.Add(ref _storeTicks, Keep.Ticks);
            return RangesOf(partition).Count == 0;
        });
    }

    [Theory]
    [InlineData(13)]
    [InlineData(30)]
    public async Task A_restore_leaves_out_the_deleted_records_that_the_store_keeps(long start)
    {
        await using (NodeFixture old = await StartAsync(_store))
        {
            Partition partition = await FillAsync(old, records: 30);
            await partition.DeleteRecordsAsync(new KafkaOffset(start));
            await NotedAsync(partition);
            await DescribedAsync(cluster => cluster.Topics.Count == 1);
        }

        await using NodeFixture fresh = await StartAsync(_store);
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Partition restored = await ServedAsync(fresh);

        Assert.Equal((start, 30 + Gap), (restored.View.LogStartOffset.Value, restored.View.HighWatermark.Value));
        await Eventually.TrueAsync(() =>
        {
            Interlocked.Add(ref _storeTicks, Keep.Ticks);
            return RangesOf(restored).SequenceEqual(restored.View.Remote.Ranges.Select(range => StoreKeys.Range(restored.Id, range)));
        });
    }

    [Fact]
    public async Task A_restore_leaves_out_a_copy_that_was_turned_off()
    {
        await using (NodeFixture old = await StartAsync(_store))
        {
            await DeleteAsync(old, await FillAsync(old, records: 3), "copy");
            await DescribedAsync(cluster => cluster.Topics is [{ IsCopyDeleted: true }]);
        }

        await using NodeFixture fresh = await StartAsync(_store);
        await fresh.Node.Restore.RestoreAsync(validateOnly: false);
        Assert.Empty(NodeFixture.Values(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task Only_force_takes_the_store_of_a_running_cluster()
    {
        await using NodeFixture running = await StartAsync(_store);
        await FillAsync(running, records: 3);
        await DescribedAsync(cluster => cluster.Topics.Count == 1);
        await using NodeFixture other = await NodeFixture.StartAsync(
            objectStore: Options(_store) with { HeartbeatInterval = TimeSpan.FromSeconds(5) }); // It waits long enough on a busy machine.

        ObjectStoreException refused =
            await Assert.ThrowsAsync<ObjectStoreException>(() => other.Node.Restore.RestoreAsync(validateOnly: false));

        Assert.Contains($"cluster {running.Node.ClusterId} still runs", refused.Message, StringComparison.Ordinal);
        Assert.Equal((1, 0), (StoreKeys.LatestOwner(_store, default), other.Node.Metadata.Topics.Count));
        await other.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true));
        Assert.Equal(3, NodeFixture.Values(await ServedAsync(other)).Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_trial_changes_nothing_in_the_store_and_needs_it_no_longer(bool hasOwnStore)
    {
        List<string> values;
        using IObjectStore source = StoreLocation.Open(_folder);
        await using (NodeFixture old = await NodeFixture.StartAsync(objectStore: Options(source) with { KeepDeleted = Long }))
        {
            Partition partition = await FillAsync(old, records: 30);
            await partition.DeleteRecordsAsync(new KafkaOffset(13));
            values = NodeFixture.Values(partition);
            await Eventually.TrueAsync(() => DeletionNote.Among(source.List("topics/", default), partition.Id).Any());
            await Eventually.TrueAsync(() => RestorePlan.Make(source, owner: 1, default).Topics.Count == 1);
        }

        List<StoredObject> before = [.. source.List("topics/", default), .. source.List("owner/", default)];
        await using NodeFixture trial = await NodeFixture.StartAsync(objectStore: hasOwnStore ? Options(_store) : null);
        await trial.Node.Restore.RestoreAsync(new RestoreRequest(From: _folder));
        Partition restored = await ServedAsync(trial);
        RestoreResult repeated = await trial.Node.Restore.RestoreAsync(new RestoreRequest(From: _folder));
        if (hasOwnStore) await Eventually.TrueAsync(() => RangesOf(restored).Count > 0);

        Assert.StartsWith("This cluster only continues its earlier trial", repeated.Notes[^1], StringComparison.Ordinal);
        Assert.Equal(before, [.. source.List("topics/", default), .. source.List("owner/", default)]);
        Directory.Delete(Path.Combine(_folder, "topics"), recursive: true);
        await using NodeFixture again = await trial.CrashAsync();
        Assert.Equal(values, NodeFixture.Values(await ServedAsync(again)));
    }

    [Fact]
    public async Task A_topic_that_is_deleted_and_restored_again_keeps_its_objects()
    {
        using IObjectStore source = StoreLocation.Open(_folder);
        await using NodeFixture running = await StartAsync(source);
        await FillAsync(running, records: 3);
        await Eventually.TrueAsync(() => RestorePlan.Make(source, owner: 1, default).Topics.Count == 1);
        await using NodeFixture trial = await StartAsync(_store);
        await trial.Node.Restore.RestoreAsync(new RestoreRequest(From: _folder));
        await DescribedAsync(cluster => cluster.Topics.Count == 1);
        Partition first = await ServedAsync(trial);
        await DeleteAsync(trial, first, "topic");
        await DescribedAsync(cluster => cluster.Topics.Count == 0);
        await Eventually.TrueAsync(() => trial.Node.Find(new TopicPartition("orders", 0)) is null);
        Interlocked.Add(ref _storeTicks, Keep.Ticks / 2);
        await trial.Node.Restore.RestoreAsync(new RestoreRequest(From: _folder));

        // The topic has its id again, so the deleted replica is found until it has stopped.
        Partition restored = await Eventually.GetAsync(() => ServedAsync(trial), served => served != first);
        await Eventually.TrueAsync(() => restored.View.Remote.End.Value == 3 + Gap);
        await DescribedAsync(cluster => cluster.Topics.Count == 1);

        Interlocked.Add(ref _storeTicks, Keep.Ticks / 2); // Only the description without the topic is old enough.
        await Eventually.TrueAsync(() => _store.List("cluster/", default).Count() == 2);

        Assert.All(restored.View.Remote.Ranges, range => Assert.True(_store.Exists(StoreKeys.Range(restored.Id, range), default)));
    }

    [Fact]
    public async Task A_copy_that_is_turned_off_twice_is_kept_from_the_second_time_on()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options(_store) with { LateRequests = TimeSpan.Zero });
        Partition partition = await FillAsync(node, records: 1);
        await DeleteAsync(node, partition, "copy");
        await NotedAsync(partition);
        await SetAsync(node, ConfigResource.OfTopic("orders"), (Copied.Key, "true"));
        await Eventually.TrueAsync(() => !DeletionNote.Among(_store.List("topics/", default), partition.Id).Any());
        Interlocked.Add(ref _storeTicks, Keep.Ticks);

        await DeleteAsync(node, partition, "copy");
        await NotedAsync(partition);
        await SignsAsync(count: 20);

        Assert.Single(RangesOf(partition));
    }

    [Fact]
    public async Task A_cluster_in_use_opens_no_other_store()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        await node.CreateAsync("orders");
        RestoreRequest request = new(From: Path.Combine(_folder, "missing"));
        ObjectStoreException refused = await Assert.ThrowsAsync<ObjectStoreException>(() => node.Node.Restore.RestoreAsync(request));
        Assert.StartsWith("This cluster has the topic orders", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_retention_of_all_brokers_comes_back()
    {
        await using (NodeFixture old = await StartAsync(_store))
        {
            await SetAsync(old, ConfigResource.AllBrokers, ("log.retention.ms", "-1"));
            await FillAsync(old, records: 3);
            await DescribedAsync(cluster => cluster.Topics.Count == 1);
        }

        await using NodeFixture fresh = await StartAsync(_store);
        RestoreResult result = await fresh.Node.Restore.RestoreAsync(new RestoreRequest());
        Assert.Equal(-1, (await ServedAsync(fresh)).View.Config.RetentionMs);
        Assert.Empty(result.Notes);
    }

    private static ObjectStoreOptions Options(IObjectStore store) => Quick(store) with { KeepDeleted = Keep };

    private static Task<NodeFixture> StartAsync(IObjectStore store) => NodeFixture.StartAsync(objectStore: Options(store));

    private static Task DeleteAsync(NodeFixture node, Partition partition, string what) => what switch
    {
        "records" => partition.DeleteRecordsAsync(KafkaOffset.Unknown),
        "copy" => SetAsync(node, ConfigResource.OfTopic("orders"), (Copied.Key, "false"), ("remote.log.delete.on.disable", "true")),
        _ => DeleteTopicAsync(node),
    };

    private List<string> RangesOf(Partition partition) =>
        [.. _store.Objects.Keys.Where(key => StoreKeys.RangeOf(partition.Id, key) is not null)];

    private KeyValuePair<string, byte[]> NewestDescription() =>
        _store.Objects.LastOrDefault(stored => stored.Key.StartsWith("cluster/", StringComparison.Ordinal));

    private Task DescribedAsync(Func<StoredCluster, bool> condition) => Eventually.TrueAsync(
        () => NewestDescription() is ({ } key, var bytes) && condition(StoredJson.ReadCluster(key, bytes)));

    private Task NotedAsync(Partition partition) =>
        Eventually.TrueAsync(() => DeletionNote.Among(_store.List("topics/", default), partition.Id).Any());

    private async Task SignsAsync(int count)
    {
        HashSet<string> seen = [.. Signs()];
        int wanted = seen.Count + count;
        await Eventually.TrueAsync(() =>
        {
            seen.UnionWith(Signs());
            return seen.Count >= wanted;
        });

        IEnumerable<string> Signs() => _store.List("alive/", default).Select(found => found.Key);
    }
}
