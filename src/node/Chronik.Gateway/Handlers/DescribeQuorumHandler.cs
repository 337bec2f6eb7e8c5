using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeQuorum: the state of the metadata's Raft group (KIP-595, KIP-836, KIP-853).</summary>
/// <remarks>Only the metadata log can be described, as in Kafka, although every partition is a Raft group here.</remarks>
internal sealed class DescribeQuorumHandler(GatewayServices services)
    : ApiHandler<DescribeQuorumRequest, DescribeQuorumResponse>(services, ApiKey.DescribeQuorum)
{
    protected override void Authorize(DescribeQuorumRequest body, RequestAccess<DescribeQuorumResponse> access) =>
        access.Require(AclOperation.Describe, AclResource.Cluster);

    protected override async ValueTask<DescribeQuorumResponse> HandleAsync(DescribeQuorumRequest body, Request request)
    {
        DescribeQuorumResponse response = new();
        LongAnswer answer = new(request);
        QuorumState? state = null;
        foreach (DescribeQuorumRequest.TopicData topic in body.Topics)
        {
            DescribeQuorumResponse.TopicData answered = new() { TopicName = topic.TopicName };
            foreach (DescribeQuorumRequest.PartitionData partition in topic.Partitions)
            {
                if (topic.TopicName != TopicNames.ClusterMetadata || partition.PartitionIndex != 0)
                {
                    answered.Partitions.Add(new()
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = (short)KafkaError.UnknownTopicOrPartition,
                        ErrorMessage = $"only partition 0 of {TopicNames.ClusterMetadata} can be described",
                    });
                    continue;
                }

                state ??= await Services.Node.DescribeMetadataQuorumAsync().ConfigureAwait(false);
                if (!state.Leader.IsSome) return Refused(KafkaError.NotLeaderOrFollower, "the metadata has no leader at the moment");
                answered.Partitions.Add(Describe(state));
                await answer.CountAsync(answered.Partitions[^1].Write).ConfigureAwait(false);
            }

            response.Topics.Add(answered);
        }

        if (state is not null) AddNodes(response, state, request.Connection);
        return response;
    }

    protected override DescribeQuorumResponse Failure(DescribeQuorumRequest body, Request request, KafkaError error) =>
        Refused(error, null);

    private DescribeQuorumResponse.PartitionData Describe(QuorumState state) => new()
    {
        PartitionIndex = 0,
        LeaderId = state.Leader.Value,
        LeaderEpoch = state.Epoch.Value,
        HighWatermark = state.HighWatermark.Value,
        CurrentVoters = [.. state.Voters.Select(Describe)],
        Observers = [.. state.Observers.Select(Describe)],
    };

    private DescribeQuorumResponse.ReplicaState Describe(QuorumReplica replica) => new()
    {
        ReplicaId = replica.Node.Value,
        ReplicaDirectoryId = Services.Node.Metadata.Brokers.TryGetValue(replica.Node, out BrokerImage? broker)
            ? broker.Directory
            : Guid.Empty,
        LogEndOffset = replica.LogEndOffset.Value,
        LastFetchTimestamp = replica.LastContactMs,
        LastCaughtUpTimestamp = replica.LastCaughtUpMs,
    };

    // All voters are brokers, so they have the brokers' addresses.
    private void AddNodes(DescribeQuorumResponse response, QuorumState state, KafkaConnection connection)
    {
        foreach (QuorumReplica voter in state.Voters)
        {
            if (connection.Brokers.Find(voter.Node) is not { } broker) continue;
            response.Nodes.Add(new()
            {
                NodeId = broker.Id.Value,
                Listeners = [new() { Name = connection.Listener.Name, Host = broker.Host, Port = (ushort)broker.Port }],
            });
        }
    }

    private static DescribeQuorumResponse Refused(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };
}
