using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>A snapshot that is complete after the leader's entries have already arrived. The test plays the other replicas.</summary>
public sealed class SnapshotInstallTests
{
    private const int Entries = 3;

    private static readonly NodeId Leader = new(2);
    private static readonly NodeId Self = new(1);
    private static readonly Term First = new(1);

    private readonly PartitionId _partitionId = new(new TopicId(Guid.NewGuid()), 0);
    private readonly ClusterOptions _options = new() { TickInterval = TimeSpan.FromHours(1) };

    [Fact]
    public async Task Entries_committed_before_a_snapshot_is_durable_survive_a_restart()
    {
        Guid directory = Guid.NewGuid();
        MemoryDisk disk = new();
        ClusterNode node = new(Self, directory, disk, _options);
        Partition partition = await StartAsync(node, directory);

        // The entries are on their way to the disk when the snapshot of the first two arrives.
        disk.Fault = (_, operation, path) => operation == DiskOperation.Write && path.EndsWith(".wal", StringComparison.Ordinal)
            ? new StorageException("No space left on device") { IsShortage = true } : null;
        Append(node, partition, [.. Enumerable.Range(0, Entries)], commit: 0);
        SendSnapshot(node, partition, Entries - 1);
        await Eventually.TrueAsync(() => partition.View.HighWatermark.Value == Entries - 1);
        // The snapshot actor has sent everything.
        await new ActorSelection(partition.Replica, "snapshot-1").ResolveOne(Eventually.Timeout);
        Heartbeat(partition, commit: Entries);
        await Eventually.TrueAsync(() => partition.View.HighWatermark.Value == Entries);
        disk.Fault = null;
        await Eventually.TrueAsync(() => node.Snapshots.All.Count == 0);
        Assert.Equal(Entries - 1, Assert.Single(await partition.DescribeProducersAsync()).LastSequence);

        disk = disk.Crash(losesAll: true);
        await node.DisposeAsync();
        node = new ClusterNode(Self, directory, disk, _options);
        partition = await StartAsync(node, directory);
        Append(node, partition, [], commit: Entries);
        await Eventually.TrueAsync(() => partition.View.HighWatermark.Value == Entries);
        Assert.Equal(Entries - 1, Assert.Single(await partition.DescribeProducersAsync()).LastSequence);
        await node.DisposeAsync();
    }

    private Task<Partition> StartAsync(ClusterNode node, Guid directory)
    {
        ReplicaAssigned replica = new(_partitionId, new TopicPartition("t", 0), [Self, Leader, new NodeId(3)])
        {
            Directories = [directory, default, default],
        };
        return node.StartAsync(replica, ReplicaCluster.Config(1));
    }

    private static byte[] Batch(int offset)
    {
        byte[] bytes = ReplicaCluster.Idempotent(offset, $"{offset}").Build();
        RecordBatchStamp.Place(bytes, new KafkaOffset(offset), First.ToLeaderEpoch());
        return bytes;
    }

    private static void Append(ClusterNode node, Partition partition, int[] offsets, int commit) => Tell(partition, new RaftMessage
    {
        Kind = MessageKind.Append,
        From = Leader,
        To = Self,
        Term = First,
        Index = new LogIndex(offsets.Length > 0 ? 0 : Entries),
        LogTerm = offsets.Length > 0 ? Term.Zero : First,
        Commit = new LogIndex(commit),
        Entries = [.. offsets.Select(offset => new LogEntry(
            new LogIndex(offset + 1), First, EntryKind.Batch, new KafkaOffset(offset + 1), node.Buffers.Copy(Batch(offset))))],
    });

    private static void Heartbeat(Partition partition, int commit) => Tell(partition, new RaftMessage
    {
        Kind = MessageKind.Heartbeat,
        From = Leader,
        To = Self,
        Term = First,
        Commit = new LogIndex(commit),
    });

    private static void Tell(Partition partition, in RaftMessage message) =>
        partition.Replica.Tell(new PeerMessage(message), ActorRefs.NoSender);

    private void SendSnapshot(ClusterNode node, Partition partition, int through)
    {
        ProducerStates producers = new(10);
        for (int i = 0; i < through; i++)
            producers.Apply(new ProducerBatch(1, 0, i, i, node.Context.NowMs), new KafkaOffset(i), new KafkaOffset(i + 1));
        EpochHistory epochs = EpochHistory.Empty.With(First.ToLeaderEpoch(), KafkaOffset.Zero);
        byte[] manifest = new SnapshotManifest(node.Storage.Identity.ClusterId, KafkaOffset.Zero, []).Write();
        byte[] batches = [.. Enumerable.Range(0, through).SelectMany(Batch)];
        byte[] state = ReplicaState.Write(new Membership([Self, Leader, new NodeId(3)]), epochs, producers, StateParts.Empty);
        Tell(SnapshotPart.Offer, [], 0, []);
        Tell(SnapshotPart.Manifest, manifest, 0, manifest);
        Tell(SnapshotPart.Batches, batches, 0, batches);
        Tell(SnapshotPart.State, state, through, [.. batches, .. state]);

        void Tell(SnapshotPart part, byte[] bytes, long offset, byte[] summed) => partition.Replica.Tell(
            new PeerSnapshot(new SnapshotMessage
            {
                Group = _partitionId,
                Part = part,
                From = new NodeId(3), // The former leader.
                Transfer = 1,
                Offset = new KafkaOffset(offset),
                Checksum = Crc32C.Compute(summed),
                Point = new SnapshotPoint(new LogIndex(through), First, new KafkaOffset(through), KafkaOffset.Zero),
                Payload = bytes.Length > 0 ? node.Buffers.Copy(bytes) : BufferSlice.Empty,
            }),
            ActorRefs.NoSender);
    }
}
