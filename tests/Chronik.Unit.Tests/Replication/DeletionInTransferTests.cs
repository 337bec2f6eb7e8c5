using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Chronik.Storage.Tests;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Replication.Tests;

/// <summary>
/// A replica that was no member for a while still has an old value. When it is a member again and is restored, it needs the tombstone,
/// which compaction may remove at any time.
/// </summary>
public sealed class DeletionInTransferTests : IDisposable
{
    private const long Day = 86_400_000;

    private static readonly NodeId Other = new(2);
    private static readonly PartitionLimits OneChunkAtATime = new() { SnapshotWindow = 1 };

    private readonly BufferPool _pool = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch.AddYears(50));
    private readonly SnapshotTransfers _transfers;
    private readonly NodeStorage _storage;
    private readonly PartitionLog _log;

    public DeletionInTransferTests()
    {
        _transfers = new SnapshotTransfers(new NodeMeters(), OneChunkAtATime, _time);
        _storage = Make.Open(new MemoryDisk(), pool: _pool, time: _time);
        _log = _storage.OpenLog(Make.GroupA, new LogOptions { SegmentBytes = 3000, IndexIntervalBytes = 300 });
    }

    public void Dispose()
    {
        _transfers.Dispose();
        _storage.Dispose();
    }

    [Fact]
    public void The_receiver_learns_of_a_tombstone_that_compaction_removed_before_it_was_sent()
    {
        Append("key", "old");
        KafkaOffset has = _log.NextOffset; // The other replica has the log up to here, with the old value.
        KafkaOffset deletion = FillAndClean();
        Receiver receiver = new();
        using SnapshotSender sender = Send(receiver);
        sender.Take(Say(SnapshotPart.Ask, has));
        Assert.True(receiver.End < deletion);

        Clean(now: 4 * Day, _log.Compaction.TombstonesMayGoTo); // This pass started before the transfer.
        while (receiver.End < _log.NextOffset)
        {
            KafkaOffset before = receiver.End;
            sender.Take(Say(SnapshotPart.Received, before));
            Assert.True(receiver.End > before);
        }

        Assert.DoesNotContain("key", receiver.Deleted);
        Assert.True(receiver.TombstonesTo > deletion);
    }

    [Fact]
    public void Compaction_keeps_tombstones_while_a_replica_is_restored()
    {
        FillAndClean();
        CleaningTerms terms = new() { Limit = _log.NextOffset, NowMs = 4 * Day, DeleteRetentionMs = Day };
        Assert.True(_log.NeedForCleaning(terms).HasTombstones);
        _log.Compaction.FillsReplica = true;
        Assert.False(_log.NeedForCleaning(terms).HasTombstones);
        Clean(now: 4 * Day, _log.Compaction.TombstonesMayGoNowTo);
        Assert.Equal(KafkaOffset.Zero, _log.Cleaning.TombstonesTo);
    }

    private static SnapshotMessage Say(SnapshotPart part, KafkaOffset offset) =>
        new() { Group = Make.GroupA, Part = part, From = Other, Transfer = 1, Offset = offset };

    /// <summary>Deletes the key among others, and lets all members compact their logs. Returns the tombstone's offset.</summary>
    private KafkaOffset FillAndClean()
    {
        for (int i = 0; i < 60; i++) Append($"a{i}", new string('x', 200));
        KafkaOffset deletion = _log.NextOffset;
        Append("key", null);
        for (int i = 0; i < 60; i++) Append($"b{i}", new string('x', 200));
        Make.Checkpoint(_storage, _log, 1);
        Clean(now: Day, KafkaOffset.Zero);
        _log.Compaction.TombstonesMayGoTo = _log.Cleaning.CleanedTo;
        Make.Checkpoint(_storage, _log, 2);
        return deletion;
    }

    private SnapshotSender Send(Receiver receiver)
    {
        ReplicaServices node = new(_storage, _pool, _time, new FakeNodes(new NodeId(1)), new NoMeters(), OneChunkAtATime)
        {
            TickInterval = TimeSpan.FromMilliseconds(100),
            LeaseTimestamps = 1,
            Snapshots = _transfers,
            Recorded = _ => null,
            SnapshotChunkBytes = 1000,
        };
        SnapshotPoint point = new(new LogIndex(2), new Term(1), _log.NextOffset, _log.LogStartOffset);
        SnapshotRequest request = new(new TopicPartition("t", 0), Other, Make.GroupA, 1, _log, point);
        SnapshotSender sender = new(request, node, receiver);
        sender.Start();
        sender.TaskDue(SnapshotTask.Begin);
        return sender;
    }

    private void Append(string key, string? value)
    {
        RecordBatchBuilder builder = new() { BaseOffset = _log.NextOffset, LeaderEpoch = new LeaderEpoch(1) };
        builder.Add(1_000, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value));
        Make.AppendTo(_log, _pool, builder.Build());
    }

    private void Clean(long now, KafkaOffset tombstonesTo)
    {
        CleaningTerms terms = new() { Limit = _log.NextOffset, NowMs = now, DeleteRetentionMs = Day, TombstonesTo = tombstonesTo };
        using CleaningPass pass = _log.Clean(terms);
        foreach (RewrittenSegments rewritten in pass.Run())
            using (rewritten) _log.Compaction.Replace(rewritten);
        _log.Compaction.End(pass.Result!);
    }

    /// <summary>Receives the sender's messages.</summary>
    private sealed class Receiver : ISnapshotEffects
    {
        private readonly BufferPool _pool = new();

        public RateLimit? Throttle => null;

        public KafkaOffset End { get; private set; }

        public KafkaOffset TombstonesTo { get; private set; }

        public HashSet<string> Deleted { get; } = [];

        public bool Send(NodeId to, SnapshotMessage message)
        {
            if (message.Part == SnapshotPart.Manifest) TombstonesTo = SnapshotManifest.Read(message.Payload.Span).TombstonesTo;
            if (message.Part != SnapshotPart.Batches) return true;
            BufferSlice raw = SnapshotChunk.Unpack(message.Payload, message.RawBytes, _pool);
            for (int at = 0; at < raw.Length;)
            {
                RecordBatchView batch = new(raw.Span[at..]);
                foreach (RecordView record in batch.Records())
                    if (record.IsValueNull) Deleted.Add(Encoding.UTF8.GetString(record.Key));
                End = batch.NextOffset;
                at += (int)batch.Size;
            }

            raw.Release();
            return true;
        }

        public void Tell(ISnapshotEvent what)
        {
        }

        public void Schedule(SnapshotTask task, TimeSpan delay)
        {
        }

        public void HasTurn()
        {
        }

        void ISnapshotEffects.End()
        {
        }

        public void Log(string line)
        {
        }

        public void Warn(string line, Exception? cause) => throw new InvalidOperationException(line, cause);
    }
}
