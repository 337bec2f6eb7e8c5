using Chronik.Groups;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Simulation.Members;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A consumer group, a share group and a streams group, while their members and their coordinator fail.</summary>
public sealed class MemberTests
{
    public static readonly string[] OwnPlants = [nameof(GroupFault.KeepRefusal)];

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

    [Fact]
    public void A_new_share_group_is_refused_only_while_its_leaders_lack_memory()
    {
        Scenario.Each(3, seed => JoinDuringShortage(seed, plant: null));
        SimulationFailure found = Assert.Throws<SimulationFailure>(() => JoinDuringShortage(1, Plant.Find(OwnPlants[0])));
        Assert.Contains("no leader's last answer names a lack of memory", found.Message);
    }

    /// <summary>Meets both excused refusals in every seed: that of a repeated heartbeat, and that of a member without partitions.</summary>
    private static void JoinDuringShortage(ulong seed, Plant? plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed, partitions: 2).WithMembers(), plant);
        GroupClients members = scenario.Sim.Members!;
        members.Stop(); // No message is lost.
        scenario.Sim.RunFor(5_000_000);
        MemoryAccount[] accounts = [.. scenario.Nodes.Select(node => node.Context!.ShareMemory)];
        foreach (MemoryAccount account in accounts) account.Add("other", account.Limit);

        // The first join makes the coordinator ask the leaders. They refuse while the second join waits for the slow disks.
        foreach (Node node in scenario.Nodes) node.Writes.DelayMicros = 90_000;
        foreach (string id in (string[])["first", "second"])
        {
            members.Send(
                new ShareGroupHeartbeatRequest { GroupId = ShareClient.GroupId, MemberId = id, SubscribedTopicNames = [Topics.Data] },
                1, _ => { });
        }

        scenario.Until(() => members.Checker.RefusedRepetitions > 0, "refusal of a repeated heartbeat");
        foreach (Node node in scenario.Nodes) node.Writes.DelayMicros = 0;
        members.Begin();
        scenario.Sim.RunFor(5_000_000);
        Assert.DoesNotContain(ShareClient.GroupId, members.Checker.Moves.Keys);

        foreach (MemoryAccount account in accounts) account.Add("other", -account.Limit);
        scenario.Until(() => members.Checker.Moves.ContainsKey(ShareClient.GroupId), "partition for the share group");
    }
}
