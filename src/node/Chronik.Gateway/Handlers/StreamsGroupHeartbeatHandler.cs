using System.Collections.Concurrent;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Topics;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// StreamsGroupHeartbeat: a member joins or leaves a streams group, or stays in it and gets its tasks (KIP-1071). Creates the internal
/// topics that the group misses, if the client may do that.
/// </summary>
internal sealed class StreamsGroupHeartbeatHandler(GatewayServices services)
    : GroupHandler<StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse>(services, ApiKey.StreamsGroupHeartbeat)
{
    private const sbyte MissingInternalTopics = 3;

    /// <summary>Groups whose topics are being created: all members hear of missing topics at about the same time.</summary>
    private readonly ConcurrentDictionary<string, bool> _creating = new(StringComparer.Ordinal);

    protected override void Authorize(StreamsGroupHeartbeatRequest body, RequestAccess<StreamsGroupHeartbeatResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        foreach (string topic in (body.Topology?.Subtopologies ?? []).SelectMany(TopicsOf).Distinct())
            if (!access.Require(AclOperation.Describe, AclResource.Topic(topic))) return;
    }

    protected override async ValueTask<StreamsGroupHeartbeatResponse> HandleAsync(StreamsGroupHeartbeatRequest body, Request request)
    {
        IEnumerable<string> topics = (body.Topology?.Subtopologies ?? []).SelectMany(TopicsOf);
        string? reason = topics.Select(RefusalOf).OfType<string>().FirstOrDefault();
        if (reason is not null)
            return new() { ErrorCode = (short)KafkaError.StreamsInvalidTopology, ErrorMessage = reason, Status = [] };
        StreamsGroupHeartbeatResponse response = await AskCoordinatorAsync(body.GroupId, body, request).ConfigureAwait(false);
        if (response.Status?.Find(entry => entry.StatusCode == MissingInternalTopics) is not { } status) return response;
        if (!_creating.TryAdd(body.GroupId, true)) return response;
        try
        {
            if (await CreateTopicsAsync(body.GroupId, request).ConfigureAwait(false) is { } problem) status.StatusDetail += $"; {problem}";
            request.PauseMs = 0; // Creating topics may have set a quota's pause. A member that pauses could lose its session.
        }
        finally
        {
            _creating.TryRemove(body.GroupId, out _);
        }

        return response;
    }

    private static IEnumerable<string> TopicsOf(StreamsGroupHeartbeatRequest.Subtopology part) =>
        part.SourceTopics.Concat(part.RepartitionSinkTopics)
            .Concat(part.RepartitionSourceTopics.Concat(part.StateChangelogTopics).Select(topic => topic.Name));

    private static string? RefusalOf(string topic) =>
        TopicNames.IsInternal(topic) ? $"A topology may not use the broker's topic {topic}." : TopicNames.Refusal(topic);

    /// <summary>Returns the reason when topics were not created.</summary>
    private async Task<string?> CreateTopicsAsync(string groupId, Request request)
    {
        StreamsGroupDescribeRequest describe = new() { GroupIds = [groupId] };
        IResponseMessage? answer =
            await Services.Node.AskGroupCoordinatorAsync(groupId, describe, version: 0, OriginOf(request)).ConfigureAwait(false);
        if (answer is not StreamsGroupDescribeResponse { Groups: [{ Topology.Subtopologies: { } parts }] }) return null;
        MetadataImage image = Services.Node.Metadata;
        NewTopic[] missing =
        [
            .. parts.SelectMany(part => part.RepartitionSourceTopics.Concat(part.StateChangelogTopics)).DistinctBy(topic => topic.Name)
                .Where(topic => topic.Partitions > 0 && !image.Topics.ContainsKey(topic.Name))
                .Select(NewTopicOf),
        ];
        if (missing.Length == 0) return null; // They exist, and the coordinator will soon know.
        IReadOnlyDictionary<string, ItemResult> refused =
            await new AutoTopicCreation(Services).CreateAsync(request, missing).ConfigureAwait(false);
        return refused.Values.FirstOrDefault()?.Message;
    }

    private static NewTopic NewTopicOf(StreamsGroupDescribeResponse.TopicInfo topic) => new()
    {
        Name = topic.Name,
        PartitionCount = topic.Partitions,
        ReplicationFactor = topic.ReplicationFactor > 0 ? topic.ReplicationFactor : -1, // -1: the broker's default.
        Configs = [.. topic.TopicConfigs.Select(config => KeyValuePair.Create(config.Key, (string?)config.Value))],
    };
}
