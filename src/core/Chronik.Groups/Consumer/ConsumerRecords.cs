using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Writes and reads the log records of consumer groups. Each regular expression has a record with its matching topics.</summary>
/// <remarks>
/// The constants are Kafka's record types. A group has one record for its epoch (<c>GroupType</c>) and one for its assignment epoch. Each
/// member has three: its metadata (<c>MemberType</c>), its target assignment, and its current assignment.
/// </remarks>
internal sealed class ConsumerRecords()
    : ImageRecords<ConsumerGroup, ConsumerMember>(new(GroupType, AssignmentType, MemberType, TargetType, CurrentType, ExpressionType))
{
    public static readonly ConsumerRecords Instance = new();

    private const short GroupType = 3;
    private const short MemberType = 5;
    private const short AssignmentType = 6;
    private const short TargetType = 7;
    private const short CurrentType = 8;
    private const short ExpressionType = 16;

    /// <summary>Only Kafka reads this. This coordinator derives a member's state from its partitions.</summary>
    private enum MemberState
    {
        Stable = 0,
        MustRevoke = 1,
        WaitsForPartitions = 2,
    }

    public override ConsumerGroup? Apply(ConsumerGroup group, GroupRecordKey key, ReadOnlyMemory<byte>? value) =>
        key.Type == ExpressionType && value is null
            ? group with { Expressions = group.Expressions.Remove(key.Item!) }
            : base.Apply(group, key, value);

    protected override IEnumerable<string?> OtherItems(ConsumerGroup group) => group.Expressions.Keys;

    protected override IEnumerable<CoordinatorRecord> OtherChanges(GroupRecordKey key, ConsumerGroup before, ConsumerGroup after)
    {
        if (ReferenceEquals(before.Expressions, after.Expressions)) yield break;
        foreach (string expression in before.Expressions.Keys)
            if (!after.Expressions.ContainsKey(expression))
                yield return (key with { Item = expression }).Tombstone();
        foreach ((string expression, ResolvedTopics found) in after.Expressions)
        {
            if (before.Expressions.GetValueOrDefault(expression) == found) continue;
            yield return (key with { Item = expression }).ToRecord(
                new ConsumerGroupRegularExpressionValue { Topics = [.. found.Topics], Timestamp = found.AtMs });
        }
    }

    protected override CoordinatorRecord Write(GroupRecordKey key, ConsumerGroup group) => key.Type == GroupType
        ? key.ToRecord(new ConsumerGroupMetadataValue { Epoch = group.Epoch, MetadataHash = group.TopicsHash })
        : key.ToRecord(new ConsumerGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });

    protected override ConsumerGroup Read(ConsumerGroup group, GroupRecordKey key, ReadOnlyMemory<byte> bytes)
    {
        switch (key.Type)
        {
            case GroupType:
                ConsumerGroupMetadataValue epoch = CoordinatorRecords.DecodeValue<ConsumerGroupMetadataValue>(bytes);
                return group with { Epoch = epoch.Epoch, TopicsHash = epoch.MetadataHash };

            case AssignmentType:
                ConsumerGroupTargetAssignmentMetadataValue assignment =
                    CoordinatorRecords.DecodeValue<ConsumerGroupTargetAssignmentMetadataValue>(bytes);
                return group with { AssignmentEpoch = assignment.AssignmentEpoch, AssignedAtMs = assignment.AssignmentTimestamp };

            default:
                ConsumerGroupRegularExpressionValue found = CoordinatorRecords.DecodeValue<ConsumerGroupRegularExpressionValue>(bytes);
                ResolvedTopics topics = new(NameList.From(found.Topics), found.Timestamp);
                return group with { Expressions = group.Expressions.SetItem(key.Item!, topics) };
        }
    }

    protected override ConsumerMember NewMember(string id) => new() { Id = id };

    protected override bool Differs(short type, ConsumerMember known, ConsumerMember member) => type switch
    {
        MemberType => MetadataOnly(known) != MetadataOnly(member),
        TargetType => !known.Target.HasSamePartitions(member.Target),
        _ => known.Epoch != member.Epoch || known.PreviousEpoch != member.PreviousEpoch
            || !known.Assigned.Equals(member.Assigned) || !known.Revoked.Equals(member.Revoked),
    };

    protected override CoordinatorRecord Write(GroupRecordKey key, ConsumerMember member) => key.Type switch
    {
        MemberType => key.ToRecord(DetailsOf(member)),
        TargetType => key.ToRecord(TargetOf(member)),
        _ => key.ToRecord(CurrentOf(member)),
    };

    protected override ConsumerMember Read(ConsumerMember member, short type, ReadOnlyMemory<byte> bytes) => type switch
    {
        MemberType => ReadDetails(member, bytes),
        TargetType => ReadTarget(member, bytes),
        _ => ReadCurrent(member, bytes),
    };

    private static ConsumerMember MetadataOnly(ConsumerMember member) => member with
    {
        Epoch = 0,
        PreviousEpoch = 0,
        Assigned = PartitionSet.Empty,
        IsAcknowledged = false,
        Revoked = PartitionSet.Empty,
        Target = PartitionSet.Empty,
    };

    private static ConsumerGroupMemberMetadataValue DetailsOf(ConsumerMember member) => new()
    {
        InstanceId = member.InstanceId,
        RackId = member.RackId,
        ClientId = member.ClientId,
        ClientHost = member.ClientHost,
        SubscribedTopicNames = [.. member.Topics],
        SubscribedTopicRegex = member.Expression,
        RebalanceTimeoutMs = member.RebalanceTimeoutMs,
        ServerAssignor = member.Assignor,
        ClassicMemberMetadata = member.Classic is not { } classic ? null : new ConsumerGroupMemberMetadataValue.ClassicMember
        {
            SessionTimeoutMs = classic.SessionTimeoutMs,
            SupportedProtocols = classic.Protocols.ConvertAll(protocol =>
                new ConsumerGroupMemberMetadataValue.ClassicProtocol { Name = protocol.Name, Metadata = protocol.Metadata }),
        },
    };

    private static ConsumerMember ReadDetails(ConsumerMember member, ReadOnlyMemory<byte> value)
    {
        ConsumerGroupMemberMetadataValue body = CoordinatorRecords.DecodeValue<ConsumerGroupMemberMetadataValue>(value);
        return member with
        {
            InstanceId = body.InstanceId,
            RackId = body.RackId,
            ClientId = body.ClientId,
            ClientHost = body.ClientHost,
            Topics = NameList.From(body.SubscribedTopicNames),
            Expression = body.SubscribedTopicRegex,
            RebalanceTimeoutMs = body.RebalanceTimeoutMs,
            Assignor = body.ServerAssignor,
            Classic = body.ClassicMemberMetadata is not { } classic ? null : new ClassicClient(
                classic.SessionTimeoutMs,
                classic.SupportedProtocols.ConvertAll(protocol => new MemberProtocol(protocol.Name, protocol.Metadata.ToArray()))),
        };
    }

    private static ConsumerGroupTargetAssignmentMemberValue TargetOf(ConsumerMember member) => new()
    {
        TopicPartitions = member.Target.ByTopic((topic, numbers) =>
            new ConsumerGroupTargetAssignmentMemberValue.TopicPartition { TopicId = topic, Partitions = numbers }),
    };

    private static ConsumerMember ReadTarget(ConsumerMember member, ReadOnlyMemory<byte> value) => member with
    {
        Target = PartitionSet.From(CoordinatorRecords.DecodeValue<ConsumerGroupTargetAssignmentMemberValue>(value).TopicPartitions
            .SelectMany(topic => topic.Partitions.Select(partition => new PartitionId(new TopicId(topic.TopicId), partition)))),
    };

    private static ConsumerGroupCurrentMemberAssignmentValue CurrentOf(ConsumerMember member) => new()
    {
        MemberEpoch = member.Epoch,
        PreviousMemberEpoch = member.PreviousEpoch,
        State = (sbyte)StateOf(member),
        AssignedPartitions = Write(member.Assigned),
        PartitionsPendingRevocation = Write(member.Revoked),
    };

    private static MemberState StateOf(ConsumerMember member)
    {
        if (member.Revoked.Count > 0) return MemberState.MustRevoke;
        return member.IsReconciled ? MemberState.Stable : MemberState.WaitsForPartitions;
    }

    private static ConsumerMember ReadCurrent(ConsumerMember member, ReadOnlyMemory<byte> value)
    {
        ConsumerGroupCurrentMemberAssignmentValue body = CoordinatorRecords.DecodeValue<ConsumerGroupCurrentMemberAssignmentValue>(value);
        return member with
        {
            Epoch = body.MemberEpoch,
            PreviousEpoch = body.PreviousMemberEpoch,
            Assigned = Read(body.AssignedPartitions, body.MemberEpoch),
            Revoked = Read(body.PartitionsPendingRevocation, body.MemberEpoch),
        };
    }

    private static List<ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions> Write(PartitionSet partitions) =>
    [
        .. partitions.ByTopic().Select(topic => new ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions
        {
            TopicId = topic.Topic.Value,
            Partitions = [.. topic.Partitions.Select(partition => partition.Id.Partition)],
            AssignmentEpochs = [.. topic.Partitions.Select(partition => partition.Epoch)],
        }),
    ];

    /// <summary>Older records do not say at which epoch each partition was assigned. The member's epoch is used instead.</summary>
    private static PartitionSet Read(List<ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions> topics, int memberEpoch) =>
        PartitionSet.From(topics.SelectMany(topic => topic.Partitions.Select((partition, i) => new GrantedPartition(
            new PartitionId(new TopicId(topic.TopicId), partition), topic.AssignmentEpochs?[i] ?? memberEpoch))));
}
