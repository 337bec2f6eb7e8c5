using Chronik.Broker.Fitness;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Fitness;

/// <summary>One node's verdicts, with the limits of production.</summary>
public sealed class FitnessJudgeTests
{
    private static readonly FitnessEvidence Healthy = new() { FreeBytes = 10_000, ReserveBytes = 800 };

    private readonly FakeTimeProvider _clock = new();
    private readonly FitnessJudge _judge;

    public FitnessJudgeTests() => _judge = new FitnessJudge(new FitnessLimits(), _clock);

    [Theory]
    [InlineData(false, 1_499, 0, 0)]
    [InlineData(true, 1_500, 0, 300)]
    [InlineData(false, 1_500, 0, 301)]
    [InlineData(false, 9_999, 2_000, 2_000)]
    [InlineData(false, 9_999, 0, 9_000)]
    [InlineData(true, 2_000, 0, 0, 0, 9_000)]
    [InlineData(true, 10_000, 9_000, 9_000)]
    [InlineData(false, 9_999)]
    [InlineData(true, 10_000)]
    public void Work_is_stalled_if_it_waits_far_longer_than_on_most_peers(bool expected, int ownMs, params int[] peersMs) =>
        Assert.Equal(expected, Judge(Waiting(ownMs), peersMs).IsStalled);

    [Fact]
    public void A_stall_ends_with_progress_and_the_node_is_fit_10_s_later()
    {
        Assert.Equal("work is stalled: a write has made no progress for 2 s", Judge(Waiting(2_000), 0, 0).Problem);
        Assert.True(Judge(Waiting(2_100), 1_000, 1_000).IsStalled, "the elections have made the peers busy");
        _clock.Advance(TimeSpan.FromSeconds(9));
        Assert.True(Judge(Healthy, 0, 0) is { IsStalled: false, Reason: UnfitReason.Stalled });
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(Judge(Healthy, 0, 0) is { IsFit: true, Problem: null });
    }

    [Fact]
    public void A_long_wait_is_reported_for_a_while()
    {
        Judge(Waiting(700));
        _clock.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal(TimeSpan.FromMilliseconds(700), Judge(Healthy).LongestWait);
        _clock.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal(TimeSpan.Zero, Judge(Healthy).LongestWait);
    }

    [Theory]
    [InlineData(0, 200, true)]
    [InlineData(9_000, 12_000, false)]
    public void Only_a_stall_that_the_peers_have_shared_excuses_the_next_node(int peersMs, int reportedMs, bool isNextStalled)
    {
        Judge(Waiting(200), 0, 0);
        Judge(Healthy, 0, 0);
        for (int ms = 100; ms <= 12_000; ms += 100) Judge(Waiting(ms), peersMs, peersMs);
        Assert.True(_judge.Report is { IsStalled: true, LongestWait.TotalSeconds: 12 });
        FitnessReport recovered = Judge(Healthy, peersMs, peersMs);
        Assert.Equal(reportedMs, recovered.LongestWait.TotalMilliseconds);

        FitnessJudge next = new(new FitnessLimits(), _clock);
        next.Judge(Waiting(1_500), [recovered, FitnessReport.Fit]);
        Assert.Equal(isNextStalled, next.Report.IsStalled);
    }

    [Fact]
    public void A_disk_near_its_reserve_stays_full()
    {
        Assert.True(Judge(Healthy with { FreeBytes = 801 }).IsFit);
        Assert.Equal(
            "the disk is full: 800 bytes are free, chronik.storage.reserve-bytes = 800", Judge(Healthy with { FreeBytes = 800 }).Problem);
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal(UnfitReason.FullDisk, Judge(Healthy with { FreeBytes = 900 }).Reason);
        Assert.EndsWith("; to lead again, it needs 100 above that reserve", Judge(Healthy with { FreeBytes = 900 }).Problem);
        Assert.Equal(UnfitReason.FullDisk, Judge(Healthy with { FreeBytes = 901 }).Reason);
        _clock.Advance(TimeSpan.FromSeconds(10));
        Assert.True(Judge(Healthy with { FreeBytes = 901 }).IsFit);
    }

    [Fact]
    public void A_node_is_cut_off_after_a_moment_and_fit_as_soon_as_it_is_back()
    {
        FitnessEvidence alone = Healthy with { Missing = "nodes 1, 2" };
        Assert.True(Judge(alone).IsFit);
        _clock.Advance(TimeSpan.FromSeconds(0.5));
        Assert.Equal("it is cut off from the cluster: it cannot reach nodes 1, 2", Judge(alone).Problem);
        Assert.True(Judge(Healthy).IsFit);
    }

    [Fact]
    public void The_worst_reason_counts()
    {
        FitnessEvidence evidence = Healthy with { IsDemoted = true };
        Assert.True(Judge(evidence) is { Reason: UnfitReason.Demoted, FollowsWell: true });
        evidence = evidence with { WalShortage = "the quota is used up" };
        Assert.True(Judge(evidence) is { Problem: "the disk is full: the quota is used up", FollowsWell: false, IsStalled: false });
        evidence = evidence with { StorageFailure = "the folder is gone" };
        Assert.True(Judge(evidence) is { Reason: UnfitReason.FailedStorage, IsStalled: true });
    }

    private static FitnessEvidence Waiting(int ms) => Healthy with { LongestWait = new WorkWait("a write", TimeSpan.FromMilliseconds(ms)) };

    private FitnessReport Judge(FitnessEvidence evidence, params int[] peersMs)
    {
        _judge.Judge(evidence, [.. peersMs.Select(ms => FitnessReport.Fit with { LongestWait = TimeSpan.FromMilliseconds(ms) })]);
        return _judge.Report;
    }
}
