using System.Collections.Immutable;
using System.Diagnostics;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>The leader of an unfinished copy with three replicas.</summary>
public sealed class CopyLeaderTests
{
    private static readonly ClusterOptions Importing = new() { Config = _ => ConfigOfCopy() };

    [Fact]
    public async Task The_first_leader_has_an_epoch_above_the_sources()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Importing);
        Assert.InRange((await cluster.LeaderAsync()).View.Epoch.Value, 71, 100);
    }

    [Fact]
    public async Task Only_the_leader_misses_an_importer_and_a_new_leader_gives_it_another_minute()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Importing);
        Partition leader = await cluster.LeaderAsync();
        Partition[] all = [.. cluster.Ids.Select(cluster.At)];
        Assert.Empty(AbandonedCopies.Among(all, leader.ImporterSeenAt + (59 * Stopwatch.Frequency)));
        long late = leader.ImporterSeenAt + (60 * Stopwatch.Frequency) + 1_000;
        Assert.Equal([leader], AbandonedCopies.Among(all, late));

        await cluster.LeadAsync(cluster.Ids.First(id => id != cluster.NodeOf(leader)));
        Assert.Empty(AbandonedCopies.Among(all, late));
    }

    private static TopicConfig ConfigOfCopy()
    {
        ImmutableSortedDictionary<string, string> configs =
            ImmutableSortedDictionary<string, string>.Empty.Add("chronik.import.source", "x").Add("chronik.import.epoch", "70");
        MetadataImage image = MetadataImage.Empty.Apply(new TopicCreated("t", new TopicId(Guid.NewGuid()), [], configs));
        return TopicConfigs.Parse(image, image.Topics["t"], NodeId.None, new BrokerSettings());
    }
}
