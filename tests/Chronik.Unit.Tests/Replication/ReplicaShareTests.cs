using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>Share groups on a replica.</summary>
public sealed class ReplicaShareTests : ReplicaRig
{
    [Fact]
    public void A_full_account_refuses_only_new_groups_and_its_data_still_opens()
    {
        Limits = new PartitionLimits { ShareMemory = 600 };
        LeadAlone();
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Begin, epoch: 1, "a", isNew: true));
        Assert.Equal([KafkaError.PolicyViolation], AskAsCoordinator(ShareOrderKind.Begin, epoch: 1, "b", isNew: true));
        Assert.Contains(_outside.Lines, line => line.Contains("514 of 600 bytes (chronik.limits.share-memory)", StringComparison.Ordinal));
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Begin, epoch: 1, "c"));

        MemoryAccount ended = Node.ShareMemory;
        Restart();
        Assert.Equal((0, 2 * 514), (ended.Used, Node.ShareMemory.Used));
        AskAsCoordinator(ShareOrderKind.Delete, epoch: 1, "a");
        AskAsCoordinator(ShareOrderKind.Delete, epoch: 1, "c");
        Assert.Equal(0, Node.ShareMemory.Used);
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Begin, epoch: 1, "b", isNew: true));
    }

    [Fact]
    public void A_request_about_a_share_group_survives_a_transfer_that_fails()
    {
        Start(Self, Other, new NodeId(3));
        Elect(term: 1);
        List<KafkaError> begun = AskAsCoordinator(ShareOrderKind.Begin, epoch: 1);
        Confirm(_replica.Core.LastIndex, _replica.Core.NextOffset);
        Assert.Equal([KafkaError.None], begun);

        AppendBatch();
        (LogIndex last, KafkaOffset end) = (_replica.Core.LastIndex, _replica.Core.NextOffset);
        Assert.True(_replica.Step(RaftInput.TransferTo(Other)));
        AppendBatch();
        Confirm(last, end); // The successor is near the end, and gets no further.
        Assert.True(_replica.Core.IsHandingOver);
        List<KafkaError> deleted = AskAsCoordinator(ShareOrderKind.Delete, epoch: 1);
        for (int i = 0; i < 20 && _replica.Core.IsHandingOver; i++) _replica.Tick();
        Assert.Empty(deleted);
        RunTasks();
        CompleteWrites();
        Confirm(_replica.Core.LastIndex, _replica.Core.NextOffset);
        Assert.Equal([KafkaError.None], deleted);
    }

    [Fact]
    public void A_late_request_of_an_earlier_coordinator_is_refused()
    {
        LeadAlone();
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Begin, epoch: 3));
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Begin, epoch: 7));
        Assert.Equal([KafkaError.FencedStateEpoch], AskAsCoordinator(ShareOrderKind.Delete, epoch: 5));
        Restart();
        Assert.Equal([KafkaError.FencedStateEpoch], AskAsCoordinator(ShareOrderKind.Delete, epoch: 5));
        Assert.Equal([KafkaError.None], AskAsCoordinator(ShareOrderKind.Delete, epoch: 7));
    }

    [Fact]
    public void A_leader_that_gets_its_settings_last_knows_its_share_groups()
    {
        LeadAlone();
        AskAsCoordinator(ShareOrderKind.Begin, epoch: 7);
        Reopen();
        TopicConfig configured = Config;
        Config = GroupContext.UntilConfigured;
        Start(Self);
        _replica.Tick();
        CompleteWrites();
        Assert.Equal([KafkaError.NotLeaderOrFollower], AskAsCoordinator(ShareOrderKind.Begin, epoch: 7));
        _replica.Configure(configured);
        Assert.Equal([KafkaError.FencedStateEpoch], AskAsCoordinator(ShareOrderKind.Begin, epoch: 5));
    }

    /// <summary>The pool keeps all buffers that were in use at a time.</summary>
    [Fact]
    public void A_restart_needs_no_buffer_for_each_change_of_a_share_group()
    {
        const int Changes = 2_000;
        LeadAlone();
        for (int i = 0; i < Changes; i++)
        {
            _replica.HandleShareInput(new CoordinatorOrder("g", ShareOrderKind.Reset, new LeaderEpoch(1), KafkaOffset.Zero, _ => { }));
            if (i % 50 != 0) continue;
            RunTasks();
            CompleteWrites();
        }

        Restart();
        Assert.NotNull(_replica.View.Shares.Find("g"));
        Assert.True(_buffers.KeptBytes < Changes * 2_048, $"{_buffers.KeptBytes} bytes were in use");
    }

    [Fact]
    public void Share_groups_get_no_records_while_the_disk_is_full()
    {
        LeadAlone();
        AskAsCoordinator(ShareOrderKind.Begin, epoch: 1);
        AppendBatch();
        Assert.Equal([KafkaOffset.Zero], Read());
        _disk.Free = 0;
        Restart();
        Assert.Equal([null], Read());

        List<KafkaOffset?> Read()
        {
            Reader reader = new();
            _replica.HandleShareInput(new AwaitShares("g", ShareTerms.Default, reader));
            return reader.Offers;
        }
    }

    private List<KafkaError> AskAsCoordinator(ShareOrderKind kind, int epoch, string id = "g", bool isNew = false)
    {
        List<KafkaError> answers = [];
        _replica.HandleShareInput(
            new CoordinatorOrder(id, kind, new LeaderEpoch(epoch), KafkaOffset.Zero, answers.Add) { IsNewGroup = isNew });
        RunTasks();
        CompleteWrites();
        return answers;
    }

    private void AppendBatch()
    {
        Append(new Answers(), 0);
        RunTasks();
        CompleteWrites();
    }

    /// <summary>Node 2 has everything up to an entry.</summary>
    private void Confirm(LogIndex index, KafkaOffset next) => Receive(new RaftMessage
    {
        Kind = MessageKind.AppendReply,
        From = Other,
        To = Self,
        Term = _replica.Core.Term,
        Index = index,
        NextOffset = next,
    });

    private sealed class Reader : IShareReader
    {
        public List<KafkaOffset?> Offers { get; } = [];

        public void Offer(KafkaError error, KafkaOffset? from) => Offers.Add(from);
    }
}
