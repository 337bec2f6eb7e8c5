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

/// <summary>DeleteRecords: deletes all records before an offset (KIP-107); -1 means the high watermark.</summary>
internal sealed class DeleteRecordsHandler(GatewayServices services)
    : ApiHandler<DeleteRecordsRequest, DeleteRecordsResponse>(services, ApiKey.DeleteRecords)
{
    protected override void Authorize(DeleteRecordsRequest body, RequestAccess<DeleteRecordsResponse> access) => access.Filter(
        body.Topics, AclOperation.Delete, topic => AclResource.Topic(topic.Name),
        (answer, topic, error) => answer.Topics.Add(Refused(topic, error)));

    protected override async ValueTask<DeleteRecordsResponse> HandleAsync(DeleteRecordsRequest body, Request request)
    {
        // The backup may use half of the timeout, so that the deletion keeps at least the other half.
        TimeSpan copyTime = TimeSpan.FromMilliseconds(body.TimeoutMs / 2);
        return new() { Topics = [.. await Task.WhenAll(body.Topics.Select(DeleteInTopicAsync)).ConfigureAwait(false)] };

        async Task<DeleteRecordsResponse.DeleteRecordsTopicResult> DeleteInTopicAsync(DeleteRecordsRequest.DeleteRecordsTopic topic)
        {
            IEnumerable<Task<DeleteRecordsResponse.DeleteRecordsPartitionResult>> work =
                topic.Partitions.Select(asked => DeleteAsync(topic.Name, asked, copyTime));
            return new() { Name = topic.Name, Partitions = [.. await Task.WhenAll(work).ConfigureAwait(false)] };
        }
    }

    protected override DeleteRecordsResponse Failure(DeleteRecordsRequest body, Request request, KafkaError error) =>
        new() { Topics = body.Topics.ConvertAll(topic => Refused(topic, error)) };

    private async Task<DeleteRecordsResponse.DeleteRecordsPartitionResult> DeleteAsync(
        string topic, DeleteRecordsRequest.DeleteRecordsPartition asked, TimeSpan copyTime)
    {
        if (TopicNames.IsInternal(topic)) return Describe(asked, KafkaError.InvalidTopicException, KafkaOffset.Unknown);
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(topic, asked.PartitionIndex);
        if (partition is null) return Describe(asked, error, KafkaOffset.Unknown);
        if (!partition.View.IsLeader) return Describe(asked, KafkaError.NotLeaderOrFollower, KafkaOffset.Unknown);
        if (asked.Offset < KafkaOffset.Unknown.Value) return Describe(asked, KafkaError.OffsetOutOfRange, KafkaOffset.Unknown);
        // A compacted topic keeps the last record of each key forever, unless it also deletes old records.
        if (partition.View.Config is { IsCompacted: true, IsDeleted: false })
            return Describe(asked, KafkaError.PolicyViolation, KafkaOffset.Unknown);
        KafkaOffset before = await Services.Node.CopyBeforeDeletionAsync(partition, new(asked.Offset), copyTime).ConfigureAwait(false);
        DeleteRecordsResult result = await partition.DeleteRecordsAsync(before).ConfigureAwait(false);
        return Describe(asked, result.Error, result.LowWatermark);
    }

    private static DeleteRecordsResponse.DeleteRecordsTopicResult Refused(
        DeleteRecordsRequest.DeleteRecordsTopic topic, KafkaError error) =>
        new() { Name = topic.Name, Partitions = topic.Partitions.ConvertAll(asked => Describe(asked, error, KafkaOffset.Unknown)) };

    private static DeleteRecordsResponse.DeleteRecordsPartitionResult Describe(
        DeleteRecordsRequest.DeleteRecordsPartition asked, KafkaError error, KafkaOffset lowWatermark) =>
        new() { PartitionIndex = asked.PartitionIndex, ErrorCode = (short)error, LowWatermark = lowWatermark.Value };
}
