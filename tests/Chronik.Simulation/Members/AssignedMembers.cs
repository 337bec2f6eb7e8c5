using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Members;

/// <summary>A member with the consumer protocol. A static one keeps its partitions for the next process, until the run is calm.</summary>
internal sealed class SimConsumer(GroupClients clients, string? instance) : AssignedMember(clients, Group)
{
    public const string Group = "consumers";

    protected override (IRequestMessage Request, short Version) Leaving() =>
        Heartbeat(instance is null || Clients.IsCalm ? -1 : -2, isFull: false, null);

    protected override (IRequestMessage Request, short Version) Heartbeat(int epoch, bool isFull, IReadOnlyCollection<Work>? owned) => (
        new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = Id,
            MemberEpoch = epoch,
            InstanceId = instance,
            RebalanceTimeoutMs = isFull ? GroupClients.RebalanceMs : -1,
            SubscribedTopicNames = isFull ? Clients.Subscription : null,
            TopicPartitions = owned?.GroupBy(work => work.Topic, work => work.Partition)
                .Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionList { TopicId = topic.Key, Partitions = [.. topic] })
                .ToList(),
        },
        1);

    protected override (short Error, int Epoch, IEnumerable<Work>? Assigned) Read(IResponseMessage answer)
    {
        ConsumerGroupHeartbeatResponse heard = (ConsumerGroupHeartbeatResponse)answer;
        return (heard.ErrorCode, heard.MemberEpoch,
            heard.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions.Select(i => new Work(topic.TopicId, i))));
    }
}

/// <summary>A member of the share group. <see cref="ShareClient"/> reads the partitions that such members have.</summary>
internal sealed class SimShareMember(GroupClients clients) : AssignedMember(clients, ShareClient.GroupId)
{
    protected override (IRequestMessage Request, short Version) Heartbeat(int epoch, bool isFull, IReadOnlyCollection<Work>? owned) => (
        new ShareGroupHeartbeatRequest
        {
            GroupId = GroupId,
            MemberId = Id,
            MemberEpoch = epoch,
            SubscribedTopicNames = isFull ? [Topics.Data] : null,
        },
        1);

    protected override (short Error, int Epoch, IEnumerable<Work>? Assigned) Read(IResponseMessage answer)
    {
        ShareGroupHeartbeatResponse heard = (ShareGroupHeartbeatResponse)answer;
        return (heard.ErrorCode, heard.MemberEpoch,
            heard.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions.Select(i => new Work(topic.TopicId, i))));
    }
}

/// <summary>A thread of a Kafka Streams application that reads the orders, and keeps state.</summary>
internal sealed class SimStreamsThread(GroupClients clients, string process) : AssignedMember(clients, Group)
{
    public const string Group = "streams";

    private static readonly StreamsGroupHeartbeatRequest.Subtopology Part = new()
    {
        SubtopologyId = "0",
        SourceTopics = [GroupClients.Orders],
        StateChangelogTopics = [new() { Name = GroupClients.Changelog }],
    };

    public string Process => process;

    protected override bool AcknowledgesRepetitions => false;

    /// <summary>Like Kafka's client, it says everything only when it joins. After a lost answer it repeats just its tasks.</summary>
    protected override (IRequestMessage Request, short Version) Heartbeat(int epoch, bool isFull, IReadOnlyCollection<Work>? owned)
    {
        return (
            new StreamsGroupHeartbeatRequest
            {
                GroupId = Group,
                MemberId = Id,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = epoch == 0 ? GroupClients.RebalanceMs : -1,
                ProcessId = epoch == 0 ? process : null,
                Topology = epoch == 0 ? new() { Subtopologies = [Part] } : null,
                ActiveTasks = Tasks(areStandbys: false),
                StandbyTasks = Tasks(areStandbys: true),
                WarmupTasks = owned is null ? null : [],
            },
            0);

        List<StreamsGroupHeartbeatRequest.TaskIds>? Tasks(bool areStandbys) => owned?.Where(work => work.IsStandby == areStandbys)
            .GroupBy(_ => Part.SubtopologyId, work => work.Partition)
            .Select(part => new StreamsGroupHeartbeatRequest.TaskIds { SubtopologyId = part.Key, Partitions = [.. part] }).ToList();
    }

    protected override (short Error, int Epoch, IEnumerable<Work>? Assigned) Read(IResponseMessage answer)
    {
        StreamsGroupHeartbeatResponse heard = (StreamsGroupHeartbeatResponse)answer;
        IEnumerable<Work>? active = Tasks(heard.ActiveTasks, areStandbys: false);
        return (heard.ErrorCode, heard.MemberEpoch, active?.Concat(Tasks(heard.StandbyTasks, areStandbys: true)!));

        static IEnumerable<Work>? Tasks(List<StreamsGroupHeartbeatResponse.TaskIds>? tasks, bool areStandbys) =>
            tasks?.SelectMany(part => part.Partitions).Select(partition => new Work(Guid.Empty, partition, areStandbys));
    }
}
