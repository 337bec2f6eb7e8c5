using Chronik.Simulation.Members;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A consumer group, a share group and a streams group, while their members and their coordinator fail.</summary>
public sealed class MemberTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void Groups_of_all_kinds_keep_their_promises_despite_faults() => Scenario.Seeds(RunKind.Groups, 3);

    [Fact]
    public void The_mistakes_of_members_leave_room_for_work()
    {
        using Scenario scenario = new(Parameters.Calm(1, partitions: 2).WithMembers());
        GroupClients members = scenario.Sim.Members!;
        members.Begin();
        scenario.Sim.RunFor(30_000_000);
        Assert.All(
            [SimConsumer.Group, SimStreamsThread.Group, ShareClient.GroupId], group => Assert.True(members.Checker.Moves[group] > 3));
    }
}
