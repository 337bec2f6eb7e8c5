using Chronik.Broker.Partitions;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Shares;

/// <summary>The partitions of a request from a share group's member: their leaders, and whether the client may read them.</summary>
internal sealed class SharePartitions(GatewayServices services, Request request, ShareSession session)
{
    private readonly Dictionary<TopicId, bool> _mayRead = [];
    private Dictionary<NodeId, BrokerAddress>? _leaders;

    /// <summary>The addresses of the leaders that <see cref="LeaderOf"/> has returned so far.</summary>
    public IEnumerable<BrokerAddress> Leaders => _leaders?.Values ?? Enumerable.Empty<BrokerAddress>();

    /// <summary>Finds a partition that this node leads.</summary>
    public (Partition? Partition, KafkaError Error) Find(PartitionId partitionId)
    {
        if (!MayRead(partitionId.Topic)) return (null, KafkaError.TopicAuthorizationFailed);
        (Partition? partition, KafkaError error) = services.Node.FindLocalPartition(partitionId.Topic, partitionId.Partition);
        return partition is null || partition.View.IsLeader ? (partition, error) : (null, KafkaError.NotLeaderOrFollower);
    }

    /// <summary>Passes the member's acknowledgements to the partition's leader. Completes when they are committed.</summary>
    public Task<KafkaError> AcknowledgeAsync(PartitionId partitionId, AcknowledgementReader acknowledgements, ShareTerms config)
    {
        if (acknowledgements.Error != KafkaError.None) return Task.FromResult(acknowledgements.Error);
        (Partition? partition, KafkaError error) = Find(partitionId);
        if (partition is null) return Task.FromResult(error);
        TaskCompletionSource<KafkaError> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Share(new AcknowledgeShares(session.GroupId, session.Member, acknowledgements.All, result.SetResult) { Terms = config });
        session.TrackAcquired(partition); // A renewal may bring a lock from another connection or leader.
        return result.Task;
    }

    /// <summary>
    /// The present leader, if the error sends the client to another node; otherwise, or if no leader is known, (-1, -1). Adds the leader's
    /// address to <see cref="Leaders"/>.
    /// </summary>
    public (int Id, int Epoch) LeaderOf(PartitionId partitionId, KafkaError error)
    {
        if (!PartitionLookup.HintsAtLeader(error)) return (-1, -1);
        if (services.Node.Locate(partitionId.Topic, partitionId.Partition) is not { } location) return (-1, -1);
        if (request.Connection.Brokers.Find(location.Leader) is not { } broker) return (-1, -1);
        _leaders ??= [];
        _leaders[broker.Id] = broker;
        return (broker.Id.Value, location.Epoch.Value);
    }

    private bool MayRead(TopicId topic)
    {
        if (!services.Access.IsUsed) return true;
        if (_mayRead.TryGetValue(topic, out bool isAllowed)) return isAllowed;

        // An unknown topic passes this check, so that Find reports it as unknown.
        isAllowed = !services.Node.Metadata.TopicsById.TryGetValue(topic, out TopicImage? image)
            || services.Access.Allows(request.Connection.Client, AclOperation.Read, AclResourceType.Topic, image.Name);
        _mayRead[topic] = isAllowed;
        return isAllowed;
    }
}
