using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Snapshot transfers between nodes: interrupted, delayed, damaged, or from the wrong sender.</summary>
public sealed class SnapshotTransferTests
{
    private const int Lacking = 60;
    private const int ValueBytes = 30_000;

    private static readonly NodeId Third = new(3);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    /// <summary>Slow ticks, so that a leader stays until it is killed.</summary>
    private static readonly ClusterOptions Steady = new() { TickInterval = TimeSpan.FromMilliseconds(250) };

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Received_chunks_survive_restarts_of_receiver_and_sender()
    {
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Throttled(time));
        List<string> values = await FallBehindAsync(cluster);
        Partition third = await cluster.RestartAsync(Third);
        using CheckpointMonitor durable = cluster.WatchCheckpoints(Third);
        await PassUntilAsync(time, () => third.View.HighWatermark.Value > 20 && durable.LogEnd > 15);

        long kept = durable.LogEnd;
        await cluster.KillAsync(Third);
        third = await cluster.RestartAsync(Third);
        Assert.InRange(third.View.HighWatermark.Value, kept, values.Count - 1);
        await time.AdvanceUntilAsync(Step, () => third.View.HighWatermark.Value > kept + 10);

        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        await cluster.KillAsync(leads);
        await cluster.RestartAsync(leads);
        await time.AdvanceUntilAsync(Step, () => third.View.HighWatermark.Value >= values.Count);
        await cluster.ProduceAllAsync(values, 1);
        // The last value may be a part of the snapshot.
        await time.AdvanceUntilAsync(Step, () => third.View.HighWatermark.Value >= values.Count);
        await cluster.AllShowAsync(values);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_leader_that_restarted_during_a_snapshot_knows_every_producer(bool isCaughtUpByEntries)
    {
        const int Producers = 3;
        const int Window = ProducerStates.Window;
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Steady);
        List<string> values = [];
        await ProduceAsync(5);
        await cluster.AllShowAsync(values);
        await cluster.KillAsync(Third);
        await ProduceAsync(Lacking);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        await cluster.CheckpointAsync(leads);

