using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// OffsetForLeaderEpoch: the end of the requested epoch, or of the largest one before it. Readers use it to detect lost records (KIP-320).
/// </summary>
internal sealed class OffsetForLeaderEpochHandler(GatewayServices services)
    : ApiHandler<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>(services, ApiKey.OffsetForLeaderEpoch)
{
    protected override void Authorize(OffsetForLeaderEpochRequest body, RequestAccess<OffsetForLeaderEpochResponse> access)
    {
        if (access.Allows(AclOperation.ClusterAction, AclResource.Cluster, isAudited: false)) return;
        access.Filter(
            body.Topics, AclOperation.Describe, topic => AclResource.Topic(topic.Topic),
            (answer, topic, error) => answer.Topics.Add(Answer(topic, (_, asked) => Refused(asked, error))));
    }

    protected override ValueTask<OffsetForLeaderEpochResponse> HandleAsync(OffsetForLeaderEpochRequest body, Request request) =>
        new(Answer(body, Find));

    protected override OffsetForLeaderEpochResponse Failure(OffsetForLeaderEpochRequest body, Request request, KafkaError error) =>
        Answer(body, (_, asked) => Refused(asked, error));

    private static OffsetForLeaderEpochResponse Answer(
        OffsetForLeaderEpochRequest body,
        Func<string, OffsetForLeaderEpochRequest.OffsetForLeaderPartition, OffsetForLeaderEpochResponse.EpochEndOffset> find) =>
        new() { Topics = body.Topics.ConvertAll(topic => Answer(topic, find)) };

    private static OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult Answer(
        OffsetForLeaderEpochRequest.OffsetForLeaderTopic topic,
        Func<string, OffsetForLeaderEpochRequest.OffsetForLeaderPartition, OffsetForLeaderEpochResponse.EpochEndOffset> find) =>
        new() { Topic = topic.Topic, Partitions = topic.Partitions.ConvertAll(asked => find(topic.Topic, asked)) };

    private OffsetForLeaderEpochResponse.EpochEndOffset Find(string topic, OffsetForLeaderEpochRequest.OffsetForLeaderPartition asked)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(topic, asked.Partition);
        if (partition is null) return Refused(asked, error);
        PartitionView view = partition.View;
        error = view.CheckLeader(asked.CurrentLeaderEpoch);
        if (error != KafkaError.None) return Refused(asked, error);
        (LeaderEpoch epoch, KafkaOffset end) = partition.EpochEnds.Find(view, new LeaderEpoch(asked.LeaderEpoch));
        return new() { Partition = asked.Partition, LeaderEpoch = epoch.Value, EndOffset = end.Value };
    }

    private static OffsetForLeaderEpochResponse.EpochEndOffset Refused(
        OffsetForLeaderEpochRequest.OffsetForLeaderPartition asked, KafkaError error) =>
        new() { Partition = asked.Partition, ErrorCode = (short)error };
}
