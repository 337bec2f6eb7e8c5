using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Client">The client's own name.</param>
/// <param name="Host">The host that the client connects from.</param>
/// <param name="Partitions">The partitions that the member reads; empty if other members read all of them.</param>
internal sealed record MemberRow(string Id, string Client, string Host, IReadOnlyList<TopicPartition> Partitions)
{
    /// <summary>During a rebalance: the ids of the first few members that this one waits for.</summary>
    public IReadOnlyList<string> WaitsFor { get; init; } = [];
}

/// <summary>The state and the members of a group. Each kind of group describes them in its own way.</summary>
/// <param name="Kind">One of the constants.</param>
internal sealed record GroupRoster(string Kind, string State, IReadOnlyList<MemberRow> Members)
{
    public const string Classic = "classic";
    public const string Consumer = "consumer";
    public const string Share = "share";
    public const string Streams = "streams";

    private const int WaitsForMax = 5;

    public static GroupRoster Of(DescribeGroupsResponse.DescribedGroup group)
    {
        bool isConsumerGroup = group.ProtocolType == "consumer"; // Other types do not assign partitions.
        MemberRow[] members =
        [
            .. group.Members.Select(member => new MemberRow(
                member.MemberId, member.ClientId, member.ClientHost, isConsumerGroup ? PartitionsOf(member.MemberAssignment) : [])),
        ];
        if (group.GroupState != "PreparingRebalance") return new(Classic, group.GroupState, members);

        // The answer does not say which members have joined again. But new members wait for those that still have partitions.
        string[] owners = [.. members.Where(member => member.Partitions.Count > 0).Take(WaitsForMax).Select(member => member.Id)];
        return new(Classic, group.GroupState, [.. members.Select(one => one.Partitions.Count > 0 ? one : one with { WaitsFor = owners })]);
    }

    public static GroupRoster Of(ConsumerGroupDescribeResponse.DescribedGroup group)
    {
        return new(Consumer, group.GroupState, WithWaits(
        [
            .. group.Members.Select(member => new MemberState(
                new MemberRow(member.MemberId, member.ClientId, member.ClientHost, Of(member.Assignment)), Of(member.TargetAssignment),
                IsBehind: member.MemberEpoch >= 0 && member.MemberEpoch < group.AssignmentEpoch)),
        ]));

        static TopicPartition[] Of(ConsumerGroupDescribeResponse.Assignment assignment) =>
            [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(one => new TopicPartition(topic.TopicName, one)))];
    }

    public static GroupRoster Of(ShareGroupDescribeResponse.DescribedGroup group) => new(Share, group.GroupState,
    [
        .. group.Members.Select(member => new MemberRow(member.MemberId, member.ClientId, member.ClientHost,
        [
            .. member.Assignment.TopicPartitions.SelectMany(topic =>
                topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition))),
        ])),
    ]);

    /// <summary>A streams group assigns tasks. Task N of a subtopology reads partition N of each of its source topics.</summary>
    public static GroupRoster Of(StreamsGroupDescribeResponse.DescribedGroup group)
    {
        ILookup<string, string> sources = (group.Topology?.Subtopologies ?? [])
            .SelectMany(
                part => part.SourceTopics.Concat(part.RepartitionSourceTopics.Select(topic => topic.Name)),
                (part, topic) => (part.SubtopologyId, Topic: topic))
            .ToLookup(one => one.SubtopologyId, one => one.Topic);
        return new(Streams, group.GroupState, WithWaits(
        [
            .. group.Members.Select(member => new MemberState(
                new MemberRow(member.MemberId, member.ClientId, member.ClientHost, Of(member.Assignment)), Of(member.TargetAssignment),
                IsBehind: member.MemberEpoch >= 0 && member.MemberEpoch < group.AssignmentEpoch)),
        ]));

        TopicPartition[] Of(StreamsGroupDescribeResponse.Assignment assignment) =>
        [
            .. from tasks in assignment.ActiveTasks
               from topic in sources[tasks.SubtopologyId]
               from partition in tasks.Partitions
               select new TopicPartition(topic, partition),
        ];
    }

    /// <summary>
    /// A member waits for the owners of the partitions that it is to get. Once an owner has been told to give a partition up, the answer no
    /// longer names that owner. The owner is then one of the members whose epoch is behind.
    /// </summary>
    private static MemberRow[] WithWaits(MemberState[] members)
    {
        Dictionary<TopicPartition, string> owners = [];
        foreach (MemberState member in members)
        {
            foreach (TopicPartition partition in member.Row.Partitions) owners[partition] = member.Row.Id;
        }

        // Takes one more than the limit, because each member is removed from its own list below.
        string[] behind = [.. members.Where(member => member.IsBehind).Take(WaitsForMax + 1).Select(member => member.Row.Id)];
        return [.. members.Select(member => member.Row with { WaitsFor = [.. AwaitedBy(member).Take(WaitsForMax)] })];

        IEnumerable<string> AwaitedBy(MemberState member) =>
            member.Target.SelectMany(PossibleOwnersOf).Where(id => id != member.Row.Id).Distinct();

        string[] PossibleOwnersOf(TopicPartition partition) => owners.TryGetValue(partition, out string? owner) ? [owner] : behind;
    }

    // Clients write the assignment, and the broker does not check it.
    private static IReadOnlyList<TopicPartition> PartitionsOf(ReadOnlyMemory<byte> assignment)
    {
        try
        {
            return RangeAssignor.PartitionsOf(assignment);
        }
        catch (ProtocolException)
        {
            return [];
        }
    }

    private sealed record MemberState(MemberRow Row, TopicPartition[] Target, bool IsBehind);
}
