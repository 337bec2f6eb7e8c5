using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>CreatePartitions: adds partitions to existing topics (KIP-195).</summary>
internal sealed class CreatePartitionsHandler(GatewayServices services)
    : ApiHandler<CreatePartitionsRequest, CreatePartitionsResponse>(services, ApiKey.CreatePartitions)
{
    private const short FirstVersionWithQuota = 3;

    protected override void Authorize(CreatePartitionsRequest body, RequestAccess<CreatePartitionsResponse> access) => access.Filter(
        body.Topics, AclOperation.Alter, topic => AclResource.Topic(topic.Name),
        (answer, topic, error) => answer.Results.Add(Describe(topic, error, null)));

    protected override async ValueTask<CreatePartitionsResponse> HandleAsync(CreatePartitionsRequest body, Request request)
    {
        (IReadOnlyList<CreatePartitionsRequest.CreatePartitionsTopic> topics,
            IReadOnlyList<CreatePartitionsRequest.CreatePartitionsTopic> throttled) = request.Connection.Quota.CountChanges(
                request, body.Topics, topic => body.ValidateOnly ? 0 : NewPartitions(topic), FirstVersionWithQuota);
        CreatePartitions command = new([.. topics.Select(Read)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false);
        CreatePartitionsResponse response = new();
        for (int i = 0; i < results.Count; i++) response.Results.Add(Describe(topics[i], results[i].Error, results[i].Message));
        foreach (CreatePartitionsRequest.CreatePartitionsTopic topic in throttled)
            response.Results.Add(Describe(topic, KafkaError.ThrottlingQuotaExceeded, null));
        return response;
    }

    protected override CreatePartitionsResponse Failure(CreatePartitionsRequest body, Request request, KafkaError error) =>
        new() { Results = [.. body.Topics.Select(topic => Describe(topic, error, null))] };

    private int NewPartitions(CreatePartitionsRequest.CreatePartitionsTopic topic) =>
        Services.Node.Metadata.Topics.TryGetValue(topic.Name, out TopicImage? known) ? topic.Count - known.Partitions.Length : 0;

    private static MorePartitions Read(CreatePartitionsRequest.CreatePartitionsTopic topic) =>
        new(
            topic.Name,
            topic.Count,
            topic.Assignments?.ConvertAll<IReadOnlyList<NodeId>>(assignment => [.. assignment.BrokerIds.Select(id => new NodeId(id))]));

    private static CreatePartitionsResponse.CreatePartitionsTopicResult Describe(
        CreatePartitionsRequest.CreatePartitionsTopic topic, KafkaError error, string? message) =>
        new() { Name = topic.Name, ErrorCode = (short)error, ErrorMessage = message };
}
