using Chronik.Broker.Transport;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

public sealed class AnnouncementsTests
{
    [Fact]
    public void The_count_has_neither_the_metadata_nor_partitions_that_were_given_up()
    {
        Announcements announcements = new();
        LeaderLocation here = new(new NodeId(1), new LeaderEpoch(1), []);
        TopicId topic = new(Guid.NewGuid());
        announcements.Set(PartitionId.Metadata, here);
        for (int i = 0; i < 3; i++) announcements.Set(new PartitionId(topic, i), here);
        announcements.Set(new PartitionId(topic, 0), here); // The in-sync replicas have changed.
        Assert.Equal(3, announcements.LedCount);

        announcements.Set(new PartitionId(topic, 1), null);
        announcements.Set(PartitionId.Metadata, null);
        Assert.Equal(2, announcements.LedCount);
        announcements.OnHeardByAll(long.MaxValue);
        Assert.Equal(2, announcements.LedCount);
    }
}
