using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>StreamsGroupDescribe.</summary>
internal sealed class StreamsDescriptions(GroupTable table)
{
    public void Describe(GroupCall call, StreamsGroupDescribeRequest request) =>
        table.Reply(call.Token, new StreamsGroupDescribeResponse { Groups = request.GroupIds.ConvertAll(Describe) });

    private StreamsGroupDescribeResponse.DescribedGroup Describe(string groupId) =>
        table.Find<StreamsMembership>(groupId, "streams", out KafkaError error, out string? message) is { } membership
            ? Describe(membership, table.Topics!)
            : new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    private static StreamsGroupDescribeResponse.DescribedGroup Describe(StreamsMembership membership, ITopicCatalogue topics) => new()
    {
        GroupId = membership.Id,
        GroupState = membership.Group.StateName,
        GroupEpoch = membership.Image.Epoch,
        AssignmentEpoch = membership.Image.AssignmentEpoch,
        Topology = membership.Image.Topology is { } topology ? Describe(topology, TopologyPlan.Of(topology, topics)) : null,
        Members = [.. membership.Image.Members.Values.Select(Describe)],
    };

    private static StreamsGroupDescribeResponse.Member Describe(StreamsMember member) => new()
    {
        MemberId = member.Id,
        MemberEpoch = member.Epoch,
        InstanceId = member.InstanceId,
        RackId = member.RackId,
        ClientId = member.ClientId,
        ClientHost = member.ClientHost,
        TopologyEpoch = member.TopologyEpoch,
        ProcessId = member.ProcessId,
        UserEndpoint = member.Endpoint is { } at ? new() { Host = at.Host, Port = (ushort)at.Port } : null,
        ClientTags = [.. member.Tags.Select(tag => new StreamsGroupDescribeResponse.KeyValue { Key = tag.Key, Value = tag.Value })],
        Assignment = Describe(member.Assigned),
        TargetAssignment = Describe(member.Target),
    };

    private static StreamsGroupDescribeResponse.Assignment Describe(TaskSets tasks)
    {
        return new() { ActiveTasks = Write(tasks.Active), StandbyTasks = Write(tasks.Standby) };

        static List<StreamsGroupDescribeResponse.TaskIds> Write(IEnumerable<StreamsTask> tasks) => TaskMessages.BySubtopology(
            tasks, (part, numbers) => new StreamsGroupDescribeResponse.TaskIds { SubtopologyId = part, Partitions = numbers });
    }

    /// <summary>Internal topics have the number of partitions that they need, or 0 while nothing says how many.</summary>
    private static StreamsGroupDescribeResponse.Topology Describe(StreamsGroupTopologyValue topology, TopologyPlan plan)
    {
        return new()
        {
            Epoch = topology.Epoch,
            Subtopologies = topology.Subtopologies.ConvertAll(part => new StreamsGroupDescribeResponse.Subtopology
            {
                SubtopologyId = part.SubtopologyId,
                SourceTopics = part.SourceTopics,
                RepartitionSinkTopics = part.RepartitionSinkTopics,
                StateChangelogTopics = part.StateChangelogTopics.ConvertAll(Write),
                RepartitionSourceTopics = part.RepartitionSourceTopics.ConvertAll(Write),
            }),
        };

        StreamsGroupDescribeResponse.TopicInfo Write(StreamsGroupTopologyValue.TopicInfo topic) => new()
        {
            Name = topic.Name,
            Partitions = plan.Internal.GetValueOrDefault(topic.Name),
            ReplicationFactor = topic.ReplicationFactor,
            TopicConfigs = topic.TopicConfigs.ConvertAll(
                config => new StreamsGroupDescribeResponse.KeyValue { Key = config.Key, Value = config.Value }),
        };
    }
}
