using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Records of <c>__consumer_offsets</c> in Kafka's format, in the versions that Kafka 4.3 writes: 4 for offsets (1 if the client asked for
/// an expiry), 3 for group metadata. Reads older versions, too.
/// </summary>
internal static class GroupRecords
{
    /// <summary>Approximate bytes of an offset's record without names and text.</summary>
    public const int OffsetOverhead = 48;

    private const short OffsetVersion = 4;
    private const short ExpiringOffsetVersion = 1;
    private const short MetadataVersion = 3;

    public static CoordinatorRecord Offset(string groupId, TopicPartition partition, CommittedOffset offset)
    {
        short version = offset.ExpiresAtMs >= 0 ? ExpiringOffsetVersion : OffsetVersion;
        OffsetCommitValue value = new()
        {
            Offset = offset.Offset.Value,
            LeaderEpoch = offset.LeaderEpoch.Value,
            Metadata = offset.Metadata,
            CommitTimestamp = offset.CommittedAtMs,
            ExpireTimestamp = offset.ExpiresAtMs,
            TopicId = offset.TopicId.Value,
        };
        return new CoordinatorRecord(OffsetKey(groupId, partition), CoordinatorRecords.EncodeValue(value, version));
    }

    public static CoordinatorRecord OffsetTombstone(string groupId, TopicPartition partition) => new(OffsetKey(groupId, partition), null);

    public static CoordinatorRecord Metadata(string groupId, byte[] value) => new(MetadataKey(groupId), value);

    public static CoordinatorRecord MetadataTombstone(string groupId) => new(MetadataKey(groupId), null);

    /// <summary>The group's current metadata; <paramref name="assignments"/> replace those of the members.</summary>
    public static CoordinatorRecord Metadata(ClassicMembership group, Dictionary<string, byte[]>? assignments)
    {
        GroupMetadataValue value = new()
        {
            ProtocolType = group.ProtocolType ?? "",
            Generation = group.Generation,
            Protocol = group.ProtocolName,
            Leader = group.LeaderId,
            CurrentStateTimestamp = group.StateSinceMs,
        };
        foreach (GroupMember member in group.Members.Values)
        {
            value.Members.Add(new GroupMetadataValue.MemberMetadata
            {
                MemberId = member.Id,
                GroupInstanceId = member.InstanceId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                RebalanceTimeout = member.RebalanceTimeoutMs,
                SessionTimeout = member.SessionTimeoutMs,
                Subscription = member.MetadataOf(group.ProtocolName),
                Assignment = assignments is null ? member.Assignment : assignments.GetValueOrDefault(member.Id, []),
            });
        }

        return Metadata(group.Id, CoordinatorRecords.EncodeValue(value, MetadataVersion));
    }

    public static bool TryReadOffsetKey(ReadOnlyMemory<byte> key, out string groupId, out TopicPartition partition)
    {
        short type = CoordinatorRecords.TypeOf(key.Span);
        if (type == OffsetCommitKey.RecordType)
        {
            OffsetCommitKey body = CoordinatorRecords.DecodeKey<OffsetCommitKey>(key);
            groupId = body.Group;
            partition = new TopicPartition(body.Topic, body.Partition);
            return true;
        }

        if (type == LegacyOffsetCommitKey.RecordType)
        {
            LegacyOffsetCommitKey body = CoordinatorRecords.DecodeKey<LegacyOffsetCommitKey>(key);
            groupId = body.Group;
            partition = new TopicPartition(body.Topic, body.Partition);
            return true;
        }

        groupId = "";
        partition = default;
        return false;
    }

    public static CommittedOffset ReadOffset(ReadOnlyMemory<byte> value)
    {
        OffsetCommitValue body = CoordinatorRecords.DecodeValue<OffsetCommitValue>(value);
        return new CommittedOffset(
            new KafkaOffset(body.Offset), new LeaderEpoch(body.LeaderEpoch), body.Metadata, body.CommitTimestamp, body.ExpireTimestamp,
            new TopicId(body.TopicId));
    }

    public static bool TryReadMetadataKey(ReadOnlyMemory<byte> key, out string groupId)
    {
        bool isMetadata = CoordinatorRecords.TypeOf(key.Span) == GroupMetadataKey.RecordType;
        groupId = isMetadata ? CoordinatorRecords.DecodeKey<GroupMetadataKey>(key).Group : "";
        return isMetadata;
    }

    /// <summary>Fills a new membership from a record's value. Its members have only the protocol that was chosen.</summary>
    public static void ReadMetadata(ReadOnlyMemory<byte> value, ClassicMembership group)
    {
        byte[] kept = value.ToArray();
        GroupMetadataValue body = CoordinatorRecords.DecodeValue<GroupMetadataValue>(kept);
        group.CommittedMetadata = kept;
        group.Generation = body.Generation;
        group.ProtocolType = body.ProtocolType.Length == 0 ? null : body.ProtocolType;
        group.ProtocolName = body.Protocol;
        foreach (GroupMetadataValue.MemberMetadata member in body.Members)
        {
            group.Add(new GroupMember(member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost)
            {
                SessionTimeoutMs = member.SessionTimeout,
                RebalanceTimeoutMs = member.RebalanceTimeout < 0 ? member.SessionTimeout : member.RebalanceTimeout,
                Protocols = [new MemberProtocol(body.Protocol ?? "", member.Subscription.ToArray())],
                Assignment = member.Assignment.ToArray(),
            });
        }

        if (body.Leader is not null && group.Members.ContainsKey(body.Leader)) group.LeaderId = body.Leader;
        group.Restore(body.Members.Count == 0 ? GroupState.Empty : GroupState.Stable, body.CurrentStateTimestamp);
    }

    private static byte[] OffsetKey(string groupId, TopicPartition partition) => CoordinatorRecords.EncodeKey(
        new OffsetCommitKey { Group = groupId, Topic = partition.Topic, Partition = partition.Partition });

    private static byte[] MetadataKey(string groupId) => CoordinatorRecords.EncodeKey(new GroupMetadataKey { Group = groupId });
}
