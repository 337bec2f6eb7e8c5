using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Network;

/// <summary>
/// The memory that a request reserves before it starts, for the part of its answer that grows with the cluster. The part that grows with
/// the request is counted by its elements.
/// </summary>
/// <remarks>
/// An answer of unknown size reserves a fixed share, which limits how many are built at once. Its real size counts as soon as it is known.
/// </remarks>
internal static class AnswerEstimate
{
    /// <summary>An element of a request or an answer: its object, its encoding, and its part of the handler's work. Estimated.</summary>
    public const int BytesPerElement = 256;

    // All settings of a topic. An answer that waits halfway keeps memory from others, so this should seldom be too little.
    private const int BytesPerSettings = 40 * BytesPerElement;

    public static long Of(IRequestMessage body, GatewayServices services) => body switch
    {
        ProduceRequest => 0,
        FetchRequest fetch => ResponseSender.BufferBytes // At once, so that a fetch from files waits only one turn.
            + Elements(fetch.SessionId == 0 ? 0 : services.Sessions.FindAndTouch(fetch.SessionId)?.Count ?? 0),
        MetadataRequest metadata => Elements(CountPartitions(metadata, services.Node.Metadata)),
        CreateTopicsRequest create => (long)create.Topics.Count * BytesPerSettings,
        DescribeConfigsRequest configs => (long)configs.Resources.Count(one => one.ConfigurationKeys is not [_, ..]) * BytesPerSettings,
        DescribeTopicPartitionsRequest => Elements(services.Limits.DescribePartitions),
        OffsetFetchRequest offsets when offsets.Topics is null || offsets.Groups.Exists(group => group.Topics is null) => Unknown(services),
        DescribeGroupsRequest or ConsumerGroupDescribeRequest or ShareGroupDescribeRequest or StreamsGroupDescribeRequest
            or DescribeShareGroupOffsetsRequest or ListGroupsRequest or DescribeTransactionsRequest or ListTransactionsRequest
            or DescribeProducersRequest or DescribeWaitingRequest or DescribeLogDirsRequest or ListConfigResourcesRequest
            or DescribeAclsRequest or DeleteAclsRequest or DescribeClientQuotasRequest or DescribeUserScramCredentialsRequest
            or DescribeDelegationTokenRequest or ListPartitionReassignmentsRequest or ElectLeadersRequest => Unknown(services),
        _ => 0,
    };

    /// <summary>A topic that a request names twice is answered once. An id counts before a name.</summary>
    public static (Guid Id, string? Name) KeyOf(MetadataRequest.MetadataRequestTopic topic) =>
        (topic.TopicId, topic.TopicId == Guid.Empty ? topic.Name : null);

    private static long Elements(long count) => count * BytesPerElement;

    private static long Unknown(GatewayServices services) => services.Limits.MaxAnswerMemory / 64;

    private static long CountPartitions(MetadataRequest request, MetadataImage image)
    {
        if (request.Topics is null) return image.Topics.Values.Sum(topic => 1L + topic.Partitions.Length);
        long partitions = 0;
        foreach ((Guid id, string? name) in request.Topics.Select(KeyOf).Distinct())
        {
            TopicImage? topic = image.TopicsById.GetValueOrDefault(new TopicId(id)) ?? image.Topics.GetValueOrDefault(name ?? "");
            partitions += topic?.Partitions.Length ?? 0;
        }

        return partitions;
    }
}
