using System.Text;
using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Protocol.RecordBatches;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>The copy of a compacted topic stays small, and has no deleted keys.</summary>
public sealed class CompactedCopyTests
{
    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_copy_shrinks_with_the_log_and_forgets_a_deleted_value(bool losesLists)
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store) with { KeepDeleted = TimeSpan.Zero }))
        {
            Partition partition = await CreateAsync(old);
            await PutAsync(old, partition, "deleted", null);
            await ChurnAsync(old, partition, () => !_store.Objects.Values.Any(bytes => bytes.AsSpan().IndexOf("secret"u8) >= 0));
            await UploadedAsync(partition);
            await Eventually.TrueAsync(() => partition.View.Remote.Ranges.Sum(range => range.Bytes) <= 2 * partition.View.Log.SizeBytes);
            await using NodeFixture restarted = await old.CrashAsync(objectStore: Quick(_store));
            Assert.True((await ServedAsync(restarted)).View.Remote.HasRewrites);
            await VerifiedAsync(restarted);
        }

        if (losesLists) _store.Delete([.. _store.Objects.Keys.Where(key => key.Contains("/list-", StringComparison.Ordinal))], default);
        await using NodeFixture fresh = await RestoreFromAsync(_store);

        Assert.Equal(["kept", "other"], LiveKeys(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_key_stays_deleted_whose_tombstone_went_while_copying_was_paused()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            Partition partition = await CreateAsync(old);
            await ConfigureAsync(old, ("remote.log.copy.disable", "true"));
            await Eventually.TrueAsync(() => partition.View.Config.IsCopyDisabled);
            await PutAsync(old, partition, "deleted", null);
            await ChurnAsync(old, partition, () => partition.View.Log.Cleaning.TombstonesTo.Value > 3);
            await ConfigureAsync(old, ("remote.log.copy.disable", "false"));
            await PlannedAsync(_store, partition, plan => plan.End == partition.View.HighWatermark);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);

        Assert.Equal(["kept", "other"], LiveKeys(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_lost_copy_of_a_compacted_log_is_written_again()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await CreateAsync(node);
        await ChurnAsync(node, partition, () => partition.View.Remote.HasRewrites);
        await UploadedAsync(partition);

        _store.Delete([.. _store.List("topics/", default).Select(found => found.Key)], default);
        await VerifiedAsync(node);

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(["deleted", "kept", "other"], LiveKeys(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task An_undo_gets_the_values_from_before_a_compaction()
    {
        _store.Clock = () => DateTimeOffset.UnixEpoch;
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await CreateAsync(node);
        _store.Clock = () => DateTimeOffset.UnixEpoch.AddHours(1);
        await PutAsync(node, partition, "kept", "garbage", timeMs: 3_000);
        await ChurnAsync(node, partition, () => partition.View.Remote.HasRewrites);

        TopicRestoreRequest request = new("orders", "undone") { Until = DateTimeOffset.UnixEpoch.AddSeconds(2) };
        await node.Node.Backup.RestoreAsync(request, default);

        Assert.Equal(["first", "secret"], NodeFixture.Values(await ServedAsync(node, "undone")));
    }

    [Fact]
    public async Task An_undo_gets_deleted_records_that_a_later_rewrite_has_left_out()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await CreateAsync(node);
        await partition.DeleteRecordsAsync(KafkaOffset.Unknown);
        await ChurnAsync(node, partition, () => _store.Objects.Keys.Any(RangeList.IsKey));

        await node.Node.Backup.RestoreAsync(new TopicRestoreRequest("orders", "undone"), default);

        Assert.Equal(["deleted", "kept", "other"], LiveKeys(await ServedAsync(node, "undone")));
    }

    [Fact]
    public async Task A_rewrite_does_not_make_a_deletion_count_early()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store) with { KeepDeleted = TimeSpan.Zero }))
        {
            Partition partition = await CreateAsync(old);
            await AppendInTransactionAsync(old, await old.CreateAsync("output", 1, Copied), producer: 1, sequence: 0); // It is not copied.
            await partition.DeleteRecordsAsync(KafkaOffset.Unknown);
            await ChurnAsync(old, partition, () => _store.Objects.Keys.Any(RangeList.IsKey));
            await PutAsync(old, partition, "other", "The leader cleans before or after this upload.");
            await UploadedAsync(partition);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(["deleted", "kept", "other"], LiveKeys(await ServedAsync(fresh)));
    }

    [Fact]
    public async Task A_rewrite_after_a_pause_does_not_make_a_deletion_count_early()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store)))
        {
            Partition partition = await CreateAsync(old);
            await ConfigureAsync(old, ("delete.retention.ms", "86400000"));
            await PutAsync(old, partition, "other", new string('x', 100_000)); // Once this value is replaced, the copy is too large.
            await UploadedAsync(partition);
            await ConfigureAsync(old, ("remote.log.copy.disable", "true"));
            await Eventually.TrueAsync(() => partition.View.Config.IsCopyDisabled);
            await AppendInTransactionAsync(old, await old.CreateAsync("output", 1, Copied), producer: 1, sequence: 0); // It is not copied.
            await partition.DeleteRecordsAsync(new KafkaOffset(2));
            await ChurnAsync(old, partition, () => partition.View.Log.Cleaning.CleanedTo.Value > 10);
            await ConfigureAsync(old, ("remote.log.copy.disable", "false"));
            await Eventually.TrueAsync(() => _store.Objects.Keys.Any(RangeList.IsKey));
            await PlannedAsync(_store, partition, plan => plan.End == partition.View.HighWatermark);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Equal(["deleted", "kept", "other"], LiveKeys(await ServedAsync(fresh)));
    }

    private static async Task<Partition> CreateAsync(NodeFixture node)
    {
        Partition partition = await node.CreateAsync(
            "orders", 1, Copied, new("cleanup.policy", "compact"), new("segment.ms", "1"), new("delete.retention.ms", "0"),
            new("min.cleanable.dirty.ratio", "0"));
        await PutAsync(node, partition, "kept", "first");
        await PutAsync(node, partition, "deleted", "secret");
        await UploadedAsync(partition);
        return partition;
    }

    /// <summary>Writes one key into many segments, and waits until compaction has had the effect.</summary>
    private static async Task ChurnAsync(NodeFixture node, Partition partition, Func<bool> condition)
    {
        for (int i = 1; i <= 20; i++) await PutAsync(node, partition, "other", new string('x', 1000), timeMs: i * 10_000);
        await Eventually.TrueAsync(() =>
        {
            partition.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
            return condition();
        });
    }

    private static List<string> LiveKeys(Partition partition)
    {
        SortedDictionary<string, bool> isLive = [];
        CommittedRecords.ForEach(
            partition.View, (in RecordView record) => isLive[Encoding.UTF8.GetString(record.Key)] = !record.IsValueNull);
        return [.. isLive.Where(key => key.Value).Select(key => key.Key)];
    }
}
