using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// AlterPartitionReassignments: starts or cancels moves of partitions to other brokers (KIP-455). The answer comes once the moves are
/// recorded. <see cref="ListPartitionReassignmentsHandler"/> shows their progress.
/// </summary>
internal sealed class AlterPartitionReassignmentsHandler(GatewayServices services)
    : ApiHandler<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(services, ApiKey.AlterPartitionReassignments)
{
    protected override void Authorize(AlterPartitionReassignmentsRequest body, RequestAccess<AlterPartitionReassignmentsResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<AlterPartitionReassignmentsResponse> HandleAsync(
        AlterPartitionReassignmentsRequest body, Request request)
    {
        // The command and its results would repeat the name for each partition.
        if (body.Topics.Exists(topic => topic.Name.Length > TopicNames.MaxLength))
            return Answer(body, [], KafkaError.InvalidTopicException, $"A topic's name has at most {TopicNames.MaxLength} characters.");
        List<Reassignment> items =
        [
            .. body.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new Reassignment(topic.Name, partition.PartitionIndex, partition.Replicas?.ConvertAll(id => new NodeId(id))))),
        ];
        if (items.Count == 0) return Answer(body, [], KafkaError.None, null);
        try
        {
            AlterReassignments command = new(items, body.AllowReplicationFactorChange);
            IReadOnlyList<ItemResult> results =
                await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false);
            return Answer(body, results, KafkaError.None, null);
        }
        catch (MetadataAppendException e)
        {
            return Answer(body, [], e.Error, e.Message);
        }
    }

    protected override AlterPartitionReassignmentsResponse Failure(
        AlterPartitionReassignmentsRequest body, Request request, KafkaError error) => Answer(body, [], error, null);

    /// <summary>With an error for the whole request, each partition gets that error.</summary>
    private static AlterPartitionReassignmentsResponse Answer(
        AlterPartitionReassignmentsRequest body, IReadOnlyList<ItemResult> results, KafkaError error, string? message)
    {
        int next = 0;
        return new AlterPartitionReassignmentsResponse
        {
            AllowReplicationFactorChange = body.AllowReplicationFactorChange,
            ErrorCode = (short)error,
            ErrorMessage = message,
            Responses =
            [
                .. body.Topics.Select(topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
                {
                    Name = topic.Name,
                    Partitions = topic.Partitions.ConvertAll(partition => Describe(partition.PartitionIndex)),
                }),
            ],
        };

        AlterPartitionReassignmentsResponse.ReassignablePartitionResponse Describe(int partition)
        {
            ItemResult result = next < results.Count ? results[next++] : new ItemResult(error, message);
            return new() { PartitionIndex = partition, ErrorCode = (short)result.Error, ErrorMessage = result.Message };
        }
    }
}
