using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>Loads the coordinator's state from the log. Appends all state again before the old part of the log is deleted.</summary>
/// <remarks>A record with a null value is a tombstone. A pending offset belongs to an open transaction.</remarks>
internal sealed class GroupLog(GroupTable table, Rebalances rebalances, TransactionalCommits transactions)
{
    public void CopyState()
    {
        List<CoordinatorRecord> records = new();
        int bytes = 0;
        foreach (Group group in table.Groups.Values)
        {
            foreach (CoordinatorRecord record in group.Membership.LiveRecords()) Add(record);
            foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in group.Offsets.ByTopic)
            {
                foreach ((int partition, CommittedOffset offset) in offsets)
                    Add(GroupRecords.Offset(group.Id, new TopicPartition(topic, partition), offset));
            }
        }

        if (records.Count > 0) table.Append(records, (_, _) => { });
        transactions.WritePending();

        void Add(CoordinatorRecord record)
        {
            records.Add(record);
            bytes += record.Length;
            if (bytes < GroupTable.LargeBytes) return;
            table.Append(records, (_, _) => { });
            records = [];
            bytes = 0;
        }
    }

    public long EstimateLiveBytes()
    {
        long bytes = 0;
        foreach (Group group in table.Groups.Values)
        {
            bytes += group.Membership.EstimateLiveBytes() + group.Id.Length;
            foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in group.Offsets.ByTopic)
            {
                bytes += (long)offsets.Count * (group.Id.Length + topic.Length + GroupRecords.OffsetOverhead);
                foreach (CommittedOffset offset in offsets.Values) bytes += offset.Metadata.Length;
            }

            bytes += (long)group.PendingOffsets.Count * (group.Id.Length + GroupRecords.OffsetOverhead);
        }

        return bytes;
    }

    public void LoadRecord(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, CoordinatorTransaction? transaction)
    {
        if (GroupRecords.TryReadOffsetKey(key, out string groupId, out TopicPartition partition))
        {
            if (transaction is { } open) transactions.LoadPending(groupId, partition, value, open);
            else LoadOffset(groupId, partition, value);
        }
        else if (GroupRecords.TryReadMetadataKey(key, out groupId)) LoadClassicGroup(groupId, value);
        else
        {
            short type = CoordinatorRecords.TypeOf(key.Span);
            if (ConsumerRecords.Instance.HasRecordType(type))
                Load(key, value, ConsumerRecords.Instance, group => new ConsumerMembership(group, table));
            else if (ShareGroupRecords.Instance.HasRecordType(type))
                Load(key, value, ShareGroupRecords.Instance, group => new ShareMembership(group, table));
            else if (StreamsRecords.Instance.HasRecordType(type))
                Load(key, value, StreamsRecords.Instance, group => new StreamsMembership(group, table));
        }
    }

    private void LoadOffset(string groupId, TopicPartition partition, ReadOnlyMemory<byte>? value)
    {
        if (FindOrAdd(groupId, mayAdd: value is not null) is not { } group) return;
        if (value is ReadOnlyMemory<byte> bytes)
        {
            CommittedOffset offset = GroupRecords.ReadOffset(bytes);
            // CopyState repeats each committed offset. Such a repetition must not remove a newer pending offset.
            bool isRepeated = group.Offsets.TryGet(partition, out CommittedOffset known) && known == offset;
            if (!isRepeated) group.PendingOffsets.Remove(partition);
            group.Offsets.Put(partition, offset);
            return;
        }

        group.PendingOffsets.Remove(partition);
        group.Offsets.Remove(partition);
        table.DropIfUnused(group);
    }

    private void LoadClassicGroup(string groupId, ReadOnlyMemory<byte>? value)
    {
        if (FindOrAdd(groupId, mayAdd: value is not null) is not { } group) return;
        if (value is null && group.Membership is not ClassicMembership) return;
        ClassicMembership membership = new(group, table);
        if (value is ReadOnlyMemory<byte> bytes) GroupRecords.ReadMetadata(bytes, membership);
        group.Membership = membership;
        table.DropIfUnused(group);
    }

    /// <summary>Loads a record of a consumer, share or streams group.</summary>
    private void Load<TImage, TMember>(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, ImageRecords<TImage, TMember> records,
        Func<Group, ImageMembership<TImage, TMember>> create)
        where TImage : GroupImage<TImage, TMember>, new()
        where TMember : ImageMember
    {
        if (value is null && table.Limits.PlantedFault == GroupFault.SkipTombstones) return;
        GroupRecordKey record = GroupRecordKey.Read(key);
        if (FindOrAdd(record.GroupId, mayAdd: value is not null) is not { } group) return;
        if (group.Membership is not ImageMembership<TImage, TMember> membership)
        {
            if (value is null) return;
            membership = create(group);
            group.Membership = membership;
        }

        // Apply returns null if the record deletes the group. Its offsets may remain, and a group with only offsets is classic.
        if (records.Apply(membership.Image, record, value) is { } image) membership.Load(image);
        else group.Membership = new ClassicMembership(group, table);
        table.DropIfUnused(group);
    }

    private Group? FindOrAdd(string groupId, bool mayAdd) =>
        table.Groups.GetValueOrDefault(groupId) ?? (mayAdd ? table.Add(groupId) : null);

    public void FinishLoading()
    {
        table.LoadedAt = table.Now;
        table.Memory.BeginCounting();
        table.Timers.Set(GroupTimerKey.Sweep, table.Now + table.Limits.OffsetsRetentionCheckMs);
        foreach (Group group in table.Groups.Values)
            if (group.Membership is ClassicMembership classic)
                rebalances.Resume(classic);
    }

    /// <summary>
    /// Starts the session timers of consumer, share and streams groups. Call it once the topics are known, because the heartbeats of these
    /// groups are refused until then.
    /// </summary>
    public void ResumeImages()
    {
        foreach (Group group in table.Groups.Values)
            if (group is { IsDead: false, Membership: IImageMembership image })
                image.Resume();
    }
}
