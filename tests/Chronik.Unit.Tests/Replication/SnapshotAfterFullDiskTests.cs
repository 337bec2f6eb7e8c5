using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Replication.Tests;

/// <summary>A follower had no space for committed entries, which wait in the WAL. Then it gets a snapshot.</summary>
public sealed class SnapshotAfterFullDiskTests : ReplicaRig
{
    private static readonly Term First = new(1);

    [Fact]
    public void A_follower_that_had_no_space_applies_no_entries_that_a_snapshot_has_dropped()
    {
        _disk.Free = 900; // In the reserve, batches go straight to their file.
        Start(Self, Other);
        _disk.Fault = (_, operation, path) => operation == DiskOperation.Write && path.EndsWith(".log", StringComparison.Ordinal)
            ? new StorageException("No space left on device") { IsShortage = true }
            : null;
        CommitBatchAndDeletion();
        RunTasks();
        Assert.Equal(KafkaOffset.Zero, _replica.View.HighWatermark);
        _disk.Fault = (_, _, _) => null;
        _disk.Free = 1 << 30;

        ReceiveSnapshot(new SnapshotPoint(new LogIndex(3), First, new KafkaOffset(2), KafkaOffset.Zero));
        Node.Storage.Checkpoint(Group, Assert.Single(_outside.Checkpoints), Assert.Null);
        Node.Storage.RunQueued();
        RunTasks(); // The replica tries again before it hears that the checkpoint has dropped the entries.
        _replica.CheckpointEnded(failure: null);

        Assert.Equal(new KafkaOffset(2), _replica.View.HighWatermark);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_snapshot_of_the_metadata_may_use_the_last_half_of_the_reserve(bool isMetadata)
    {
        if (isMetadata) StartsAs = PartitionId.Metadata;
        Start(Self, Other);
        _disk.Free = 100;
        _time.Advance(TimeSpan.FromSeconds(2));
        SnapshotPoint point = new(new LogIndex(5), First, new KafkaOffset(2), KafkaOffset.Zero);
        _replica.Receive(new SnapshotMessage { Group = StartsAs, Part = SnapshotPart.Offer, From = Other, Transfer = 1, Point = point });
        Assert.Equal(isMetadata, _outside.Lines.Any(line => line.Contains("offers a snapshot", StringComparison.Ordinal)));
        Assert.Equal(isMetadata ? 100 : 0, Node.RoomForSnapshot(StartsAs));
    }

    /// <summary>The snapshot brings the batch, but the deletion is only in the WAL.</summary>
    private void CommitBatchAndDeletion()
    {
        LogEntry batch = new(new LogIndex(1), First, EntryKind.Batch, new KafkaOffset(1), _buffers.Copy(Batch(0)));
        BufferSlice start = _buffers.Copy(LogStartEntry.ToBytes(KafkaOffset.Zero));
        LogEntry deletion = new(new LogIndex(2), First, EntryKind.LogStart, batch.NextOffset, start);
        RaftMessage message = new() { Kind = MessageKind.Append, From = Other, To = Self, Term = First };
        Receive(message with { Entries = [batch, deletion] });
        CompleteWrites();
        Receive(message with { Kind = MessageKind.Heartbeat, Commit = deletion.Index });
    }

    private void ReceiveSnapshot(SnapshotPoint point)
    {
        SnapshotMessage offer = new() { Group = Group, Part = SnapshotPart.Offer, From = Other, Transfer = 1, Point = point };
        _replica.Receive(offer);
        BufferSlice batches = _buffers.Copy([.. Batch(0), .. Batch(1)]);
        _replica.Receive(new SnapshotBatches(offer with { Part = SnapshotPart.Batches, Payload = batches }));
        byte[] state = ReplicaState.Write(new Membership([Self, Other]), EpochHistory.Empty, new ProducerStates(10), StateParts.Empty);
        _replica.Receive(new SnapshotEnding(Other, 1, new SnapshotEnd(point, state)));
        CompleteWrites();
    }
}
