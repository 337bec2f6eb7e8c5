using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>The in-sync replicas, with a clock that the test sets.</summary>
public sealed class InSyncReplicasTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);
    private static readonly ImmutableArray<NodeId> Voters = [One, Two, Three];

    private readonly InSyncReplicas _isr = new(One, TimeProvider.System, TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(0.5));
    private double _now = 1_000;
    private long _end = 100;

    public InSyncReplicasTests() => _isr.Begin(Voters);

    [Fact]
    public void A_dead_follower_stays_in_the_ISR_only_for_the_maximum_lag()
    {
        Check(100, 100);
        _end = 200;
        for (int i = 0; i < 20; i++)
        {
            Pass(0.5);
            Check(200, 100);
            Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        }

        Pass(0.5);
        Check(200, 100);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_dead_follower_leaves_the_ISR_of_an_idle_partition()
    {
        Check(100, 100);
        for (int i = 0; i < 20; i++)
        {
            Pass(0.5);
            Check(100, 100, threeLostSince: At);
        }

        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        Pass(0.5);
        Check(100, 100, threeLostSince: At);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        Step(100, 100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_that_is_dead_when_the_term_begins_leaves_after_the_maximum_lag()
    {
        Check(0, 0);
        for (int i = 0; i < 20; i++) Step(100, 0);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        Step(100, 0);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void Time_lost_before_the_term_counts_towards_the_maximum_lag()
    {
        long lostSince = At;
        Pass(8);
        Check(100, 100, threeLostSince: lostSince);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        Pass(2.5);
        Check(100, 100, threeLostSince: lostSince);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_that_is_always_a_little_behind_a_growing_log_is_in_sync()
    {
        Check(100, 100);
        for (int i = 0; i < 100; i++)
        {
            long before = _end;
            _end += 1_000;
            Step(before, before + 500);
        }

        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_that_falls_further_behind_leaves_the_ISR()
    {
        Check(100, 100);
        for (int i = 0; i < 100; i++)
        {
            _end += 1_000;
            Step(_end, (_end - 100) / 10);
        }

        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_returns_to_the_ISR_when_it_reaches_the_previous_end()
    {
        LeaveThree();
        _end = 1_000;
        Step(1_000, 150); // It comes closer.
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        _end = 1_100;
        Step(1_100, 999);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        _end = 1_200;
        Step(1_200, 1_100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_with_the_whole_log_returns_to_the_ISR_at_once()
    {
        LeaveThree();
        Step(_end, _end);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_member_that_lost_its_disk_leaves_at_once_and_is_back_only_when_it_votes()
    {
        Check(100, 100);
        Pass(0.5);
        Check(100, 100, isThreeRecovering: true);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        Pass(0.5);
        Check(100, 100, isThreeRecovering: true);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        Step(100, 100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void Sleep_and_suspension_do_not_count_as_lag()
    {
        Check(100, 100);
        Pass(3_600);
        _end = 101; // An append wakes the group.
        Check(100, 100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        for (int i = 0; i < 20; i++) Step(101, 100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
        Step(101, 100);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void A_follower_out_of_sync_at_the_start_of_the_term_must_catch_up()
    {
        _isr.Begin([One, Two]);
        Check(100, 50);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        for (int i = 0; i < 5; i++) Step(100, 50);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        Step(100, 100);
        Assert.Equal(Voters.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void The_leader_is_always_in_sync()
    {
        _isr.Begin([Two]);
        Assert.Contains(One, _isr.Current.AsEnumerable());
        Check(0, 0);
        for (int i = 0; i < 30; i++) Step(0, 0);
        Assert.Equal([One], _isr.Current.AsEnumerable());
    }

    [Fact]
    public void Only_voters_that_have_caught_up_are_in_sync()
    {
        Check(100, 100);
        NodeId four = new(4);
        ImmutableArray<NodeId> moved = [One, Two, four];
        Pass(0.5);
        _isr.Check(At, new LogIndex(_end), moved, [Match(Two, 100), Match(four, 10)]);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
        Pass(0.5);
        _isr.Check(At, new LogIndex(_end), moved, [Match(Two, 100), Match(four, 100)]);
        Assert.Equal(moved.AsEnumerable(), _isr.Current.AsEnumerable());
    }

    [Fact]
    public void The_check_reports_whether_the_ISR_changed()
    {
        Assert.False(Check(100, 100));
        Pass(0.5);
        Assert.True(Check(100, 100, isThreeRecovering: true));
        Pass(0.5);
        Assert.False(Check(100, 100, isThreeRecovering: true));
    }

    private long At => (long)(_now * TimeProvider.System.TimestampFrequency);

    private void LeaveThree()
    {
        Check(100, 100);
        _end = 200;
        for (int i = 0; i < 30; i++) Step(200, 100);
        Assert.Equal([One, Two], _isr.Current.AsEnumerable());
    }

    private void Step(long two, long three)
    {
        Pass(0.5);
        Check(two, three);
    }

    private void Pass(double seconds) => _now += seconds;

    private bool Check(long two, long three, bool isThreeRecovering = false, long? threeLostSince = null) => _isr.Check(
        At, new LogIndex(_end), Voters,
        [Match(Two, two), Match(Three, three) with { IsRecovering = isThreeRecovering, LostSince = threeLostSince }]);

    private static FollowerMatch Match(NodeId node, long match) => new(node, new LogIndex(match), null, false);
}
