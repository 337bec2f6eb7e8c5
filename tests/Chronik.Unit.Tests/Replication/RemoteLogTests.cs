using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>The ranges in a partition's log and the objects in the store, with changing leaders and lost answers.</summary>
public sealed class RemoteLogTests
{
    private static readonly PartitionId Partition = new(new TopicId(new Guid("11111111-2222-3333-4444-555555555555")), 0);

    [Fact]
    public void A_change_that_expects_another_end_changes_nothing()
    {
        RemoteLog log = RemoteLog.Empty.With(Add(0, Range(0, 10, 1)));
        Assert.Same(log, log.With(Add(0, Range(0, 12, 2))));
        Assert.Equal(new KafkaOffset(20), log.With(Add(10, Range(10, 20, 2))).End);
    }

    [Fact]
    public void Changes_and_state_survive_being_written()
    {
        RemoteRange range = Range(3, 10, 1) with { Bytes = 100, MaxTimestamp = 1_000 };
        RemoteLogChange change = Add(0, range) with { CompletesRestore = true, LocalStart = new KafkaOffset(5) };
        RemoteLogChange read = RemoteLogChange.Read(change.ToBytes());
        Assert.Equal(change.Added, read.Added);
        Assert.Equal(change with { Added = read.Added }, read);
        RemoteLog log = RemoteLog.Empty.With(change).From(new KafkaOffset(4));
        ProducerStates producers = new(10);
        Membership members = new([new NodeId(1), new NodeId(2)]);
        byte[] state = ReplicaState.Write(members, EpochHistory.Empty, producers, StateParts.Empty with { Remote = log });
        Assert.Equal(members, ReplicaState.Read(state, producers).Members);
        RemoteLog found = ReplicaState.ReadParts(state).Remote;
        Assert.Equal(log.Ranges, found.Ranges);
        Assert.Equal(log.End, found.End);
        Assert.Equal((true, new KafkaOffset(4)), (found.IsRestored, found.LogStart));
    }

    [Fact]
    public void A_joined_range_replaces_its_parts_and_survives_being_written()
    {
        RemoteRange joined = Range(10, 30, 1) with { Bytes = 7, MaxTimestamp = 9, Number = 1, JoinedIn = 4 };
        RemoteLog parts = RemoteLog.Empty.With(Add(0, Range(0, 10, 1), Range(10, 20, 1), Range(20, 30, 1), Range(30, 40, 2)));

        RemoteLog log = parts.With(RemoteLogChange.Read(Join(parts, joined).ToBytes()));

        byte[] state = ReplicaState.Write(new([new NodeId(1)]), EpochHistory.Empty, new(10), StateParts.Empty with { Remote = log });
        Assert.Equal([Range(0, 10, 1), joined, Range(30, 40, 2)], ReplicaState.ReadParts(state).Remote.Ranges);
        Assert.Equal(log.Ranges, SnapshotManifest.Read(new SnapshotManifest("c", default, []) { Stored = log.Ranges }.Write()).Stored);
    }

    [Theory]
    [InlineData(0, 20, 5)] // Its first part has expired.
    [InlineData(10, 25, 5)] // It ends inside a range.
    [InlineData(30, 60, 5)] // It spans a gap.
    [InlineData(50, 70, 5)] // A part is rewritten.
    [InlineData(20, 40, 2)] // A later join has taken a part.
    public void A_joined_range_that_does_not_fit_the_log_changes_nothing(long first, long next, long number)
    {
        RemoteLog log = RemoteLog.Empty.With(Add(
            0, Range(10, 20, 1), Range(20, 30, 1) with { Number = 3, JoinedIn = 1 }, Range(30, 40, 1), Range(50, 60, 1),
            Range(60, 70, 1) with { Number = 4 }));

        Assert.Equal(log.Ranges, log.With(Join(log, Range(first, next, 1) with { Number = number, JoinedIn = 1 })).Ranges);
    }

    [Theory]
    [InlineData(null, null, 0)]
    [InlineData(1_000L, null, 0)] // The first range has just reached the age limit.
    [InlineData(999L, null, 10)]
    [InlineData(799L, null, 25)] // The replicas decide about the rest.
    [InlineData(null, 201L, 0)]
    [InlineData(null, 200L, 10)]
    [InlineData(null, 100L, 25)]
    public void The_oldest_ranges_go_when_they_are_too_old_or_too_many(long? retentionMs, long? retentionBytes, long expected)
    {
        // The replicas have 100 bytes from offset 25 on. The last range contains the same records, and is not counted twice.
        RemoteLog log = RemoteLog.Empty.With(Add(
            0, Range(0, 10, 1) with { Bytes = 100, MaxTimestamp = 1_000 }, Range(10, 20, 1) with { Bytes = 100, MaxTimestamp = 1_100 },
            Range(20, 30, 1) with { Bytes = 100, MaxTimestamp = 1_200 }));
        KafkaOffset start = log.RetainedFrom(new KafkaOffset(25), 100, 2_000, retentionMs, retentionBytes);
        Assert.Equal(new KafkaOffset(expected), start);
    }

