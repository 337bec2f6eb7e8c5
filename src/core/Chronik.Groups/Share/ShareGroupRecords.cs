using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Writes and reads the log records of share groups.</summary>
/// <remarks>
/// The constants are Kafka's record types. The record of <c>PartitionsType</c> lists the partitions whose leaders have state for the group
/// (initialized) or have yet to confirm that (initializing). It has no field for the flag <c>ShareGroup.FromStart</c>, which the image
/// keeps in a partition's <c>Epoch</c>. So a partition with that flag is written to both lists.
/// </remarks>
internal sealed class ShareGroupRecords()
    : ImageRecords<ShareGroup, ShareGroupMember>(new(GroupType, AssignmentType, MemberType, TargetType, CurrentType, PartitionsType))
{
    public static readonly ShareGroupRecords Instance = new();

    private const short MemberType = 10;
    private const short GroupType = 11;
    private const short AssignmentType = 12;
    private const short TargetType = 13;
    private const short CurrentType = 14;
    private const short PartitionsType = 15;

    protected override IEnumerable<CoordinatorRecord> OtherChanges(GroupRecordKey key, ShareGroup before, ShareGroup after)
    {
        if (before.Initializing.Equals(after.Initializing) && before.Initialized.Equals(after.Initialized)) yield break;
        PartitionSet fromStart = PartitionSet.From(after.Initializing.Where(partition => partition.Epoch == ShareGroup.FromStart));
        yield return key.ToRecord(new ShareGroupStatePartitionMetadataValue
        {
            InitializingTopics = Write(after.Initializing, after.ComparedWith),
            InitializedTopics = Write(after.Initialized.Union(fromStart), after.ComparedWith),
        });
    }

    protected override CoordinatorRecord Write(GroupRecordKey key, ShareGroup group) => key.Type == GroupType
        ? key.ToRecord(new ShareGroupMetadataValue { Epoch = group.Epoch, MetadataHash = group.TopicsHash })
        : key.ToRecord(new ShareGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });

    protected override ShareGroup Read(ShareGroup group, GroupRecordKey key, ReadOnlyMemory<byte> bytes)
    {
        switch (key.Type)
        {
            case GroupType:
                ShareGroupMetadataValue epoch = CoordinatorRecords.DecodeValue<ShareGroupMetadataValue>(bytes);
                return group with { Epoch = epoch.Epoch, TopicsHash = epoch.MetadataHash };

            case AssignmentType:
                ShareGroupTargetAssignmentMetadataValue assignment =
                    CoordinatorRecords.DecodeValue<ShareGroupTargetAssignmentMetadataValue>(bytes);
                return group with { AssignmentEpoch = assignment.AssignmentEpoch, AssignedAtMs = assignment.AssignmentTimestamp };

            default:
                ShareGroupStatePartitionMetadataValue partitions =
                    CoordinatorRecords.DecodeValue<ShareGroupStatePartitionMetadataValue>(bytes);
                PartitionSet initialized = PartitionSet.From(partitions.InitializedTopics.SelectMany(Read));
                PartitionSet initializing = PartitionSet.From(partitions.InitializingTopics.SelectMany(Read)
                    .Select(partition => new GrantedPartition(partition, initialized.Contains(partition) ? ShareGroup.FromStart : 0)));
                return group with { Initialized = initialized.Except(initializing), Initializing = initializing };
        }
    }

    protected override ShareGroupMember NewMember(string id) => new() { Id = id };

    protected override bool Differs(short type, ShareGroupMember known, ShareGroupMember member) => type switch
    {
        MemberType => MetadataOnly(known) != MetadataOnly(member),
        TargetType => !known.Target.Equals(member.Target),
        _ => known.Epoch != member.Epoch || known.PreviousEpoch != member.PreviousEpoch,
    };

    protected override CoordinatorRecord Write(GroupRecordKey key, ShareGroupMember member) => key.Type switch
    {
        MemberType => key.ToRecord(DetailsOf(member)),
        TargetType => key.ToRecord(TargetOf(member)),
        _ => key.ToRecord(CurrentOf(member)),
    };

    protected override ShareGroupMember Read(ShareGroupMember member, short type, ReadOnlyMemory<byte> bytes) => type switch
    {
        MemberType => ReadDetails(member, bytes),
        TargetType => ReadTarget(member, bytes),
        _ => ReadCurrent(member, bytes),
    };

    private static ShareGroupMemberMetadataValue DetailsOf(ShareGroupMember member) => new()
    {
        RackId = member.RackId,
        ClientId = member.ClientId,
        ClientHost = member.ClientHost,
        SubscribedTopicNames = [.. member.Topics],
    };

    private static ShareGroupTargetAssignmentMemberValue TargetOf(ShareGroupMember member) => new()
    {
        TopicPartitions = member.Target.ByTopic((topic, numbers) =>
            new ShareGroupTargetAssignmentMemberValue.TopicPartition { TopicId = topic, Partitions = numbers }),
    };

    private static ShareGroupCurrentMemberAssignmentValue CurrentOf(ShareGroupMember member) => new()
    {
        MemberEpoch = member.Epoch,
        PreviousMemberEpoch = member.PreviousEpoch,
        AssignedPartitions = member.Target.ByTopic((topic, numbers) =>
            new ShareGroupCurrentMemberAssignmentValue.TopicPartitions { TopicId = topic, Partitions = numbers }),
    };

    private static ShareGroupMember MetadataOnly(ShareGroupMember member) =>
        member with { Epoch = 0, PreviousEpoch = 0, Target = PartitionSet.Empty };

    private static ShareGroupMember ReadDetails(ShareGroupMember member, ReadOnlyMemory<byte> value)
    {
        ShareGroupMemberMetadataValue body = CoordinatorRecords.DecodeValue<ShareGroupMemberMetadataValue>(value);
        return member with
        {
            RackId = body.RackId,
            ClientId = body.ClientId,
            ClientHost = body.ClientHost,
            Topics = NameList.From(body.SubscribedTopicNames),
        };
    }

    private static ShareGroupMember ReadTarget(ShareGroupMember member, ReadOnlyMemory<byte> value) => member with
    {
        Target = PartitionSet.From(CoordinatorRecords.DecodeValue<ShareGroupTargetAssignmentMemberValue>(value).TopicPartitions
            .SelectMany(topic => topic.Partitions.Select(partition => new PartitionId(new TopicId(topic.TopicId), partition)))),
    };

    private static ShareGroupMember ReadCurrent(ShareGroupMember member, ReadOnlyMemory<byte> value)
    {
        ShareGroupCurrentMemberAssignmentValue body = CoordinatorRecords.DecodeValue<ShareGroupCurrentMemberAssignmentValue>(value);
        return member with { Epoch = body.MemberEpoch, PreviousEpoch = body.PreviousMemberEpoch };
    }

    private static List<ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo> Write(
        PartitionSet partitions, ITopicCatalogue? topics) =>
        partitions.ByTopic((topic, numbers) => new ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo
        {
            TopicId = topic,
            TopicName = topics?.FindTopic(new TopicId(topic))?.Name ?? "",
            Partitions = numbers,
        });

    private static IEnumerable<PartitionId> Read(ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo topic) =>
        topic.Partitions.Select(partition => new PartitionId(new TopicId(topic.TopicId), partition));
}
