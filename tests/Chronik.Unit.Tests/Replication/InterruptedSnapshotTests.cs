using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>
/// A leader that has deleted its first records begins a snapshot, and dies. The next leader still has the entries of those records.
/// </summary>
public sealed class InterruptedSnapshotTests : ReplicaRig
{
    private const long Producer = 7;

    private static readonly NodeId Third = new(3);
    private static readonly Term First = new(1);

    [Fact]
    public void A_marker_among_the_skipped_records_ends_its_transaction()
    {
        Start(Self, Other, Third);
        Commit(Entry(1, next: 1, TransactionalBatch(offset: 0)));
        BeginSnapshot(logStart: 2);
        Commit(Entry(2, next: 2, Marker(offset: 1)), Entry(3, next: 3, Batch(2)));
        Assert.Equal(new KafkaOffset(3), _replica.View.LastStableOffset);
    }

    [Fact]
    public void An_epoch_begins_with_its_first_batch_although_that_was_skipped()
    {
        Start(Self, Other, Third);
        BeginSnapshot(logStart: 1);
        Commit(Entry(1, next: 1, Batch(0)), Entry(2, next: 2, Batch(1)));
        Assert.Equal(KafkaOffset.Zero, Assert.Single(_replica.View.Epochs.Starts).Start);
    }

    [Fact]
    public void A_skipped_batch_opens_no_transaction_whose_marker_the_snapshot_has_brought()
    {
        Start(Self, Other, Third);
        BeginSnapshot(logStart: 1, Marker(offset: 1));
        Commit(Entry(1, next: 1, TransactionalBatch(offset: 0)), Entry(2, next: 2, Marker(offset: 1)));
        Assert.Equal(new KafkaOffset(2), _replica.View.LastStableOffset);
    }

    [Fact]
    public void The_next_leaders_snapshot_may_end_before_the_logs_start()
    {
        Start(Self, Other, Third);
        BeginSnapshot(logStart: 2);
        SnapshotPoint point = new(new LogIndex(1), First, new KafkaOffset(1), KafkaOffset.Zero);
        _replica.Receive(new SnapshotMessage { Group = Group, Part = SnapshotPart.Offer, From = Other, Transfer = 1, Point = point });
        ProducerStates producers = new(10);
        producers.Apply(ProducerBatch.Of(new RecordBatchView(TransactionalBatch(offset: 0)), 0), KafkaOffset.Zero, point.NextOffset);
        byte[] state = ReplicaState.Write(new Membership([Self, Other, Third]), EpochHistory.Empty, producers, StateParts.Empty);
        _replica.Receive(new SnapshotEnding(Other, 1, new SnapshotEnd(point, state)));
        CompleteWrites();
        Assert.Equal(point.Index, Assert.Single(_outside.Checkpoints).Index);
        _replica.CheckpointEnded(failure: null);

        Commit(Entry(2, next: 2, Marker(offset: 1)), Entry(3, next: 3, Batch(2)));
        Assert.Equal(new KafkaOffset(3), _replica.View.LastStableOffset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Records_that_only_the_object_store_has_stay_in_the_partition(bool isRestored)
    {
        using Uploader leader = new();
        RemoteRange range = new(KafkaOffset.Zero, new KafkaOffset(2), First.ToLeaderEpoch(), KafkaOffset.Zero);
        byte[] upload = leader.Upload(range, isRestored);
        Start(Self, Other, Third);
        BeginSnapshot(logStart: 2);
        Commit(Entry(1, next: 1, Batch(0)), Entry(2, next: 2, Batch(1)), Entry(3, next: 2, upload, EntryKind.Remote));
        Assert.Equal(KafkaOffset.Zero, _replica.View.LogStartOffset);
        Assert.Equal(KafkaOffset.Zero, Assert.Single(_replica.View.Remote.Ranges).First);
    }

    private static byte[] TransactionalBatch(int offset)
    {
        RecordBatchBuilder builder = new() { ProducerId = Producer, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        return Placed(builder.Add(1_000, null, [1]).Build(), offset);
    }

    private static byte[] Marker(int offset) =>
        Placed(TransactionMarkers.Build(Producer, producerEpoch: 0, isCommit: true, coordinatorEpoch: 1, nowMs: 1_000), offset);

    private static byte[] Placed(byte[] batch, int offset)
    {
        RecordBatchStamp.Place(batch, new KafkaOffset(offset), First.ToLeaderEpoch());
        return batch;
    }

    /// <summary>Node 3 sends the batch at the start of its log, and no more.</summary>
    private void BeginSnapshot(int logStart, byte[]? batch = null)
    {
        SnapshotPoint point = new(new LogIndex(9), First, new KafkaOffset(9), new KafkaOffset(logStart));
        SnapshotMessage offer = new() { Group = Group, Part = SnapshotPart.Offer, From = Third, Transfer = 1, Point = point };
        _replica.Receive(offer);
        if (_outside.Checkpoints.Count > 0) _replica.CheckpointEnded(failure: null); // The offer has deleted records.
        _outside.Checkpoints.Clear();
        BufferSlice payload = _buffers.Copy(batch ?? Batch(logStart));
        _replica.Receive(new SnapshotBatches(offer with { Part = SnapshotPart.Batches, Payload = payload }));
    }

    private LogEntry Entry(int index, int next, byte[] payload, EntryKind kind = EntryKind.Batch) =>
        new(new LogIndex(index), First, kind, new KafkaOffset(next), _buffers.Copy(payload));

    private void Commit(params LogEntry[] entries)
    {
        LogIndex previous = entries[0].Index.Previous;
        RaftMessage message = new() { Kind = MessageKind.Append, From = Other, To = Self, Term = First };
        Receive(message with { Index = previous, LogTerm = _replica.Core.TermAt(previous), Entries = entries });
        CompleteWrites();
        Receive(message with { Kind = MessageKind.Heartbeat, Commit = entries[^1].Index });
    }

    private sealed class Uploader : ReplicaRig
    {
        /// <summary>Returns the payload of the entry that a leader writes for its first range.</summary>
        public byte[] Upload(RemoteRange range, bool isRestored)
        {
            Config = Config with { RestoredPartitions = isRestored ? 1 : 0 };
            Start(Self);
            _replica.Tick();
            CompleteWrites();
            RemoteLogChange change = new() { ExpectedEnd = range.First, End = range.Next, Added = [range], CompletesRestore = isRestored };
            Assert.True(_replica.ChangeRemoteLog(change));
            byte[] entry = _outside.Writes[0].Entries[0].Payload.Span.ToArray();
            CompleteWrites();
            return entry;
        }
    }
}
