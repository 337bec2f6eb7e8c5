using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>The leader's own clock says that a record is decades old.</summary>
public sealed class RetentionClockTests : ReplicaRig
{
    [Theory]
    [InlineData(0)] // The node has heard no other clock.
    [InlineData(2_000)] // The only other clock says that the record is a second old.
    public void Retention_deletes_nothing_until_the_nodes_agree_on_the_time(long expiryMs)
    {
        ExpiryClock = () => expiryMs;
        Config = Config with { RetentionMs = TimeSpan.MillisecondsPerDay };
        LeadAlone();
        Append(new Answers(), slot: 0);
        RunTasks();
        CompleteWrites();

        Assert.Equal(KafkaOffset.Zero, StartAfterRetention());

        expiryMs = Node.NowMs;
        Assert.Equal(new KafkaOffset(1), StartAfterRetention());
    }

    private KafkaOffset StartAfterRetention()
    {
        _replica.ApplyRetention();
        RunTasks();
        CompleteWrites();
        return _replica.View.LogStartOffset;
    }
}
