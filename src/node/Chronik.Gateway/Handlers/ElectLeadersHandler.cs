using Chronik.Broker.Leadership;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ElectLeaders: transfers leadership of partitions to their preferred replica, the first one (KIP-183, KIP-460).</summary>
/// <remarks>
/// Any node can serve it. An unclean election has no effect: a partition with a leader needs none, and without a leader only a replica with
/// every acknowledged record may lead, which is elected without a request.
/// </remarks>
internal sealed class ElectLeadersHandler(GatewayServices services)
    : ApiHandler<ElectLeadersRequest, ElectLeadersResponse>(services, ApiKey.ElectLeaders)
{
    private const sbyte Preferred = 0;
    private const sbyte Unclean = 1;
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMinutes(5);

    protected override void Authorize(ElectLeadersRequest body, RequestAccess<ElectLeadersResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<ElectLeadersResponse> HandleAsync(ElectLeadersRequest body, Request request)
    {
        // The message for each partition would repeat the name.
        if (body.TopicPartitions?.Exists(topic => topic.Topic.Length > TopicNames.MaxLength) == true)
            return Failure(body, request, KafkaError.InvalidTopicException);
        List<(string Topic, int Partition)> asked = Asked(body);
        ItemResult[] results = body.ElectionType switch
        {
            Preferred => await ElectAsync(asked, TimeoutOf(body)).ConfigureAwait(false),
            Unclean => [.. asked.Select(ElectUnclean)],
            sbyte type => [.. asked.Select(_ => new ItemResult(KafkaError.InvalidRequest, $"election type {type} is unknown"))],
        };
        ElectLeadersResponse response = new();
        for (int i = 0; i < asked.Count; i++)
        {
            // A request for all partitions gets only those that needed an election.
            if (body.TopicPartitions is null && results[i].Error == KafkaError.ElectionNotNeeded) continue;
            List<ElectLeadersResponse.ReplicaElectionResult> topics = response.ReplicaElectionResults;
            if (topics.Count == 0 || topics[^1].Topic != asked[i].Topic) topics.Add(new() { Topic = asked[i].Topic });
            topics[^1].PartitionResult.Add(new()
            {
                PartitionId = asked[i].Partition,
                ErrorCode = (short)results[i].Error,
                ErrorMessage = results[i].Message,
            });
        }

        return response;
    }

    protected override ElectLeadersResponse Failure(ElectLeadersRequest body, Request request, KafkaError error) =>
        new()
        {
            ErrorCode = (short)error,
            ReplicaElectionResults =
            [
                .. (body.TopicPartitions ?? []).Select(topic => new ElectLeadersResponse.ReplicaElectionResult
                {
                    Topic = topic.Topic,
                    PartitionResult = topic.Partitions.ConvertAll(partition => new ElectLeadersResponse.PartitionResult
                    {
                        PartitionId = partition, ErrorCode = (short)error,
                    }),
                }),
            ],
        };

    private static TimeSpan TimeoutOf(ElectLeadersRequest body) =>
        TimeSpan.FromMilliseconds(Math.Clamp(body.TimeoutMs, 0, LongestTimeout.TotalMilliseconds));

    private List<(string Topic, int Partition)> Asked(ElectLeadersRequest body) => body.TopicPartitions is { } named
        ? [.. named.SelectMany(topic => topic.Partitions.Select(partition => (topic.Topic, partition)))]
        : [.. Services.Node.Metadata.Topics.Values.SelectMany(
            topic => Enumerable.Range(0, topic.Partitions.Length).Select(partition => (topic.Name, partition)))];

    private ItemResult ElectUnclean((string Topic, int Partition) asked)
    {
        if (Services.Node.Metadata.Topics.GetValueOrDefault(asked.Topic) is not { } topic
            || Services.Node.Locate(topic.Id, asked.Partition) is not { } location)
            return Unknown(asked);
        return location.Leader.IsSome
            ? new ItemResult(KafkaError.ElectionNotNeeded, $"node {location.Leader} leads it")
            : new ItemResult(
                KafkaError.EligibleLeadersNotAvailable,
                "there are no unclean elections: a replica with every acknowledged record is elected as soon as a majority of the replicas "
                + "is available");
    }

    private static ItemResult Unknown((string Topic, int Partition) asked) =>
        new(KafkaError.UnknownTopicOrPartition, $"there is no partition {asked.Topic}-{asked.Partition}");

    private async Task<ItemResult[]> ElectAsync(List<(string Topic, int Partition)> asked, TimeSpan timeout)
    {
        MetadataImage image = Services.Node.Metadata;
        ItemResult[] results = new ItemResult[asked.Count];
        List<(int Item, LeaderMove Transfer)> transfers = [];
        for (int i = 0; i < asked.Count; i++)
        {
            (string name, int partition) = asked[i];
            if (!image.Topics.TryGetValue(name, out TopicImage? topic) || (uint)partition >= (uint)topic.Partitions.Length)
                results[i] = Unknown(asked[i]);
            else transfers.Add((i, new LeaderMove(topic.Id, partition, topic.Partitions[partition].Replicas[0])));
        }

        if (transfers.Count == 0) return results;
        IReadOnlyList<ItemResult> transferred =
            await Services.Node.MoveLeadersAsync([.. transfers.Select(entry => entry.Transfer)], timeout).ConfigureAwait(false);
        for (int i = 0; i < transfers.Count; i++)
        {
            // A partition without a leader elects one as soon as possible, without a request.
            ItemResult result = transferred[i];
            results[transfers[i].Item] = result.Error == KafkaError.LeaderNotAvailable
                ? new ItemResult(KafkaError.PreferredLeaderNotAvailable, result.Message)
                : result;
        }

        return results;
    }
}
