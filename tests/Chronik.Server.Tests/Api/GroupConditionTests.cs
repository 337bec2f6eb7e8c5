using System.Text.Json;
using Chronik.Broker;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary>Which groups count as stuck, behind or stopped.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class GroupConditionTests(ConsoleBroker broker)
{
    private const long Hour = 3_600_000;

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private ChronikNode Node => broker.Host.Console!.Api.Node;

    [Theory]
    [InlineData("Fine", "a small lag", 65, 4, 4, 20.0, true)]
    [InlineData("Fine", "a new record after a quiet night", 1, 2, 30_000, null, true)]
    [InlineData("Fine", "a restart", 65, 20, 20, null, false)]
    [InlineData("Fine", "a consumer that assigns its own partitions", 500, 100, 30, 5.0, false)]
    [InlineData("CatchingUp", "a replay", 5_000_000, 900_000, 3, 1000.0, true)]
    [InlineData("CatchingUp", "a small lag of old timestamps", 65, 900_000, 3, 1.0, true)]
    [InlineData("Watching", "a new member", 20_000, 7200, 10, null, true)]
    [InlineData("Watching", "a replay that pauses", 20_000, 7200, 40, 1000.0, true)]
    [InlineData("Behind", "a slow consumer", 20_000, 7200, 3, 2.0, true)]
    [InlineData("Stuck", "a consumer that hangs", 1, 90, 90, 1000.0, true)]
    [InlineData("Stopped", "no consumer", 20_000, 7200, 1, null, false)]
    public void The_rules_tell_trouble_from_normal_work(
        string condition, string situation, long lag, long ageSeconds, long stillSeconds, double? rate, bool hasMembers)
    {
        LagPlace place = new(0, 0, lag, stillSeconds * 1000, 0, rate);
        LagVerdict verdict = LagRules.VerdictOf("t", place, new UnreadRecord(0, 1), hasMembers, ageSeconds * 1000);
        Assert.Equal($"{situation}: {condition}", $"{situation}: {verdict.Condition}");
    }

    [Fact]
    public void Markers_are_no_trouble_and_a_timestamp_in_the_future_hides_none()
    {
        LagPlace standing = new(0, 0, 1, Hour, Hour, null);
        Assert.Equal(LagCondition.Fine, LagRules.VerdictOf("t", standing, new UnreadRecord(null, 1), true, Hour).Condition);
        Assert.Equal(LagCondition.Stuck, LagRules.VerdictOf("t", standing, new UnreadRecord(9 * Hour, 1), true, Hour).Condition);
    }

    [Fact]
    public void The_same_offset_again_is_no_move_and_new_members_start_anew()
    {
        Pace pace = Pace.At(0, 0).WithSample(50, 5000).WithSample(50, 10_000);
        Assert.Equal((5000, 10.0), (pace.SinceMs, pace.Rate));
        Assert.Equal(Pace.At(50, 7000), pace.WithoutHistoryBefore(7000));
        Assert.Null(pace.WithSample(0, 15_000).Rate);
    }

    [Fact]
    public async Task A_group_that_hangs_is_stuck_at_first_sight_and_only_for_callers_that_see_its_topic()
    {
        await broker.CreateAsync("hanging");
        await broker.WriteAsync("hanging", Record("k", "v", NowMs - (5 * Hour)), Record("k", "v", NowMs - (2 * Hour)), Record("k", "v"));
        using KafkaCluster kafka = Connect(broker.Host);
        GroupMember member = new(kafka, "hangs", "hanging", instance: null);
        await member.JoinAsync();
        await member.CommitAsync([new(0, 1)]);
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        Assert.Equal(LagCondition.Watching, (await PageAsync(Unwatched())).Rows[0].Condition);

        time.Advance(TimeSpan.FromMinutes(10));
        ClusterGroups groups = Unwatched();
        GroupReport stuck = Assert.Single((await PageAsync(groups)).Attention!.Worst);
        Assert.Equal("It has not moved in hanging-0 for at least 10 min, with 2 records waiting.", stuck.Reason);
        Assert.Equal(130, stuck.BehindSeconds / 60);
        GroupPage blind = await PageAsync(groups, seesTopics: false);
        Assert.Equal((null, null, null), (blind.Attention, blind.Rows[0].Reason, blind.Rows[0].BehindSeconds));

        await member.CommitAsync([new(0, 1)]);
        Assert.Equal(LagCondition.Stuck, (await PageAsync(Unwatched())).Rows[0].Condition);
        await member.CommitAsync([new(0, 2)]);
        groups.Forget();
        Assert.Equal(LagCondition.Behind, (await PageAsync(groups)).Rows[0].Condition); // It has read one record in 10 minutes.
        await member.LeaveAsync();
        await broker.Api.CallAsync("DELETE", "groups/hangs");

        ClusterGroups Unwatched() => new(Node, new NodeGroups(Node, time), time);

        static Task<GroupPage> PageAsync(ClusterGroups groups, bool seesTopics = true) =>
            groups.PageAsync(new ListQuery("hangs", "condition", 0, 5), null, (type, _) => seesTopics || type == AclResourceType.Group);
    }

    [Fact]
    public async Task Another_node_is_told_the_timestamp_at_an_offset()
    {
        await broker.CreateAsync("timed");
        await broker.WriteAsync("timed", Record("k", "v", NowMs - Hour), Record("k", "v", 1234));
        Guid id = Node.Metadata.Topics["timed"].Id.Value;
        UnreadRequest request = new(UnreadRecords.RequestSubject, [new(id, 0, 1), new(id, 7, 0)]);
        JsonElement answer =
            await UnreadRecords.AnswerAsync(Node, JsonSerializer.SerializeToElement(request, UnreadJson.Default.UnreadRequest));
        Assert.Equal([1234, null], answer.Deserialize(UnreadJson.Default.UnreadAnswer)!.Unread.Select(one => one?.Timestamp));
    }
}
