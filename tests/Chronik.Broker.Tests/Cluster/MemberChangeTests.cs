using System.Collections.Concurrent;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>The members of a group, with metadata from the test.</summary>
public sealed class MemberChangeTests
{
    private readonly ConcurrentQueue<IsrUpdate> _claims = new();
    private readonly ConcurrentQueue<MembersReached> _reached = new();

    [Fact]
    public async Task Members_change_only_after_the_leaders_term_is_recorded()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        await cluster.ProduceAsync("a");
        foreach (NodeId id in cluster.Ids) cluster[id].ActorOf(Props.Create(() => new Listener(_claims, _reached)));
        Partition first = await cluster.LeaderAsync();
        NodeId leaving = cluster.Ids.First(id => id != cluster.NodeOf(first));
        PartitionImage move = new([.. cluster.Ids]) { Removing = [leaving], Move = new KafkaOffset(5) };
        Say(cluster, move);
        await Eventually.TrueAsync(() => !_claims.IsEmpty);
        Assert.Empty(_reached);
        foreach (NodeId id in cluster.Ids) Assert.Equal(3, cluster.At(id).View.Replicas.Count);
        await RecordUntilAsync(cluster, move, () => !_reached.IsEmpty);
        Assert.True(_reached.TryPeek(out MembersReached? reached));
        Assert.Equal((move.Move, 2), (reached.Move, reached.Voters.Length));
        Assert.DoesNotContain(leaving, reached.Voters);

        PartitionImage all = new([.. cluster.Ids]);
        Say(cluster, all);
        await RecordUntilAsync(
            cluster, all, () => cluster.Ids.All(id => cluster.At(id).View is { AreReplicasSettled: true, Replicas.Count: 3 }));
        await cluster.ProduceAsync("b");
        await cluster.AllShowAsync(["a", "b"]);
    }

    private static void Say(ReplicaCluster cluster, PartitionImage image)
    {
        foreach (NodeId id in cluster.Ids) cluster.Inform(id, image);
    }

    /// <summary>Records the leader's term in the metadata until a condition is true.</summary>
    private async Task RecordUntilAsync(ReplicaCluster cluster, PartitionImage image, Func<bool> isSo)
    {
        LeaderEpoch recorded = LeaderEpoch.Unknown;
        await Eventually.TrueAsync(() =>
        {
            LeaderEpoch latest = new(_claims.Select(claim => claim.Epoch.Value).DefaultIfEmpty(LeaderEpoch.Unknown.Value).Max());
            if (latest != recorded) Say(cluster, image with { IsrEpoch = latest });
            recorded = latest;
            return isSo();
        });
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(ConcurrentQueue<IsrUpdate> claims, ConcurrentQueue<MembersReached> reached)
        {
            Receive<IsrUpdate>(found =>
            {
                if (found.IsClaim) claims.Enqueue(found);
            });
            Receive<MembersReached>(reached.Enqueue);
            Context.System.EventStream.Subscribe(Self, typeof(IsrUpdate));
            Context.System.EventStream.Subscribe(Self, typeof(MembersReached));
        }
    }
}
