using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>What share groups do with a partition's records, on one leader and in its log.</summary>
public sealed class ShareTests
{
    private static readonly ShareMember One = new("one", 1);
    private static readonly ShareMember Two = new("two", 2);

    private readonly RecordLocks _locks = new(new ShareState(LeaderEpoch.BeforeFirst, KafkaOffset.Zero, []));

    [Fact]
    public void A_change_overwrites_exactly_the_records_that_it_names()
    {
        Random random = new(1);
        for (int round = 0; round < 300; round++)
        {
            ShareState state = new(LeaderEpoch.BeforeFirst, KafkaOffset.Zero, []);
            (short Deliveries, bool IsFinished)[] expected = new (short, bool)[60];
            for (int i = 0; i < 12; i++)
            {
                List<ShareRange> changes = [];
                for (int at = random.Next(20); at < expected.Length; at += random.Next(20))
                {
                    bool isFinished = random.Next(2) == 0;
                    int next = Math.Min(expected.Length, at + 1 + random.Next(10));
                    changes.Add(new ShareRange(At(at), At(next), (short)(isFinished ? 0 : random.Next(4)), isFinished));
                    for (; at < next; at++)
                        if (At(at) >= state.Start) expected[at] = (changes[^1].Deliveries, isFinished);
                }

                state = state.With(KafkaOffset.Zero, changes);
                for (int at = 0; at < expected.Length; at++) Assert.Equal(expected[at], StateOf(state, at));
                Assert.Equal(expected.Count(one => !one.IsFinished), state.CountOpen(KafkaOffset.Zero, At(expected.Length)));
                Assert.DoesNotContain(state.Ranges, range => range.IsFinished && range.First == state.Start);
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_delivery_that_was_not_sent_does_not_count(bool isMemberGone)
    {
        FoundBatch[] found = [new(At(0), At(1), HasRecords: true)];
        for (int i = 0; i <= _locks.Terms.MaxDeliveries; i++) Assert.Equal(1, DeliverAndTakeBack(isSent: false));
        Assert.Equal(1, DeliverAndTakeBack(isSent: true));
        Assert.Equal(2, DeliverAndTakeBack(isSent: false));
        Assert.Equal(2, DeliverAndTakeBack(isSent: true));

        int DeliverAndTakeBack(bool isSent)
        {
            PendingResponse response = new();
            ShareRange range = _locks.Acquire(One, found, maxRecords: 1, isExact: true, nowMs: 0, order: null, response).Single();
            if (isSent) response.MarkSent();
            if (isMemberGone) _locks.Release(One);
            else _locks.Expire(_locks.Terms.LockMs);
            return range.Deliveries;
        }
    }

    [Fact]
    public void A_lock_lasts_while_its_member_reads_the_response()
    {
        PendingResponse response = new();
        _locks.Acquire(One, [new(At(0), At(1), HasRecords: true)], maxRecords: 1, isExact: true, nowMs: 0, order: null, response);
        for (int period = 1; period <= 3; period++)
        {
            response.Progress++;
            _locks.Expire(period * _locks.Terms.LockMs);
            Assert.Equal(One, _locks.At(At(0)).Holder);
        }

        _locks.Expire(4 * _locks.Terms.LockMs);
        Assert.Equal((true, 0), (_locks.At(At(0)).IsFree, _locks.At(At(0)).Deliveries));
    }

    [Fact]
    public void Entries_and_checkpoints_keep_the_state()
    {
        ShareRange[] ranges = [new(At(3), At(5), 2, false), new(At(7), At(9), 0, true)];
        ShareChange begin = new(ShareChangeKind.Start, "g") { Epoch = new LeaderEpoch(4), Start = At(1) };
        ShareChange update = new(ShareChangeKind.Update, "g") { Start = At(2), Ranges = ranges };
        ShareStates states = ShareStates.Empty.With(Copy(begin)).With(Copy(update)).With(Copy(begin with { GroupId = "h" }));
        byte[] state = ReplicaState.Write(
            Membership.Empty, EpochHistory.Empty, new ProducerStates(1), StateParts.Empty with { Shares = states });
        ShareStates read = ReplicaState.ReadParts(state).Shares;
        Assert.Equal(["g", "h"], read.Groups.Keys);
        Assert.Equal((new LeaderEpoch(4), At(2)), (read.Find("g")!.Epoch, read.Find("g")!.Start));
        Assert.Equal(ranges, read.Find("g")!.Ranges);
        Assert.Equal(Membership.Empty, ReplicaState.Read(state, new ProducerStates(1)).Members);
        Assert.Equal(["h"], read.With(Copy(new ShareChange(ShareChangeKind.Delete, "g"))).Groups.Keys);

        byte[] newer = update.ToBytes();
        newer[0] = 3;
        Assert.Throws<InvalidDataException>(() => ShareChange.Read(newer));

        static ShareChange Copy(ShareChange change) => ShareChange.Read(change.ToBytes());
    }

    [Fact]
    public void Members_get_whole_batches_that_no_other_member_has()
    {
        Assert.Equal([(0, 10, 1)], Acquire(One, [10, 10], most: 5));
        Assert.Equal([(10, 20, 1)], Acquire(Two, [10, 10], most: 5));
        Assert.Null(_locks.FindFree(At(20)));
        Assert.Equal([(20, 23, 1)], Acquire(One, [10, 10, 10], most: 3, isExact: true));
    }

    [Fact]
    public void Only_the_holder_acknowledges_and_all_or_nothing()
    {
        Acquire(One, [4]);
        Acquire(Two, [4, 4]);
        Assert.False(Acknowledge(Two, 3, 6, AcknowledgeType.Accept));
        Assert.False(_locks.HasChanges);
        Assert.True(Acknowledge(One, 0, 2, AcknowledgeType.Accept));
        Assert.True(Acknowledge(One, 2, 4, AcknowledgeType.Release));
        Assert.False(Acknowledge(One, 0, 4, AcknowledgeType.Accept));
        Assert.Equal([(2, 4, 2)], Acquire(Two, [4], most: 5));
    }

    [Fact]
    public void A_lock_ends_unless_the_member_renews_it()
    {
        Acquire(One, [2]);
        _locks.TryAcknowledge(One, [new Acknowledgement(At(1), At(2), AcknowledgeType.Renew)], nowMs: 20_000);
        Assert.Equal(30_000, _locks.NextDueMs);
        _locks.Expire(30_000);
        Assert.Equal(50_000, _locks.NextDueMs);
        Assert.Equal([(0, 1, 2)], Acquire(Two, [2]));
    }

    /// <summary>Each member that gets record 13 fails.</summary>
    [Fact]
    public void One_bad_record_does_not_archive_its_batch()
    {
        const int Bad = 13;
        HashSet<int> accepted = [];
        for (int attempts = 0; _locks.FindFree(At(32)) is not null; attempts++)
        {
            Assert.True(attempts < 100);
            IReadOnlyList<(int First, int Next, int Deliveries)> taken = Acquire(One, [32]);
            if (taken.Any(range => range.First <= Bad && Bad < range.Next)) _locks.Release(One);
            else
            {
                foreach ((int first, int next, _) in taken)
                {
                    Assert.True(Acknowledge(One, first, next, AcknowledgeType.Accept));
                    accepted.UnionWith(Enumerable.Range(first, next - first));
                }
            }
        }

        Assert.Equal(Enumerable.Range(0, 32).Where(at => at != Bad), accepted.Order());
        _locks.TakeChanges();
        Assert.Equal(At(32), _locks.Start);
    }

    [Fact]
    public void Batches_without_records_are_passed_over()
    {
        FoundBatch[] found = [new(At(0), At(3), HasRecords: false), new(At(3), At(5), HasRecords: true)];
        Assert.Equal(At(3), Assert.Single(_locks.Acquire(One, found, 10, false, 0)).First);
        Assert.Equal([new ShareRange(At(0), At(3), 0, IsFinished: true)], _locks.TakeChanges());
        Assert.Equal(At(3), _locks.Start);
    }

    [Fact]
    public void Too_many_open_records_stop_new_ones()
    {
        _locks.Terms = new ShareTerms { MaxInFlight = 10 };
        Acquire(One, [10]);
        Assert.Null(_locks.FindFree(At(20)));
        Acknowledge(One, 5, 6, AcknowledgeType.Accept);
        Assert.Equal(At(10), _locks.FindFree(At(20)));
    }

    [Fact]
    public void A_huge_batch_is_delivered_in_pieces()
    {
        _locks.Terms = new ShareTerms { MaxInFlight = 10 };
        Assert.Equal([(0, 10, 1)], Acquire(One, [35]));
        Assert.Null(_locks.FindFree(At(35)));
        Acknowledge(One, 0, 10, AcknowledgeType.Accept);
        Assert.Equal(At(10), _locks.FindFree(At(35)));
        Assert.Equal([(10, 20, 1)], Acquire(Two, [35]));
    }

    /// <summary>With a pass over all records for each of them, this would take an hour.</summary>
    [Fact]
    public async Task Many_records_are_acknowledged_in_one_pass()
    {
        const int Records = 1_000_000;
        _locks.Terms = new ShareTerms { MaxInFlight = Records };
        Acquire(One, [Records]);
        Acknowledgement[] all = [.. Enumerable.Range(0, Records).Select(at =>
            new Acknowledgement(At(at), At(at + 1), at % 2 == 0 ? AcknowledgeType.Release : AcknowledgeType.Accept))];
        Assert.True(await Task.Run(() => _locks.TryAcknowledge(One, all, nowMs: 0)).WaitAsync(Eventually.Timeout));
        Assert.Equal(Records, (await Task.Run(_locks.TakeChanges).WaitAsync(Eventually.Timeout)).Count);
    }

    [Fact]
    public void Pauses_double_up_to_their_limit_and_the_last_delivery_leaves_a_dead_record()
    {
        _locks.Terms = new ShareTerms { BackoffMs = 100, BackoffMaxMs = 500, HasDeadLetters = true, MaxInFlight = 1 };
        foreach (int pause in (int[])[100, 200, 400, 500])
        {
            Assert.Single(Acquire(One, [1]));
            Assert.True(Acknowledge(One, 0, 1, AcknowledgeType.Release));
            _locks.Expire(pause - 1);
            Assert.Null(_locks.FindFree(At(2)));
            _locks.Expire(pause);
        }

        Assert.Single(Acquire(One, [1]));
        _locks.Release(One);
        Assert.Equal(new ShareRange(At(0), At(1), 5, false) { Death = ShareDeath.Exhausted }, Assert.Single(_locks.TakeChanges()));
        Assert.Null(_locks.FindFree(At(2)));
        _locks.Finish([.. _locks.Dead]);
        Assert.Equal(At(1), _locks.FindFree(At(2)));
    }

    [Fact]
    public void Random_histories_keep_the_promises()
    {
        for (int seed = 0; seed < 200; seed++) new ShareHistory(seed).Run(400);
    }

    private static KafkaOffset At(long offset) => new(offset);

    private static (short, bool) StateOf(ShareState state, int offset)
    {
        if (At(offset) < state.Start) return (0, true);
        ShareRange range = state.Ranges.FirstOrDefault(range => range.First <= At(offset) && At(offset) < range.Next);
        return (range.Deliveries, range.IsFinished);
    }

    /// <summary>The log has batches of these sizes.</summary>
    private IReadOnlyList<(int First, int Next, int Deliveries)> Acquire(
        ShareMember member, int[] batches, int most = 100, bool isExact = false)
    {
        List<FoundBatch> found = [];
        KafkaOffset end = KafkaOffset.Zero;
        foreach (int batch in batches) found.Add(new FoundBatch(end, end += batch, HasRecords: true));
        return [.. _locks.Acquire(member, found, most, isExact, nowMs: 0)
            .Select(range => ((int)range.First.Value, (int)range.Next.Value, (int)range.Deliveries))];
    }

    private bool Acknowledge(ShareMember member, int first, int next, AcknowledgeType type) =>
        _locks.TryAcknowledge(member, [new Acknowledgement(At(first), At(next), type)], nowMs: 0);
}
