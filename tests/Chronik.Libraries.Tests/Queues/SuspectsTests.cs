using Microsoft.Extensions.Time.Testing;

namespace Chronik.Client.Tests;

public sealed class SuspectsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Job _suspect = JobAt(100, delivery: 5);
    private readonly Suspects _suspects;

    public SuspectsTests() => _suspects = new(new SuspectTurn(_time), _time) { DeliveryLimit = 5 };

    [Fact]
    public void Only_a_last_delivery_that_has_never_failed_here_is_a_suspect()
    {
        _suspects.OnFailed(JobAt(1, delivery: 2));
        Assert.True(_suspects.Includes(JobAt(0, delivery: 5)));
        Assert.False(_suspects.Includes(JobAt(0, delivery: 4)));
        Assert.False(_suspects.Includes(JobAt(1, delivery: 5)));
        Assert.False(new Suspects(new SuspectTurn(_time), _time).Includes(JobAt(0, delivery: 5)));
    }

    [Fact]
    public void A_member_that_has_waited_in_vain_does_not_wait_again_for_minutes()
    {
        Assert.True(_suspects.MustMakeRoom(_suspect, otherJobs: 1));
        _time.Advance(Suspects.Patience);
        Assert.False(_suspects.IsMakingRoom(otherJobs: 1));
        _time.Advance(TimeSpan.FromMinutes(4));
        Assert.False(_suspects.MustMakeRoom(_suspect, otherJobs: 1));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(_suspects.MustMakeRoom(_suspect, otherJobs: 1));
    }

    [Fact]
    public void A_suspect_that_new_jobs_overtake_again_and_again_does_not_starve()
    {
        Assert.True(_suspects.MustMakeRoom(_suspect, otherJobs: 1));
        Assert.False(_suspects.IsMakingRoom(otherJobs: 0));
        _time.Advance(Suspects.Patience);
        Assert.False(_suspects.MustMakeRoom(_suspect, otherJobs: 1));
    }

    [Fact]
    public void A_member_that_sees_jobs_fail_keeps_only_last_deliveries_apart()
    {
        _suspects.OnFailed(JobAt(0, delivery: 4));
        Assert.False(_suspects.MustMakeRoom(_suspect, otherJobs: 7));
        Job last = JobAt(0, delivery: 5);
        _suspects.OnBegun(last);
        Assert.True(_suspects.MustMakeRoom(_suspect, otherJobs: 7));
        _suspects.OnStopped(last);
        Assert.False(_suspects.IsMakingRoom(otherJobs: 6));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void While_all_jobs_fail_there_are_no_suspects(bool doSomeSucceed)
    {
        for (int offset = 1; offset <= 30; offset++)
        {
            _suspects.OnFailed(JobAt(offset, delivery: 4));
            if (doSomeSucceed && offset % 10 == 0) _suspects.OnDone();
        }

        Assert.Equal(doSomeSucceed, _suspects.Includes(JobAt(0, delivery: 5)));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(_suspects.Includes(JobAt(0, delivery: 5)));
    }

    [Fact]
    public void No_record_runs_alone_while_the_answer_to_a_last_delivery_is_late()
    {
        Suspects suspects = new(new SuspectTurn(_time), _time) { DeliveryLimit = 5, LateAfter = TimeSpan.FromMinutes(2) };
        Job next = JobAt(0, delivery: 5);
        _suspect.IsSuspect = true;
        suspects.OnBegun(_suspect);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal((true, true, true), (suspects.IsOneRunning, suspects.Includes(next), suspects.MustMakeRoom(next, otherJobs: 1)));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(suspects.IsMakingRoom(otherJobs: 1));
        Assert.Equal((false, false, false), (suspects.IsOneRunning, suspects.Includes(next), suspects.MustMakeRoom(next, otherJobs: 1)));
        suspects.OnStopped(_suspect);
        Assert.True(suspects.Includes(next));
    }

    [Fact]
    public void The_wait_for_a_job_that_began_during_the_turn_of_another_queue_ends()
    {
        SuspectTurn turn = new(_time);
        Suspects waiting = new(turn, _time) { DeliveryLimit = 5 };
        Job ofOtherQueue = JobAt(0, delivery: 5);
        ofOtherQueue.Lock.Holder = IdleReader();
        turn.TryTake(_suspects, ofOtherQueue);
        Assert.True(waiting.MustMakeRoom(_suspect, otherJobs: 0));
        ofOtherQueue.Lock.Holder = null;
        Assert.True(waiting.IsMakingRoom(otherJobs: 1));
        _time.Advance(Suspects.Patience);
        Assert.False(waiting.IsMakingRoom(otherJobs: 1));
    }

    [Fact]
    public void A_waiting_suspect_is_not_given_up_after_the_time_of_other_jobs()
    {
        JobPlaces places = new(new ShareOptions("mails", "mailers", 2, MaxLockTime: TimeSpan.Zero), new(new(), new()), _suspects);
        Job other = JobAt(0, delivery: 1);
        foreach (Job job in (Job[])[other, _suspect])
        {
            places.TryAdmit(job, mayReturn: false);
            places.Enqueue(job);
        }

        Assert.Equal((true, false), (other.GiveUpAt.HasPassed, _suspect.GiveUpAt.HasPassed));
    }

    private static ShareLeaderReader IdleReader()
    {
        ExternalDialer unused = new("127.0.0.1:1", new ChronikClientOptions());
        ShareOptions options = new("mails", "mailers", 1, ShareOptions.DefaultMaxLockTime);
        return new(new ShareConsumer(unused, Eventually.Timeout, options, _ => { }, _ => { }), Guid.Empty);
    }

    private static Job JobAt(long offset, int delivery) => new(Guid.Empty, new ReadRecord(0, offset, null, null, [], 0), delivery);
}
