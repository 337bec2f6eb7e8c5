using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>Records that are deleted before a share group has finished them count as dropped. The log has three records.</summary>
public sealed class ExpiredJobTests : DeliveryRig
{
    public ExpiredJobTests()
    {
        Config = Config with { Schedule = null };
        LeadAlone();
        StartAtZero(ShareOrderKind.Begin);
        for (int i = 0; i < 3; i++) Write("job");
    }

    [Fact]
    public void A_group_without_members_counts_them_once_and_keeps_the_time()
    {
        Assert.Equal(3, ApplyRetention());
        DroppedRecords expected = new(3, NowMs);
        Pass(60);
        Restart();
        Assert.Equal(expected, CountDropped());
    }

    [Fact]
    public void The_default_retention_keeps_them_and_names_the_group_until_it_is_deleted()
    {
        DeleteBefore(1);
        _replica.Configure(Config with { SparesUnfinished = true });
        Assert.Equal(1, ApplyRetention());
        Assert.Equal(new RetentionHold("g", _replica.View.Log.SizeBytes), Assert.Single(_replica.Statistics.Holds));
        StartAtZero(ShareOrderKind.Delete);
        Assert.Equal(3, ApplyRetention());
        Assert.Empty(_replica.Statistics.Holds);
    }

    [Fact]
    public void A_limit_on_the_size_deletes_them_despite_the_default_retention()
    {
        _replica.Configure(Config with { SparesUnfinished = true, RetentionBytes = 0 });
        Assert.Equal(2, ApplyRetention());
    }

    [Fact]
    public void The_first_request_to_a_new_leader_gets_the_count()
    {
        DeleteBefore(1);
        Restart();
        DeleteBefore(3);
        Assert.Equal(3, CountDropped().Count);
    }

    [Fact]
    public void A_reset_to_a_deleted_offset_drops_nothing()
    {
        DeleteBefore(2);
        StartAtZero(ShareOrderKind.Reset);
        Assert.Equal(0, CountDropped().Count);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(5, 2)]
    [InlineData(9, 4)]
    [InlineData(RecoveryGaps.Offsets + 9, 4)]
    public void Finished_records_and_jumps_do_not_count(long logStart, long dropped)
    {
        ShareRange finished = new(new KafkaOffset(3), new KafkaOffset(7), 0, IsFinished: true);
        RecordLocks locks = new(new ShareState(new LeaderEpoch(1), new KafkaOffset(1), [finished]));
        locks.AdvanceLogStart(new KafkaOffset(logStart));
        Assert.Equal(dropped, locks.Dropped);
    }

    private void StartAtZero(ShareOrderKind kind)
    {
        _replica.HandleShareInput(new CoordinatorOrder("g", kind, new LeaderEpoch(1), KafkaOffset.Zero, _ => { }));
        Settle();
    }

    private DroppedRecords CountDropped()
    {
        ShareCounts? counts = null;
        _replica.HandleShareInput(new CountShares("g", answer => counts = answer));
        Settle();
        return counts!.Value.Dropped;
    }
}
