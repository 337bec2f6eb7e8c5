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

        // One topic after the other, so that a long request does not flood the partitions' leaders.
        List<string?> obstacles = [];
        foreach (CreatePartitionsRequest.CreatePartitionsTopic topic in topics)
            obstacles.Add(await WhyNotGrowAsync(topic).ConfigureAwait(false));
        CreatePartitions command = new([.. topics.Where((_, i) => obstacles[i] is null).Select(Read)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false);
        CreatePartitionsResponse response = new();
        for (int i = 0, decided = 0; i < topics.Count; i++)
        {
            ItemResult result = obstacles[i] is { } obstacle ? new ItemResult(KafkaError.PolicyViolation, obstacle) : results[decided++];
            response.Results.Add(Describe(topics[i], result.Error, result.Message));
        }

        foreach (CreatePartitionsRequest.CreatePartitionsTopic topic in throttled)
            response.Results.Add(Describe(topic, KafkaError.ThrottlingQuotaExceeded, null));
        return response;
    }

    protected override CreatePartitionsResponse Failure(CreatePartitionsRequest body, Request request, KafkaError error) =>
        new() { Results = [.. body.Topics.Select(topic => Describe(topic, error, null))] };

    private Task<string?> WhyNotGrowAsync(CreatePartitionsRequest.CreatePartitionsTopic topic)
    {
        MetadataImage image = Services.Node.Metadata;
        TopicImage? known = image.Topics.GetValueOrDefault(topic.Name);
        return topic.Count > known?.Partitions.Length && Services.OrderedQueues is { } queues
            ? queues.WhyNotGrowAsync(image, known)
            : Task.FromResult<string?>(null);
    }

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
