using Chronik.Metadata;

namespace Chronik.Hosting.Tests;

public sealed class JournalReplicaTests(JournalFixture shop) : IClassFixture<JournalFixture>
{
    [Fact]
    public void The_topics_of_a_journal_on_one_broker_grow_with_the_cluster()
    {
        MetadataImage image = shop.Broker.Host.Node!.Metadata;
        TopicImage[] topics = [.. image.Topics.Values.Where(topic => topic.Configs.ContainsKey("key.index"))];
        Assert.NotEmpty(topics);
        Assert.All(topics, topic => Assert.Equal(ReplicationFactors.FollowsCluster, topic.WantedFactor));
    }
}
