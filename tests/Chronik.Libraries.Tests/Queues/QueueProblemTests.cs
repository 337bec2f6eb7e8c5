using Microsoft.Extensions.Time.Testing;

namespace Chronik.Client.Tests;

public sealed class QueueProblemTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void One_job_that_fails_again_and_again_is_no_problem() => Assert.Null(FailAt(0, 0, 0, 0, 0).FindProblem(hasJobs: true));

    [Fact]
    public void A_short_row_of_bad_records_is_no_problem() => Assert.Null(FailAt(0, 1).FindProblem(hasJobs: true));

    [Fact]
    public void Failures_of_several_jobs_are_a_problem_until_one_succeeds()
    {
        FailureStreak streak = FailAt(0, 1, 0);
        Assert.Equal(
            new QueueProblem("no job has succeeded for 15 s, and 3 attempts have failed, the last with an error", IsStopped: false),
            streak.FindProblem(hasJobs: false));
        streak.OnDone();
        Assert.Null(streak.FindProblem(hasJobs: true));
    }

    [Fact]
    public void Old_failures_are_no_problem_of_an_idle_queue()
    {
        FailureStreak streak = FailAt(0, 1, 0);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(streak.FindProblem(hasJobs: false));
        Assert.NotNull(streak.FindProblem(hasJobs: true));
        streak.OnIdleEnded();
        Assert.Null(streak.FindProblem(hasJobs: true));
    }

    [Theory]
    [InlineData(10_000, 1)]
    [InlineData(256, 1 << 20)]
    public void A_member_at_its_limit_of_postponed_records_has_stopped(int count, int bytes)
    {
        byte[] value = new byte[bytes];
        Job[] jobs = [.. Enumerable.Range(0, count).Select(offset => new Job(Guid.Empty, new(0, offset, null, value, [], 0), 1))];
        List<string> warnings = [];
        PostponedJobs postponed = new(new ShareOptions("mails", "mailers", 1, ShareOptions.DefaultMaxLockTime), warnings.Add);
        foreach (Job job in jobs)
        {
            Assert.False(postponed.IsFull);
            postponed.Add(job);
            job.PostponedFor = TimeSpan.FromSeconds(1);
        }

        Assert.True(postponed.IsFull);
        Assert.Contains("10,000 records or 256 MiB", Assert.Single(warnings));
        Assert.True(PostponedJobs.FindProblem(jobs)?.IsStopped);
        Assert.Null(PostponedJobs.FindProblem(jobs[1..]));
    }

    /// <summary>Each failure is followed by 5 s.</summary>
    private FailureStreak FailAt(params int[] offsets)
    {
        FailureStreak streak = new(_time);
        foreach (int offset in offsets)
        {
            streak.OnFailed(new JobKey(Guid.Empty, 0, offset), "an error");
            _time.Advance(TimeSpan.FromSeconds(5));
        }

        return streak;
    }
}
