using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>A group's work follows the change, not its size. The tests count assignments, records and allocated bytes.</summary>
public class LargeGroupTests
{
    private const int Size = 300;

    public static TheoryData<GroupKind> Kinds => [.. Enum.GetValues<GroupKind>()];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Members_that_join_or_leave_at_once_share_their_assignments(GroupKind kind)
    {
        LargeGroup group = Stable(kind, Size);
        Assert.InRange(group.Rig.Core.AssignmentCount, 2, 3);

        // The last assignment is old, and the first member's write is slow, so each further member finds an assignment due.
        group.Rig.Pass(1_000);
        (long assignments, int records) = Count(group.Rig, () => group.AtOnce(1..Size, member =>
        {
            group.Leave(member);
            if (member == 1) group.Rig.Pass(1_000);
        }));
        Assert.Equal(2, assignments);
        Assert.InRange(records, 3 * (Size - 1), 4 * Size);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Members_that_join_or_leave_one_by_one_cause_one_assignment_a_second(GroupKind kind)
    {
        LargeGroup group = Stable(kind, Size);
        foreach (Action<int> change in (Action<int>[])[group.Join, group.Leave])
        {
            (long assignments, _) = Count(group.Rig, () =>
            {
                for (int member = Size; member < 2 * Size; member++)
                {
                    group.Rig.Pass(10);
                    change(member);
                }
            });
            Assert.InRange(assignments, 3, 4);
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Members_that_expire_share_their_assignments(GroupKind kind)
    {
        LargeGroup group = Stable(kind, Size);
        (long assignments, int records) = Count(group.Rig, () => group.Rig.Pass(45_000));
        Assert.Equal("Empty", group.Rig.Get<ListGroupsResponse>(new ListGroupsRequest(), 5).Groups.Single().GroupState);
        Assert.InRange(assignments, 1, 2);
        Assert.InRange(records, 3 * Size, 4 * Size);
        Assert.InRange(group.Rig.Limits.Memory.Bytes, 0, 10_000); // A streams group keeps its topology.
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Steady_heartbeats_cause_no_assignment_and_no_record(GroupKind kind)
    {
        LargeGroup group = Stable(kind, Size);
        Assert.Equal((0, 0), Count(group.Rig, () => group.Settle(..Size)));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_request_allocates_little_more_in_a_group_of_ten_times_the_size(GroupKind kind)
    {
        Dictionary<string, long> small = Allocations(100);
        Assert.All(Allocations(1_000), large => Assert.InRange(large.Value, 1, 2 * small[large.Key]));

        Dictionary<string, long> Allocations(int size)
        {
            LargeGroup group = Stable(kind, size);
            Dictionary<string, long> bytes = new() { ["steady heartbeat"] = MedianBytes(group.Beat) };
            group.Leave(size - 1); // This causes an assignment, and the next one is due in a second.
            bytes["heartbeat that changes its member"] = MedianBytes(group.Beat);
            bytes["leave"] = MedianBytes(group.Leave);
            bytes["join"] = MedianBytes(group.Join);
            group.Rig.HoldWrites = true;
            group.Join(size);
            bytes["leave during a write"] = MedianBytes(group.Leave);
            return bytes;
        }
    }

    [Fact]
    public void A_write_holds_at_most_1000_joins_so_that_other_groups_get_their_turn()
    {
        LargeGroup group = new(GroupKind.Consumer, 100);
        group.Rig.HoldWrites = true;
        for (int member = 0; member < 1_500; member++) group.Join(member);
        group.Rig.CommitSome(1);
        group.Rig.CommitSome(1);
        Assert.Equal(499, group.Rig.Open.Count);
        group.AtOnce(1_499..1_500, group.Leave);
        group.Settle(..1_499);
    }

    [Fact]
    public void Static_members_of_a_classic_group_that_return_at_once_share_a_record()
    {
        GroupRig rig = new(new GroupLimits { InitialRebalanceDelayMs = 100 });
        int[] joins = JoinAll();
        rig.Pass(200);
        JoinGroupResponse first = rig.Reply<JoinGroupResponse>(joins[0]);
        foreach (int join in joins) rig.Ask(SyncOf(rig.Reply<JoinGroupResponse>(join).MemberId, first.GenerationId), SyncV);
        Assert.Single(rig.Log);

        rig.HoldWrites = true;
        joins = JoinAll();
        rig.CommitSome(1);
        Assert.Equal(Size - 1, rig.Open.Count);
        rig.Commit();
        Assert.Equal(3, rig.Log.Count);
        rig.Restart();
        Assert.All(joins, (join, i) =>
            Assert.Equal(KafkaError.None, rig.Beat(rig.Reply<JoinGroupResponse>(join).MemberId, first.GenerationId, $"i{i}")));

        int[] JoinAll() => [.. Enumerable.Range(0, Size).Select(i => rig.Ask(JoinOf(instance: $"i{i}"), JoinV))];
    }

    [Fact]
    public void Members_of_a_classic_group_that_join_or_leave_share_a_record()
    {
        GroupRig rig = new(new GroupLimits { InitialRebalanceDelayMs = 100 });
        string[] ids = [.. Enumerable.Range(0, Size).Select(_ => rig.Enter().Id)];
        rig.Pass(200);
        foreach (string id in ids) rig.Ask(SyncOf(id, generation: 1), SyncV);
        Assert.Equal(("Stable", 1), (rig.StateOf(), rig.Log.Count));
        foreach (string id in ids[..(Size / 2)]) rig.Ask(LeaveOf((id, null)), 5);
        rig.Pass(10_000); // The others expire.
        Assert.Equal(("Empty", 2), (rig.StateOf(), rig.Log.Count));
    }

    private static LargeGroup Stable(GroupKind kind, int size)
    {
        LargeGroup group = new(kind, size);
        group.Join(0);
        group.AtOnce(1..size, group.Join);
        group.Settle(..size);
        return group;
    }

    private static (long Assignments, int Records) Count(GroupRig rig, Action work)
    {
        (long assignments, int records) = (rig.Core.AssignmentCount, rig.Log.Count);
        work();
        return (rig.Core.AssignmentCount - assignments, rig.Log.Count - records);
    }

    /// <summary>The median leaves out the requests at which a collection grows.</summary>
    private static long MedianBytes(Action<int> request) => Enumerable.Range(10, 21).Select(member =>
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        request(member);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }).Order().ElementAt(10);
}
