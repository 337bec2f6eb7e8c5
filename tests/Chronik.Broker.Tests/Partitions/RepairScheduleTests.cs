using System.Collections.Immutable;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests;

public class RepairScheduleTests
{
    private const long Lag = 10;
    private const long Round = 3 * 8 * Lag;

    private static readonly ImmutableArray<NodeId> Voters = [new(7), new(2), new(5)];

    [Fact]
    public void Only_one_voter_has_its_turn_at_a_time()
    {
        const long start = 1_000_000_000_000;
        List<(long At, NodeId Voter)> turns = [];
        for (long now = start; now < start + (2 * Round); now++)
            foreach (NodeId voter in Voters)
                if (Wait(now, voter) == 0)
                    turns.Add((now, voter));
        foreach (NodeId voter in Voters) Assert.Equal(2 * 2 * Lag, turns.Count(turn => turn.Voter == voter));
        foreach (((long at, NodeId one), (long next, NodeId other)) in turns.Zip(turns.Skip(1)))
            Assert.True(one == other || next - at > 6 * Lag);
    }

    [Fact]
    public void A_voter_has_its_turn_after_the_announced_wait()
    {
        for (long now = 1_000; now < 1_000 + Round; now++)
            foreach (NodeId voter in Voters)
                Assert.Equal(0, Wait(now + Wait(now, voter), voter));
        Assert.Equal(0, Wait(1_000, new NodeId(9))); // It has no vote.
    }

    private static long Wait(long now, NodeId voter) =>
        (long)RepairSchedule.TimeUntilTurn(now, Voters, voter, TimeSpan.FromMilliseconds(Lag)).TotalMilliseconds;
}
