using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore.Testing;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Consumers that have read all restored records wait at the start of the jump. Their position must stay valid.</summary>
public sealed class KeptJumpTests
{
    [Fact]
    public async Task A_failed_read_does_not_delete_a_jump()
    {
        using MemoryStore store = new();
        await using NodeFixture fresh = await LoseAndRestoreAsync(store);
        Partition orders = await ServedAsync(fresh);
        await BackUpAsync(fresh);
        orders.View.Log.FlushTails();
        fresh.Disk.LacksFileHandles = true;
        orders.View.Log.Segments[0].CloseFiles();

        DeleteRecordsResult result = await orders.DeleteRecordsAsync(KafkaOffset.Unknown);

        fresh.Disk.LacksFileHandles = false;
        Assert.Equal(new DeleteRecordsResult(KafkaError.KafkaStorageError, KafkaOffset.Unknown), result);
        await orders.DeleteRecordsAsync(KafkaOffset.Unknown);
        Assert.Equal(new KafkaOffset(3), orders.View.LogStartOffset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_jump_is_deleted_only_with_the_record_after_it(bool isByRetention)
    {
        using MemoryStore store = new();
        await using NodeFixture fresh = await LoseAndRestoreAsync(store);
        Partition orders = await ServedAsync(fresh);
        await ConfigureAsync(fresh, ("retention.ms", "0"));
        await Eventually.TrueAsync(() => orders.View.Config.RetentionMs == 0);
        await EmptyAsync(expectedStart: 3);
        Assert.InRange(orders.View.Log.SizeBytes, 1, 100);

        await fresh.AppendAsync(orders, "new");
        await EmptyAsync(orders.View.HighWatermark.Value);

        Task EmptyAsync(long expectedStart) => Eventually.GetAsync(DeleteAsync, start => start == expectedStart);

        async Task<long> DeleteAsync()
        {
            await BackUpAsync(fresh);
            if (isByRetention) orders.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
            else await orders.DeleteRecordsAsync(KafkaOffset.Unknown);
            return orders.View.LogStartOffset.Value;
        }
    }

    private static async Task<NodeFixture> LoseAndRestoreAsync(MemoryStore store)
    {
        await using (NodeFixture old = await StartWithAsync(Quick(store)))
        {
            await FillAsync(old, records: 3);
            await BackUpAsync(old);
        }

        return await RestoreFromAsync(store);
    }
}
