using Chronik.Cli.Tests;
using Chronik.Protocol.Messages;

namespace Chronik.Schedules.Tests;

[Collection(SecuredBroker.Name)]
public sealed class TargetAccessTests(SecuredFixture broker)
{
    [Fact]
    public async Task A_schedule_needs_Write_on_its_target()
    {
        Login timer = await broker.CreateUserAsync("timer");
        await broker.OutputAsync("topic create payouts");
        await broker.OutputAsync("topic create timer-1 -c schedule.target=payouts");
        await broker.OutputAsync("acl allow timer --operation All --topic timer --prefix");
        string[] commands =
        [
            "produce timer-1", "topic create timer-2 -c schedule.target=payouts",
            "topic config timer-1 schedule.resume.at=2020-01-01T00:00Z",
        ];
        foreach (string command in commands) Assert.Equal(1, (await broker.RunAsync(command, "a\n", timer)).Code);
        await broker.FailsAsync(commands[1], 1, "Write on the topic payouts", login: timer);
        foreach (string what in (string[])["--producer", "--operation AlterConfigs"])
            await broker.FailsAsync($"acl check timer {what} --topic timer-1", 1, "acl allow timer --operation Write --topic payouts");
        await broker.OutputAsync("acl allow timer --operation Write --topic payouts");
        foreach (string command in commands) await broker.OutputAsync(command, "a\n", timer);
        await broker.OutputAsync("acl check timer --producer --topic timer-1");
    }

    [Fact]
    public async Task A_deleted_target_comes_back_only_while_the_schedules_team_may_write_to_it()
    {
        (Login ash, Login oak) = (await broker.CreateTeamAsync("ash"), await broker.CreateTeamAsync("oak"));
        const string Grant = "ash --operation Write --topic oak.in";
        await broker.OutputAsync($"acl allow {Grant}");
        await broker.OutputAsync("topic create oak.in");
        await broker.OutputAsync("topic create ash.later -c schedule.target=oak.in", login: ash);
        await broker.OutputAsync("topic delete oak.in");
        await broker.OutputAsync("produce ash.later", "kept\n", ash);
        await broker.OutputAsync($"acl delete {Grant}");

        await broker.FailsAsync("topic create oak.in", 1, "a schedule still sends its records", login: oak);
        await broker.FailsAsync("topic create oak.in", 1, "the schedule ash.later still sends");
        await broker.UseAsync(oak, async kafka => Assert.Equal(29, (await kafka.MetadataAsync(["oak.in"], true)).Topics[0].ErrorCode));
        Assert.Contains("refused\tthe schedule ash", (await broker.RunAsync("acl check oak --operation Create --topic oak.in")).Output);

        await broker.OutputAsync($"acl allow {Grant}");
        await broker.OutputAsync("topic create oak.in", login: oak);
        await Eventually.TrueAsync(async () => await broker.OutputAsync("consume oak.in") == "kept\n");
        await broker.OutputAsync($"acl delete {Grant}");
        await broker.FailsAsync("topic create oak.in", 1, "exists already", login: oak);
    }

    [Fact]
    public async Task A_topology_makes_no_schedule_for_a_foreign_target()
    {
        await broker.OutputAsync("topic create vault elm.in");
        StreamsGroupHeartbeatRequest.Subtopology part = new() { SubtopologyId = "0", SourceTopics = ["elm.in"] };
        part.StateChangelogTopics.Add(new() { Name = "elm.log", TopicConfigs = [new() { Key = "schedule.target", Value = "vault" }] });
        StreamsGroupHeartbeatRequest join = new() { GroupId = "elm.app", MemberId = "m", ProcessId = "p", RebalanceTimeoutMs = 1 };
        (join.ActiveTasks, join.StandbyTasks, join.Topology) = ([], [], new() { Subtopologies = [part] });
        await broker.UseAsync(await broker.CreateTeamAsync("elm"), kafka => Eventually.TrueAsync(async () =>
            (await kafka.AskCoordinatorAsync(join.GroupId, join, 0, answer => answer.ErrorCode)).Status!
            .Exists(status => status.StatusDetail.Contains("Write on the topic vault"))));
    }
}
