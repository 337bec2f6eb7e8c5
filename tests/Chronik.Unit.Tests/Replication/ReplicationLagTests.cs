using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

public sealed class ReplicationLagTests : ReplicaRig
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(7, 7)]
    [InlineData(100, 100)]
    [InlineData(1_030, 1_024)] // The oldest steps are forgotten.
    public void Each_step_is_measured_once_when_the_follower_confirms_it(int stepsBehind, int measured)
    {
        Start(Self, Other);
        Elect(term: 1);
        LagMeters meters = new();
        ReplicationLag lag = new(meters, _time);
        for (int round = 0; round < 3; round++)
        {
            for (int step = 0; step < stepsBehind; step++)
            {
                Append(new Answers(), step);
                RunTasks();
                lag.Proposed(_replica.Core, _time.GetTimestamp());
                _time.Advance(TimeSpan.FromSeconds(1));
            }

            CompleteWrites();
            RaftMessage reply = new() { Kind = MessageKind.AppendReply, From = Other, To = Self, Term = new Term(1) };
            Receive(reply with { Index = _replica.Core.LastIndex, NextOffset = _replica.Core.NextOffset });
            lag.Confirmed(_replica.Core, Other);
            Assert.Equal(Enumerable.Range(1, measured).Reverse(), meters.Seconds);
            meters.Seconds.Clear();
        }
    }

    private sealed class LagMeters : IReplicaMeters
    {
        public List<int> Seconds { get; } = [];

        public void ReplicatedAfter(TimeSpan time) => Seconds.Add((int)time.TotalSeconds);
    }
}
