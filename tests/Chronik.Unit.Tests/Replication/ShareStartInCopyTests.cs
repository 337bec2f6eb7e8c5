using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>A share group whose start an unfinished copy has not reached yet.</summary>
public sealed class ShareStartInCopyTests : ReplicaRig
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_group_waits_at_its_start_also_after_a_restart(bool hasOrder)
    {
        Config = Config with { ImportSource = "source" };
        LeadAlone();
        Assert.Equal([KafkaError.None], ResetTo(2));
        Import(0);
        Restart();
        Assert.Equal(0, _replica.View.Shares.Find("g")!.CountOpen(KafkaOffset.Zero, _replica.View.HighWatermark));

        Reader reader = new();
        _replica.HandleShareInput(new AwaitShares("g", ShareTerms.Default with { OrdersByKey = hasOrder }, reader));
        _replica.HandleShareInput(new CountShares("g", counts => Assert.Null(counts!.Value.Blocking)));
        Import(1);
        Assert.Empty(reader.Offers);
        Import(2);
        Assert.Equal([2], reader.Offers);
    }

    [Fact]
    public void An_ordinary_topic_refuses_such_a_start()
    {
        LeadAlone();
        Assert.Equal([KafkaError.OffsetOutOfRange], ResetTo(2));
    }

    private List<KafkaError> ResetTo(long start)
    {
        List<KafkaError> answers = [];
        _replica.HandleShareInput(new CoordinatorOrder("g", ShareOrderKind.Reset, new LeaderEpoch(1), new KafkaOffset(start), answers.Add));
        Settle();
        return answers;
    }

    private void Import(int offset)
    {
        _replica.Append(new BatchAppend(_buffers.Copy(Batch(offset)), RequiredAcks.All, new Answers(), 0) { IsImported = true });
        Settle();
    }

    private void Settle()
    {
        RunTasks();
        CompleteWrites();
    }

    private sealed class Reader : IShareReader
    {
        public List<long> Offers { get; } = [];

        public void Offer(KafkaError error, KafkaOffset? from)
        {
            if (from is { } offset) Offers.Add(offset.Value);
        }
    }
}
