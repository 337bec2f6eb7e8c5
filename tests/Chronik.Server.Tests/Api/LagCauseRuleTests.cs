using System.Text.Json;
using Chronik.Admin;
using Chronik.Gateway;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Api;

/// <summary>The rules that tell the causes of a lag apart.</summary>
public sealed class LagCauseRuleTests
{
    private const long NowMs = 3_600_000;

    private static readonly Hold Free = new(Transaction: null, IsThrottled: false);
    private static readonly LagPlace Slow =
        new(0, 0, 20_000, 1000, 0, Rate: 1) { Reader = new ClientName("app", "h"), ReaderPartitions = 1 };
    private static readonly LagPlace Still = Slow with { StillMs = NowMs };

    [Fact]
    public void Each_cause_has_its_verdict()
    {
        Assert.Equal(LagCause.HangingMember, Judge(Still, Free).Cause);
        Assert.Equal(LagCause.Rebalances, Judge(Still, Free, "PreparingRebalance").Cause);
        Assert.Equal(LagCause.Quota, Judge(Still with { IsHot = true }, Free with { IsThrottled = true }).Cause);
        Assert.Equal(LagCause.HotPartition, Judge(Slow with { IsHot = true, IsReaderSlow = true }, Free).Cause);
        Assert.Equal(LagCause.BlockedKey, Judge(Slow with { IsBlocked = true }, Free).Cause);
        Assert.EndsWith("app at h reads it, and is slower than the other members.", Judge(Slow with { IsReaderSlow = true }, Free).Reason);
        Assert.EndsWith("The cause is unknown.", Judge(Still, hold: null).Reason);
        Assert.EndsWith("The cause is unknown.", Judge(Still with { Reader = null }, Free).Reason);
    }

    [Fact]
    public void More_members_are_advised_only_if_one_could_take_a_partition()
    {
        Assert.StartsWith("Add members", Judge(Slow with { ReaderPartitions = 2 }, Free).Advice);
        Assert.DoesNotContain("Add members", Judge(Slow, Free).Advice);
        Assert.DoesNotContain("Add members", Judge(Slow with { ReaderPartitions = 2, IsHot = true }, Free).Advice);
    }

    [Theory]
    [InlineData(100L, 3_600_000, "Fine")]
    [InlineData(30_000L, 3_600_000, "Fine")]
    [InlineData(45_000L, 1000, "Stuck")]
    [InlineData(null, 1000, "Fine")]
    [InlineData(null, 45_000, "Stuck")]
    public void Only_an_old_transaction_is_trouble_whatever_the_timestamps_say(long? ageMs, long stillMs, string condition)
    {
        Hold held = Free with { Transaction = new HoldingTransaction(7, StartedMs: NowMs - ageMs) };
        Assert.Equal(condition, $"{Judge(Slow with { StillMs = stillMs }, held).Condition}");
    }

    [Fact]
    public void A_member_with_more_work_than_the_others_is_not_slow()
    {
        LagSpread even = new([500, 500, 500], [900, 10, 10], ["a", "b", "c"]);
        LagSpread hot = new([5000, 500, 500], [900, 10, 10], ["a", "b", "c"]);
        Assert.Equal((false, true, false), (even.IsHotByRecords(0), even.IsReaderSlow(0), even.IsReaderSlow(1)));
        Assert.Equal((true, false), (hot.IsHotByRecords(0), hot.IsReaderSlow(0)));
        Assert.False(new LagSpread([500, 500, 500], [900, 900, 10], ["a", "a", "c"]).IsReaderSlow(0));
        Assert.False(new LagSpread([500, 500], [900, 10], ["a", "a"]).IsReaderSlow(0));
    }

    [Theory]
    [InlineData(60_000, 60_000)]
    [InlineData(600_000, 0)]
    public void Two_outages_of_a_partition_are_not_joined_across_a_long_gap(long gapMs, long offlineMs)
    {
        PaceRound first = new(node: null!, NowMs, before: null);
        first.TrackOffline(new("t", 0));
        Assert.Equal(offlineMs, new PaceRound(node: null!, NowMs + gapMs, first.TrimForNextRound()).TrackOffline(new("t", 0)));
    }

    [Fact]
    public void Only_the_group_and_topic_of_a_recent_hold_get_more_time()
    {
        EndedHolds held = EndedHolds.None.Next([("g", "t")], NowMs);
        EndedHolds ended = held.Next([], NowMs + 1000);
        Assert.Equal(Still with { StillMs = 2000, Rate = null }, ended.WithoutWait("g", "t", Still, NowMs + 3000));
        Assert.Equal(Still, ended.WithoutWait("other", "t", Still, NowMs + 3000));
        Assert.Equal(Still, ended.WithoutWait("g", "other", Still, NowMs + 3000));
        Assert.Equal(Still, held.Next([], 2 * NowMs).WithoutWait("g", "t", Still, 2 * NowMs));
    }

    [Fact]
    public void Nodes_send_each_other_what_tells_the_causes_apart()
    {
        RebalanceRow storm = new(1, "left", "m", "app", "h", Reason: null, Repeats: 5, IsStorm: true);
        TopicLag topic = new("t", 1, 0, 1, 1) { Places = [Slow with { IsHot = true }], Offline = new OfflinePartition(1, 2) };
        GroupReport sent = new GroupReport("g", "Stable", 1, 1, 1, null, 1, 1) { Storm = storm }.With([topic]);
        string json = JsonSerializer.Serialize(new NodeAnswer { Groups = new GroupList(1, [sent]) }, StatusJson.Default.NodeAnswer);
        GroupReport got = JsonSerializer.Deserialize(json, StatusJson.Default.NodeAnswer)!.Groups!.Groups[0];
        Assert.Equal((storm, topic.Places[0], topic.Offline), (got.Storm, got.Topics[0].Places![0], got.Topics[0].Offline));
    }

    private static LagVerdict Judge(LagPlace place, Hold? hold, string state = "Stable") =>
        LagCauses.Explain(LagRules.VerdictOf("t", place, new UnreadRecord(0, 1), hasMembers: true, NowMs), hold, state, NowMs);
}
