using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

public sealed class WriteBarrierTests
{
    private readonly WriteBarrier _barrier = new();

    [Fact]
    public void A_write_that_hangs_holds_only_the_newest_of_repeated_replies()
    {
        const ulong Rounds = 1_000;
        for (ulong round = 1; round <= Rounds; round++)
            foreach (RaftMessage reply in RepliesOf(round))
                _barrier.Hold(1, reply);

        Assert.False(_barrier.TryTake(out _));
        Assert.Equal(RepliesOf(Rounds), CompleteWrite());

        static RaftMessage[] RepliesOf(ulong round) =>
        [
            Reply(MessageKind.HeartbeatReply, round, index: (long)round),
            Reply(MessageKind.HeartbeatReply, round, to: 3),
            Reply(MessageKind.AppendReply, round, index: 7),
            Reply(MessageKind.AppendReply, round, index: 7) with { Flags = MessageFlags.Rejected },
            Reply(MessageKind.AppendReply, round, index: 8),
            Reply(MessageKind.PreVoteReply, round),
            Reply(MessageKind.VoteReply, round),
        ];
    }

    [Theory]
    [InlineData(MessageKind.HeartbeatReply)]
    [InlineData(MessageKind.AppendReply)]
    internal void A_repeated_reply_leaves_with_its_own_write_and_delays_no_earlier_one(MessageKind kind)
    {
        _barrier.Hold(1, Reply(kind, round: 1));
        _barrier.Hold(2, Reply(kind, round: 2));
        _barrier.Hold(2, Reply(kind, round: 3));
        Assert.Equal([Reply(kind, round: 1)], CompleteWrite());
        Assert.Equal([Reply(kind, round: 3)], CompleteWrite());
    }

    private static RaftMessage Reply(MessageKind kind, ulong round, long index = 0, int to = 2) =>
        new() { Kind = kind, From = new NodeId(1), To = new NodeId(to), Term = new Term(2), Index = new LogIndex(index), Round = round };

    private List<RaftMessage> CompleteWrite()
    {
        _barrier.CompleteOldestWrite();
        List<RaftMessage> free = [];
        while (_barrier.TryTake(out RaftMessage message)) free.Add(message);
        return free;
    }
}