        cluster.Link(leads, Third).Damage = frame =>
        {
            bool isLost = false;
            EachStep(
                frame, (step, _) => isLost |= step is { Part: SnapshotPart.State } or { Part: SnapshotPart.Batches, Offset: > 20 });
            if (isLost) frame[0] ^= 1;
        };
        Partition third = await cluster.RestartAsync(Third);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value > 20);
        using CheckpointMonitor durable = cluster.WatchCheckpoints(Third);
        third.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => durable.LogEnd > 20);
        await cluster.KillAsync(Third);
        if (isCaughtUpByEntries) await cluster.KillAsync(leads); // The other node has all records.
        cluster.Isolate(Third);
        third = await cluster.RestartAsync(Third);
        long kept = third.View.HighWatermark.Value;
        Assert.InRange(kept, 21, values.Count - 1);
        await KnowsAsync(kept);

        cluster.Link(leads, Third).Damage = null;
        cluster.Isolate(Third, isCut: false);
        await ProduceAsync(1);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value == values.Count);
        await KnowsAsync(values.Count);
        await cluster.LeadAsync(Third);
        int end = values.Count;
        for (int at = end - (Producers * Window); at < end; at++) Assert.Equal((KafkaError.None, (long)at), await AppendAsync(at));
        Assert.Equal(KafkaError.OutOfOrderSequenceNumber, (await AppendAsync(end - (Producers * Window) - 1)).Error);
        Assert.Equal(KafkaError.OutOfOrderSequenceNumber, (await AppendAsync(end + Producers)).Error);
        for (int at = end; at < end + Producers; at++) Assert.Equal((KafkaError.None, (long)at), await AppendAsync(at));
        Assert.Equal(end + Producers, third.View.LogEndOffset.Value);

        RecordBatchBuilder Of(int at, string value) => new RecordBatchBuilder
        {
            ProducerId = 1 + (at % Producers),
            ProducerEpoch = 0,
            BaseSequence = at / Producers,
        }.Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));

        async Task ProduceAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                string value = $"{values.Count}-{new string('x', ValueBytes)}";
                Assert.Equal(KafkaError.None, (await cluster.ProduceAsync(Of(values.Count, value))).Error);
                values.Add(value);
            }
        }

        async Task<(KafkaError Error, long BaseOffset)> AppendAsync(int at)
        {
            AppendResult result = await cluster.AppendAsync(third, Of(at, "once more").Build());
            return (result.Error, result.BaseOffset.Value);
        }

        async Task KnowsAsync(long records)
        {
            IReadOnlyList<ProducerSummary> known =
                await third.Replica.Ask<IReadOnlyList<ProducerSummary>>(DescribeProducers.Instance, Eventually.Timeout);
            Assert.Equal(
                Enumerable.Range(0, Producers).Select(i => ((long)i + 1, (int)((records - 1 - i) / Producers))),
                known.OrderBy(producer => producer.ProducerId).Select(producer => (producer.ProducerId, producer.LastSequence)));
        }
    }

    [Fact]
    public async Task A_transfer_keeps_the_rate_limit_and_reports_its_progress()
    {
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Throttled(time));
        List<string> values = await FallBehindAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        int asked = 0;
        cluster.Link(Third, leads).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part == SnapshotPart.Ask) Volatile.Write(ref asked, Math.Max(asked, (int)step.Offset));
        });
        Partition third = await cluster.RestartAsync(Third);
        SnapshotTransferStatus? status = null;
        TimeSpan passed = await PassUntilAsync(time, () =>
        {
            status = cluster[leads].Snapshots.All is [{ BytesDone: > 0 } begun] ? begun : null;
            return status is not null;
        });
        Assert.Equal((Third, true, false), (status!.Peer, status.IsSending, status.IsWaiting));
        long allowed = 100_000 + (128 << 10) + (long)(passed.TotalSeconds * 1_000_000); // The allowed burst, and one chunk above it.
        Assert.InRange(status.BytesDone, 1, allowed * 2); // Chunks are compressed to half of their size at best.
        // After a pause, the receiver asks again, but only for data that it has not received.
        Assert.InRange(status.BytesTotal, values.Skip(Volatile.Read(ref asked)).Sum(value => value.Length), Lacking * ValueBytes * 2);
        await Eventually.TrueAsync(
            () => cluster[Third].Snapshots.All.Any(transfer => !transfer.IsSending && transfer.Peer == leads));
        await time.AdvanceUntilAsync(Step, () => third.View.HighWatermark.Value >= values.Count);
        await time.AdvanceUntilAsync(Step, () => cluster[leads].Snapshots.All.Count == 0 && cluster[Third].Snapshots.All.Count == 0);
        await cluster.AllShowAsync(values);
    }

    [Theory]
    [InlineData(TopicConfigs.LeaderThrottledReplicas, BrokerConfigs.LeaderThrottledRate)]
    [InlineData(TopicConfigs.FollowerThrottledReplicas, BrokerConfigs.FollowerThrottledRate)]
    public async Task Kafkas_throttle_limits_snapshot_transfers(string replicasKey, string rateKey)
    {
        FakeTimeProvider time = new();
        ClusterOptions options = new() { CheckpointBytes = 256 << 10, SnapshotTime = time };
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: options);
        List<string> values = await FallBehindAsync(cluster);
        MetadataImage free = ReplicaCluster.Saying(cluster.Group, new PartitionImage([.. cluster.Ids]));
        MetadataImage throttled = free
            .Apply(new ConfigChanged(new ConfigResource(ConfigResourceKind.Topic, "t"), replicasKey, "*"))
            .Apply(new ConfigChanged(ConfigResource.AllBrokers, rateKey, "1000"));
        cluster.Isolate(Third);
        Partition third = await cluster.RestartAsync(Third);
        foreach (NodeId id in cluster.Ids) cluster[id].Metadata.Set(throttled, new KafkaOffset(1));
        cluster.Isolate(Third, isCut: false);

        // Time stands still, so the throttle lets nothing pass.
        await Eventually.TrueAsync(() => cluster.Ids.Any(id => IsInDebt(cluster[id])));
        await cluster.ProduceAllAsync(values, 1);
        Assert.True(third.View.HighWatermark.Value < Lacking);

        foreach (NodeId id in cluster.Ids) cluster[id].Metadata.Set(free, new KafkaOffset(2));
        await time.AdvanceUntilAsync(Step, () => third.View.HighWatermark.Value == values.Count);
        await cluster.AllShowAsync(values);

        bool IsInDebt(ClusterNode node)
        {
            ReplicationThrottle throttle = node.Context.Throttle;
            RateLimit? bucket =
                throttle.FindSendLimit(throttled, node.Id, third.Name) ?? throttle.FindReceiveLimit(throttled, node.Id, third.Name);
            return bucket!.TakeOrGetDelay(0) > TimeSpan.Zero;
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Several_chunks_are_sent_without_waiting_for_confirmation()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Steady);
        List<string> values = await FallBehindAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        int asked = 0;
        cluster.Link(Third, leads).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part == SnapshotPart.Ask) Interlocked.Increment(ref asked);
            else if (step.Part == SnapshotPart.Received) frame[0] ^= 1; // The sender gets no confirmation.
        });
        int chunks = 0;
        cluster.Link(leads, Third).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part == SnapshotPart.Batches) Interlocked.Increment(ref chunks);
        });
        Partition third = await cluster.RestartAsync(Third);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value >= values.Count);
        Assert.True(chunks > 5 && asked < chunks, $"{asked} questions, {chunks} chunks");
        cluster.Link(Third, leads).Damage = null;
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_damaged_chunk_is_refused_and_sent_again()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = await FallBehindAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        int chunks = 0;
        int refusals = 0;
        cluster.Link(leads, Third).Damage = frame => EachStep(frame, (step, payload) =>
        {
            if (step.Part != SnapshotPart.Batches || Interlocked.Increment(ref chunks) < 3 || Volatile.Read(ref refusals) > 0) return;
            frame[payload + 20_000] ^= 4; // Damaged in the memory of a node, so the frame's checksum is valid.
            BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Compute(frame.AsSpan(sizeof(uint))));
        });
        cluster.Link(Third, leads).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part == SnapshotPart.Refused) Interlocked.Increment(ref refusals);
        });
        await cluster.RestartAsync(Third);
        await cluster.AllShowAsync(values);
        Assert.Equal(1, Volatile.Read(ref refusals));
    }

    [Fact]
    public async Task A_lost_chunk_is_requested_again()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = await FallBehindAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        int steps = 0;
        cluster.Link(leads, Third).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part != SnapshotPart.Offer && Interlocked.Increment(ref steps) is 1 or 4 or 9) frame[0] ^= 1;
        });
        await cluster.RestartAsync(Third);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_manifest_of_another_cluster_is_refused()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId follower = cluster.Ids.First(id => id != leads);
        TaskCompletionSource refused = new();
        cluster.Link(follower, leads).Damage = frame => EachStep(frame, (step, _) =>
        {
            if (step.Part == SnapshotPart.Refused) refused.TrySetResult();
        });
        SnapshotPoint point = new(new LogIndex(1_000), new Term(1), new KafkaOffset(50), KafkaOffset.Zero);
        Steps steps = new(cluster, follower, leads, point, 1);
        steps.Tell(SnapshotPart.Offer, 0, []);
        steps.Tell(SnapshotPart.Manifest, 5, new SnapshotManifest("another", new KafkaOffset(5), []).Write());
        await refused.Task.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => cluster[follower].Snapshots.All.Count == 0);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_replica_ahead_of_the_new_leaders_commit_still_installs_its_snapshot()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.CheckpointAsync();
        await cluster.KillAsync(Third);
        await cluster.ProduceAllAsync(values, 15);
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        LogEntry tenth = EntryBefore(cluster, leads, new KafkaOffset(10));
        byte[] batches = Batches(leader, 5);
        byte[] state = StateAt(cluster, leader, 10);
        await cluster.CheckpointAsync();
        cluster.Isolate(Third);
        Partition third = await cluster.RestartAsync(Third);

        // One leader dies after it has sent everything except the end.
        SnapshotPoint first = new(new LogIndex(1_000), new Term(1_000), new KafkaOffset(20), KafkaOffset.Zero);
        Steps dead = new(cluster, Third, new NodeId(1), first, 901);
        dead.Tell(SnapshotPart.Offer, 0, []);
        dead.Tell(SnapshotPart.Manifest, 5, new SnapshotManifest(ReplicaCluster.ClusterId, new KafkaOffset(5), []).Write());
        dead.Tell(SnapshotPart.Batches, 5, batches);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value == 20);

        // The next leader has the same records, but needs this replica to learn that they are committed.
        SnapshotPoint second = new(tenth.Index, tenth.Term, new KafkaOffset(10), KafkaOffset.Zero);
        Steps next = new(cluster, Third, new NodeId(2), second, 902);
        next.Tell(SnapshotPart.Offer, 0, []);
        next.Tell(SnapshotPart.Manifest, 20, new SnapshotManifest(ReplicaCluster.ClusterId, new KafkaOffset(20), []).Write());
        using CheckpointMonitor durable = cluster.WatchCheckpoints(Third);
        next.Tell(SnapshotPart.State, 20, state);
        await Eventually.TrueAsync(() => durable.LogEnd == 20);

        await cluster.KillAsync(Third);
        third = await cluster.RestartAsync(Third);
        Assert.Equal(20, third.View.HighWatermark.Value);
        cluster.Isolate(Third, isCut: false);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
        await cluster.KillAsync(leads);
        AppendResult again = await cluster.ProduceAsync(ReplicaCluster.Idempotent(values.Count - 1, values[^1]));
        Assert.Equal(new KafkaOffset(values.Count - 1), again.BaseOffset);
    }

    private static ClusterOptions Throttled(FakeTimeProvider time) => new()
    {
        CheckpointBytes = 256 << 10,
        Limits = new PartitionLimits { SnapshotRate = 1_000_000 },
        SnapshotTime = time,
    };

    /// <summary>The third node dies, and the others drop the entries that it lacks.</summary>
    private static async Task<List<string>> FallBehindAsync(ReplicaCluster cluster)
    {
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
        await cluster.KillAsync(Third);
        Random random = new(5);
        for (int i = 0; i < Lacking; i++)
        {
            byte[] bytes = new byte[ValueBytes / 2];
            random.NextBytes(bytes);
            string value = Convert.ToHexString(bytes); // Compressed to half of its size at best, which makes several chunks.
            await cluster.ProduceAsync(ReplicaCluster.Idempotent(values.Count, value));
            values.Add(value);
        }

        await cluster.CheckpointAsync();
        return values;
    }

    /// <summary>
    /// Advances the time at a tenth of real speed until a condition is true. Returns the elapsed time. It is short, unless the receiver
    /// asked twice and a chunk is sent again.
    /// </summary>
    private static async Task<TimeSpan> PassUntilAsync(
        FakeTimeProvider time, Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string source = "")
    {
        long began = TimeProvider.System.GetTimestamp();
        TimeSpan passed = TimeSpan.Zero;
        await Eventually.TrueAsync(() =>
        {
            if (condition()) return true;
            TimeSpan more = (TimeProvider.System.GetElapsedTime(began) / 10) - passed;
            time.Advance(more);
            passed += more;
            return false;
        }, source: source);
        return passed;
    }

    private static LogEntry EntryBefore(ReplicaCluster cluster, NodeId node, KafkaOffset next)
    {
        for (LogIndex index = new(1); ; index = index.Next)
        {
            Assert.True(index < new LogIndex(1_000));
            if (!cluster[node].Storage.Wal.TryReadEntry(cluster.Group, index, out LogEntry entry)) continue; // A checkpoint covers it.
            entry.Payload.Release();
            if (entry.NextOffset == next) return entry;
        }
    }

    private static byte[] Batches(Partition partition, long from)
    {
        BufferSlice read = partition.View.Log.ReadBatches(new KafkaOffset(from), partition.View.HighWatermark, 1 << 20);
        byte[] bytes = read.Span.ToArray();
        read.Release();
        return bytes;
    }

    /// <summary>The state of a replica besides its log, after a number of records.</summary>
    private static byte[] StateAt(ReplicaCluster cluster, Partition leader, int records)
    {
        ProducerStates producers = new(10);
        EpochHistory epochs = EpochHistory.Empty;
        byte[] batches = Batches(leader, 0);
        for (int at = 0; at < batches.Length;)
        {
            RecordBatchView batch = new(batches.AsSpan(at));
            if (batch.BaseOffset.Value >= records) break;
            ProducerBatch producer = new(batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence, batch.BaseSequence, 1);
            producers.Apply(producer, batch.BaseOffset, batch.NextOffset);
            epochs = epochs.With(batch.LeaderEpoch, batch.BaseOffset);
            at += (int)batch.Size;
        }

        return ReplicaState.Write(new Membership([.. cluster.Ids]), epochs, producers, StateParts.Empty);
    }

    /// <summary>Calls a function for each snapshot message in a frame, with the position of its payload.</summary>
    private static void EachStep(byte[] frame, Action<(SnapshotPart Part, long Transfer, long Offset), int> look)
    {
        for (int at = FrameFormat.HeaderBytes; at < frame.Length;)
        {
            FrameRecord kind = (FrameRecord)frame[at];
            int length = BinaryPrimitives.ReadInt32LittleEndian(frame.AsSpan(at + 1));
            at += FrameFormat.RecordHeaderBytes;
            if (kind == FrameRecord.SnapshotStep)
            {
                const int Fixed = 20 + 1 + (7 * sizeof(long)) + (3 * sizeof(int));
                long transfer = BinaryPrimitives.ReadInt64LittleEndian(frame.AsSpan(at + 21));
                long offset = BinaryPrimitives.ReadInt64LittleEndian(frame.AsSpan(at + 29));
                look(((SnapshotPart)frame[at + 20], transfer, offset), at + Fixed);
            }

            at += length;
        }
    }

    /// <summary>Messages of a sender that the test plays.</summary>
    private sealed class Steps(ReplicaCluster cluster, NodeId to, NodeId from, SnapshotPoint point, long transfer)
    {
        private uint _checksum;

        public void Tell(SnapshotPart part, long offset, byte[] bytes)
        {
            if (part != SnapshotPart.Manifest) _checksum = Crc32C.Append(_checksum, bytes);
            SnapshotMessage message = new()
            {
                Group = cluster.Group,
                Part = part,
                From = from,
                Transfer = transfer,
                Offset = new KafkaOffset(offset),
                Point = point,
                Payload = bytes.Length > 0 ? cluster[to].Buffers.Copy(bytes) : BufferSlice.Empty,
                Checksum = part == SnapshotPart.Manifest ? Crc32C.Compute(bytes) : _checksum,
            };
            cluster.At(to).Replica.Tell(new PeerSnapshot(message), ActorRefs.NoSender);
        }
    }
}
