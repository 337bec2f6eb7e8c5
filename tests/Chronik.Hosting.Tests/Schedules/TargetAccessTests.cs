using Chronik.Cli.Tests;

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
        await broker.OutputAsync("acl allow timer --operation Write --topic payouts");
        foreach (string command in commands) await broker.OutputAsync(command, "a\n", timer);
    }
}
