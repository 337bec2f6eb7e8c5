using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Objects may have deleted or aborted records. Neither a restore nor an undo shows them.</summary>
public sealed class HiddenRecordsTests
{
    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)] // Without the restore point, only the note of the deletion has the start.
    public async Task Deleted_records_stay_deleted_after_the_objects_before_them_have_expired(bool isLatest)
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store) with { KeepDeleted = TimeSpan.Zero }))
        {
            Partition partition = await FillAsync(old, records: 1);
            await old.AppendAsync(partition, "deleted", "kept");
            await UploadedAsync(partition);
            await partition.DeleteRecordsAsync(new KafkaOffset(2));
            await Eventually.TrueAsync(() => RangeKeys(_store, partition).Count == 1);
        }

        await using NodeFixture fresh = await StartWithAsync(Quick(_store));
        RestoreTarget target = isLatest ? RestoreTarget.Latest : RestoreTarget.Point;
        await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: target));

        Assert.Equal(new KafkaOffset(2), (await ServedAsync(fresh)).View.LogStartOffset);
    }

    [Fact]
    public async Task An_undo_aborts_a_transaction_whose_abort_marker_was_not_copied()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await node.CreateAsync("orders", 1, Copied);
        await AppendInTransactionAsync(node, partition, producer: 1, sequence: 0);
        await AppendInTransactionAsync(node, partition, producer: 2, sequence: 0); // The copy ends before this open transaction.
        await EndAsync(node, partition, producer: 1, isCommit: false);
        await Eventually.TrueAsync(() => partition.View.Remote.End == new KafkaOffset(1));
        await ConfigureAsync(node, ("remote.log.copy.disable", "true")); // So the undo does not wait for the rest.
        await Eventually.TrueAsync(() => partition.View.Config.IsCopyDisabled);

        PartitionView undone = (await UndoAsync(node)).View;

        Assert.Single(undone.Transactions.AbortedBetween(KafkaOffset.Zero, new KafkaOffset(1)));
    }

    [Fact]
    public async Task An_undo_keeps_a_transaction_aborted_that_only_the_store_has()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        Partition partition = await node.CreateAsync("orders", 1, Copied, new("local.retention.bytes", "1"));
        await AppendInTransactionAsync(node, partition, producer: 1, sequence: 0);
        await EndAsync(node, partition, producer: 1, isCommit: false);
        await UploadedAsync(partition);
        await node.AppendAsync(partition, "later");
        await UploadedAsync(partition);

        Partition undone = await UndoAsync(node);

        RemoteRange first = undone.View.Remote.Ranges[0];
        Assert.Equal(first.Next, undone.View.LocalStartOffset);
        RangeContent content = RangeObject.Open(_store.Objects[StoreKeys.Range(undone.Id, first)], undone.Id, first);
        Assert.Equal(new RecordBatchView(content.Batches.Span).ProducerId, Assert.Single(content.Aborts).ProducerId);
    }

    private static async Task<Partition> UndoAsync(NodeFixture node)
    {
        await node.Node.Backup.RestoreAsync(new TopicRestoreRequest("orders", "undone"), default);
        return await ServedAsync(node, "undone");
    }
}
