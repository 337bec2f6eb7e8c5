using System.Diagnostics.Metrics;
using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Nodes with missing or damaged data, full disks, or too much load.</summary>
public sealed class NodeFailureTests
{
    [Fact]
    public async Task Partitions_keep_their_topics_settings_after_a_restart()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        await first.CreateAsync("t", 400, KeyValuePair.Create<string, string?>(TopicConfigs.MaxMessageBytes, "12345"));
        await using NodeFixture second = await first.CrashAsync();
        for (int i = 0; i < 400; i++)
        {
            Partition partition = second.Node.Find(new TopicPartition("t", i))!;
            await Eventually.TrueAsync(() => partition.View.Config.MaxMessageBytes == 12345);
        }
    }

    [Fact]
    public async Task Deleting_a_topic_while_its_partitions_start_removes_all_of_them()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        await node.Node.SubmitAsync(new CreateTopics([new NewTopic { Name = "t", PartitionCount = 400 }]), TimeSpan.Zero);
        await node.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);
        await node.CreateAsync("after");
        await Eventually.TrueAsync(() => node.Node.Progress == (2, 2));
    }

    [Fact]
    public async Task Topics_can_be_deleted_when_the_disk_has_reached_its_reserve()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        await first.CreateAsync("t");
        await using NodeFixture second = await first.CrashAsync(disk => disk.Free = 0);
        Partition partition = second.Node.Find(new TopicPartition("t", 0))!;
        Assert.Equal(KafkaError.KafkaStorageError, (await second.AppendAsync(partition, "too much")).Error);
        IReadOnlyList<ItemResult> results =
            await second.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);
        Assert.Equal(KafkaError.None, results.Single().Error);
    }

    [Fact]
    public async Task Records_committed_on_a_full_disk_reach_the_log_later()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        string logs = $"/data/logs/{partition.Id}/";
        first.Disk.Fault = (_, operation, path) => operation == DiskOperation.Write && path.StartsWith(logs, StringComparison.Ordinal)
            ? new StorageException("No space left on device") { IsShortage = true }
            : null;
        Assert.Equal(KafkaError.None, (await first.AppendAsync(partition, "before")).Error); // It stays in the tail.
        await Eventually.TrueAsync(() => partition.View.Log.Segments[0].Tail!.LacksSpace);
        long lent = first.Buffers.LentBytes;
        Task<AppendResult> held = first.AppendAsync(partition, "during");
        await Eventually.TrueAsync(() => partition.View.LogEndOffset.Value == 2);
        AppendResult refused = await first.AppendAsync(partition, "refused");
        Assert.Equal(KafkaError.KafkaStorageError, refused.Error);
        Assert.Contains("No space left on device", refused.Message, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => first.Buffers.LentBytes <= lent); // Waiting batches are in the write-ahead log, not in memory.
        Assert.Equal(["before"], NodeFixture.Values(partition));
        first.Disk.Fault = null;
        Assert.Equal(KafkaError.None, (await held).Error);
        Assert.Equal(KafkaError.None, (await first.AppendAsync(partition, "after")).Error);
        Assert.Equal(["before", "during", "after"], NodeFixture.Values(partition));
        await using NodeFixture second = await first.CrashAsync();
        Assert.Equal(["before", "during", "after"], NodeFixture.Values(second.Node.Find(new TopicPartition("t", 0))!));
    }

    [Fact]
    public async Task Producers_wait_while_too_much_data_waits_for_the_disk()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(walQueueBytes: 1);
        Partition partition = await node.CreateAsync("t");
        ManualResetEventSlim disk = new(); // Not disposed of, because the disk uses it until the node ends.
        node.Disk.Fault = (_, operation, _) =>
        {
            if (operation == DiskOperation.Sync) disk.Wait(Eventually.Timeout);
            return null;
        };
        Task<AppendResult> first = node.AppendAsync(partition, "on its way");
        await Eventually.TrueAsync(() => node.Storage.Wal.IsFull);
        Assert.Equal(KafkaError.NotEnoughReplicas, (await node.AppendAsync(partition, "too much")).Error);
        disk.Set();
        Assert.Equal(KafkaError.None, (await first).Error);
        Assert.Equal(KafkaError.None, (await node.AppendAsync(partition, "in time")).Error);
    }

    [Fact]
    public async Task Metadata_commands_are_refused_at_once_when_storage_has_failed()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        node.Disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("injected") : null;
        CreateTopics create = new([new NewTopic { Name = "t", PartitionCount = 1 }]);
        for (int i = 0; i < 3; i++)
        {
            MetadataAppendException refused = await Assert.ThrowsAsync<MetadataAppendException>(
                () => node.Node.SubmitAsync(create, Eventually.Timeout).WaitAsync(Eventually.Timeout));
            Assert.Equal(KafkaError.KafkaStorageError, refused.Error);
        }
    }

    [Fact]
    public async Task A_node_reports_unreadable_metadata()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition metadata = node.Node.Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        await node.AppendAsync(metadata, "\u007fno record");
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => node.CrashAsync());
        Assert.Contains("type 127", failure.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_partition_does_not_affect_others_and_can_be_deleted()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition damaged = await first.CreateAsync("damaged");
        await first.AppendAsync(damaged, "a", "b");
        await damaged.DeleteRecordsAsync(new KafkaOffset(1)); // Writes a checkpoint.
        await first.CreateAsync("whole");
        await using NodeFixture second = await first.CrashAsync(disk =>
            disk.Delete($"/data/logs/{damaged.Id}/00000000000000000000.log"));
        Partition whole = second.Node.Find(new TopicPartition("whole", 0))!;
        Assert.Equal(KafkaError.None, (await second.AppendAsync(whole, "c")).Error);
        await second.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("damaged")]), Eventually.Timeout);
        await Eventually.TrueAsync(() => !second.Disk.DirectoryExists($"/data/logs/{damaged.Id}"));
    }

    [Theory]
    [InlineData("relaxed", 2)] // The batches are applied in two parts.
    [InlineData("fsync", 1)] // The batches are placed before their commit.
    public async Task A_disk_failure_under_two_batches_answers_each_once(string durability, int failingWrite)
    {
        await using NodeFixture node = await NodeFixture.StartAsync(tailBytes: 0); // So the replica itself meets the failure.
        Partition partition = await node.CreateAsync("t", 1, KeyValuePair.Create("durability", (string?)durability));
        using ManualResetEventSlim goOn = new();
        Task<AppendResult> held = AppendAsync(node, partition, 10, () => goOn.Wait(Eventually.Timeout));
        Assert.Equal(KafkaError.None, (await held.WaitAsync(Eventually.Timeout)).Error);

        // The replica is blocked in the answer above. So these two batches are proposed together.
        Task<AppendResult> large = AppendAsync(node, partition, 2 << 20);
        Task<AppendResult> small = AppendAsync(node, partition, 10);
        string log = $"/data/logs/{partition.Id}/";
        int writes = 0;
        node.Disk.Fault = (_, operation, path) =>
            operation == DiskOperation.Write && path.StartsWith(log, StringComparison.Ordinal)
            && Interlocked.Increment(ref writes) == failingWrite
                ? new IOException("injected")
                : null;
        goOn.Set();
        Assert.Equal(KafkaError.KafkaStorageError, (await large.WaitAsync(Eventually.Timeout)).Error);
        Assert.Equal(KafkaError.KafkaStorageError, (await small.WaitAsync(Eventually.Timeout)).Error);
        Assert.NotEqual(KafkaError.None, (await node.AppendAsync(partition, "late")).Error);
        Assert.Contains("injected", partition.View.Failure!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_releases_its_resources_although_an_actor_does_not_end()
    {
        NodeFixture node = await NodeFixture.StartAsync();
        TaskCompletionSource over = new();
        using MeterListener listener = new(); // The meter of snapshots is the last part that is disposed of.
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Meter.Name == "Chronik.Snapshots" && node.Storage.Meters.Owns(instrument))
                self.EnableMeasurementEvents(instrument);
        };
        listener.MeasurementsCompleted = (_, _) => over.TrySetResult();
        listener.Start();
        ManualResetEventSlim goOn = new(); // Not disposed of, because the actor uses it until it ends.
        (await node.Node.ActorOfAsync(Props.Create(() => new Busy()), "busy")).Tell(goOn);
        Task stopped = node.DisposeAsync().AsTask();
        await Task.WhenAny(over.Task, stopped).WaitAsync(Eventually.Timeout);
        goOn.Set();
        await stopped;
        Assert.True(over.Task.IsCompletedSuccessfully);
    }

    private static Task<AppendResult> AppendAsync(NodeFixture node, Partition partition, int bytes, Action? whenAnswered = null)
    {
        byte[] batch = new RecordBatchBuilder().Add(1_000, null, new byte[bytes]).Build();
        return partition.AppendAsync(node.Buffers, batch, whenAnswered: whenAnswered);
    }

    /// <summary>An actor that blocks until it may continue.</summary>
    private sealed class Busy : ReceiveActor
    {
        public Busy() => Receive<ManualResetEventSlim>(goOn => goOn.Wait(Eventually.Timeout));
    }
}