    [Fact]
    public void Replicas_keep_records_that_the_store_lacks()
    {
        RemoteLog log = RemoteLog.Empty.With(Add(0, Range(5, 10, 1), Range(10, 20, 1), Range(25, 30, 1)));
        Assert.Equal(
            [0, 2, 1, 0, 1], ((long[])[0, 5, 12, 22, 27]).Select(offset => log.CoveringFrom(new KafkaOffset(offset)).Count()));
    }

    /// <summary>
    /// Leaders change; the store throttles, repeats and loses answers; changes are committed late or never. At every moment the store has
    /// the objects that the log names (T6), without gap or overlap (T2), and a restore finds all of them.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_store_always_has_what_the_log_names(int seed)
    {
        for (int run = 0; run < 300; run++) Simulate(new Random((seed * 1000) + run));
    }

    private static RemoteLogChange Join(RemoteLog log, RemoteRange joined) =>
        new() { ExpectedEnd = log.End, End = log.End, Joined = joined };

    private static void Simulate(Random random)
    {
        using MemoryStore store = new()
        {
            NextFault = () => random.Next(3) == 0 ? (StoreFault)random.Next(4) : StoreFault.None,
        };
        RemoteLog log = RemoteLog.Empty;
        long logStart = 0;
        long end = 0;
        int epoch = 1;
        List<(RemoteLog Known, long LogStart, long End, int Epoch, RemoteRange? Written)> leaders = [(log, 0, 0, 1, null)];
        List<RemoteLogChange> proposed = [];
        for (int step = 0; step < 60; step++)
        {
            switch (random.Next(8))
            {
                case 0:
                    end += random.Next(1, 10);
                    break;
                case 1:
                    // A new leader knows all committed changes. The old leader's proposals may be in its log, or are lost.
                    foreach (RemoteLogChange change in proposed.Where(_ => random.Next(2) == 0)) log = log.With(change);
                    proposed.Clear();
                    epoch++;
                    leaders.Add((log, logStart, end, epoch, null));
                    break;
                case 2 when proposed.Count > 0:
                    log = log.With(proposed[0]);
                    proposed.RemoveAt(0);
                    break;
                case 3 when end > logStart:
                    logStart = random.NextInt64(logStart, end + 1);
                    log = log.From(new KafkaOffset(logStart));
                    break;
                default:
                    // A replaced leader may continue with its old state.
                    int who = random.Next(4) == 0 ? random.Next(leaders.Count) : leaders.Count - 1;
                    bool leads = who == leaders.Count - 1;
                    (RemoteLog Known, long LogStart, long End, int Epoch, RemoteRange? Written) leader =
                        leads ? leaders[who] with { Known = log, LogStart = logStart, End = end } : leaders[who];
                    if (random.Next(3) == 0) Clean(store, leader.Known);
                    else if (Upload(store, ref leader) is { } change && leads) proposed.Add(change);
                    leaders[who] = leader;
                    break;
            }

            Check(store, log, logStart);
        }
    }

    private static RemoteLogChange? Upload(
        MemoryStore store, ref (RemoteLog Known, long LogStart, long End, int Epoch, RemoteRange? Written) leader)
    {
        long begin = Math.Max(leader.Known.End.Value, leader.LogStart);
        if (leader.Written is not { } range || range.First < leader.Known.End || range.Next.Value <= begin)
        {
            if (begin >= leader.End) return null;
            range = Range(begin, leader.End, leader.Epoch, leader.LogStart);
            try
            {
                Assert.True(store.TryCreate(StoreKeys.Range(Partition, range), BitConverter.GetBytes(range.GetHashCode()), default));
            }
            catch (ObjectStoreException)
            {
                return null;
            }

            leader.Written = range;
        }

        return Add(leader.Known.End.Value, range);
    }

    private static void Clean(MemoryStore store, RemoteLog known)
    {
        try
        {
            store.Delete(
                [
                    .. store.List(StoreKeys.Partition(Partition), default).Select(found => found.Key)
                        .Where(key => known.MayDelete(StoreKeys.RangeOf(Partition, key)!.Value)),
                ],
                default);
        }
        catch (ObjectStoreException)
        {
            // The next pass tries again.
        }
    }

    private static void Check(MemoryStore store, RemoteLog log, long logStart)
    {
        IReadOnlyDictionary<string, byte[]> objects = store.Objects;
        for (int i = 0; i < log.Ranges.Count; i++)
        {
            Assert.Contains(StoreKeys.Range(Partition, log.Ranges[i]), objects.Keys);
            if (i > 0) Assert.True(log.Ranges[i].First >= log.Ranges[i - 1].Next);
        }

        if (log.Ranges.IsEmpty) return;
        List<RemoteRange> chosen =
            RemoteRanges.Choose(objects.Keys.Select(key => StoreKeys.RangeOf(Partition, key)).OfType<RemoteRange>());
        for (int i = 1; i < chosen.Count; i++) Assert.True(chosen[i].First.Value <= Math.Max(chosen[i - 1].Next.Value, logStart));
        Assert.True(chosen[^1].Next >= log.End);
    }

    private static RemoteLogChange Add(long expected, params RemoteRange[] ranges) =>
        new() { ExpectedEnd = new KafkaOffset(expected), End = ranges[^1].Next, Added = ranges };

    private static RemoteRange Range(long first, long next, int epoch, long logStart = 0) =>
        new(new KafkaOffset(first), new KafkaOffset(next), new LeaderEpoch(epoch), new KafkaOffset(logStart));
}
