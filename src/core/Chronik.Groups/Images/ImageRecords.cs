using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>Kafka's record types for one kind of group.</summary>
/// <param name="Group">The group's epoch.</param>
/// <param name="Assignment">The epoch of the assignment.</param>
/// <param name="Member">A member's metadata.</param>
/// <param name="Target">A member's target assignment.</param>
/// <param name="Current">A member's epoch and current assignment.</param>
/// <param name="Other">The records that only this kind of group has.</param>
internal sealed record RecordTypes(short Group, short Assignment, short Member, short Target, short Current, short Other)
{
    public short[] OfMember { get; } = [Member, Target, Current];
}

/// <summary>Images of groups as records, as Kafka 4.3 writes them. Only changes are written.</summary>
internal abstract class ImageRecords<TImage, TMember>(RecordTypes types)
    where TImage : GroupImage<TImage, TMember>, new()
    where TMember : ImageMember
{
    public bool HasRecordType(short type) =>
        type == types.Group || type == types.Assignment || type == types.Other || types.OfMember.Contains(type);

    /// <summary>The records of a whole group.</summary>
    public List<CoordinatorRecord> All(string groupId, TImage group) =>
        Changes(groupId, GroupImage<TImage, TMember>.None, group, group.Members.Keys);

    /// <summary>The records that lead from one image to another. Only <paramref name="changedMembers"/> may differ in them.</summary>
    public List<CoordinatorRecord> Changes(string groupId, TImage before, TImage after, IEnumerable<string> changedMembers)
    {
        if (ReferenceEquals(before, after)) return [];
        List<CoordinatorRecord> records = Removals(groupId, before, after, changedMembers);
        if (before.Epoch != after.Epoch || before.TopicsHash != after.TopicsHash) records.Add(Write(new(types.Group, groupId), after));
        records.AddRange(OtherChanges(new GroupRecordKey(types.Other, groupId), before, after));
        foreach (string memberId in changedMembers)
        {
            if (!after.Members.TryGetValue(memberId, out TMember? member)) continue;
            TMember? known = before.Members.GetValueOrDefault(member.Id);
            if (ReferenceEquals(known, member)) continue;
            foreach (short type in types.OfMember)
                if (known is null || Differs(type, known, member))
                    records.Add(Write(new(type, groupId, member.Id), member));
        }

        if (before.AssignmentEpoch != after.AssignmentEpoch) records.Add(Write(new(types.Assignment, groupId), after));
        return records;
    }

    /// <summary>Deletes the records of members that are gone.</summary>
    public List<CoordinatorRecord> Removals(string groupId, TImage before, TImage after, IEnumerable<string> changedMembers)
    {
        List<CoordinatorRecord> tombstones = [];
        foreach (string memberId in changedMembers)
        {
            if (after.Members.ContainsKey(memberId) || !before.Members.ContainsKey(memberId)) continue;
            foreach (short type in Enumerable.Reverse(types.OfMember))
                tombstones.Add(new GroupRecordKey(type, groupId, memberId).Tombstone());
        }

        return tombstones;
    }

    /// <summary>Deletes all records of a group.</summary>
    public List<CoordinatorRecord> Tombstones(string groupId, TImage group) =>
    [
        .. Removals(groupId, group, GroupImage<TImage, TMember>.None, group.Members.Keys),
        .. OtherItems(group).Select(item => new GroupRecordKey(types.Other, groupId, item).Tombstone()),
        new GroupRecordKey(types.Assignment, groupId).Tombstone(),
        new GroupRecordKey(types.Group, groupId).Tombstone(),
    ];

    /// <summary>Applies a record of the group. Returns null when the record deletes the group.</summary>
    public virtual TImage? Apply(TImage group, GroupRecordKey key, ReadOnlyMemory<byte>? value)
    {
        if (value is not { } bytes)
        {
            if (key.Type == types.Group) return null;
            return key.Type == types.Member ? group.Without(key.Item!) : group;
        }

        if (!types.OfMember.Contains(key.Type)) return Read(group, key, bytes);
        TMember member = group.Members.GetValueOrDefault(key.Item!) ?? NewMember(key.Item!);
        return group.With(Read(member, key.Type, bytes));
    }

    protected abstract TMember NewMember(string id);

    /// <summary>True when a member's record of this type has changed.</summary>
    protected abstract bool Differs(short type, TMember known, TMember member);

    protected abstract IEnumerable<CoordinatorRecord> OtherChanges(GroupRecordKey key, TImage before, TImage after);

    /// <summary>The items in the keys of <see cref="RecordTypes.Other"/>. Most kinds have one such record, without an item.</summary>
    protected virtual IEnumerable<string?> OtherItems(TImage group) => [null];

    /// <summary>The record with the epoch of the group, or of its assignment.</summary>
    protected abstract CoordinatorRecord Write(GroupRecordKey key, TImage group);

    protected abstract CoordinatorRecord Write(GroupRecordKey key, TMember member);

    protected abstract TImage Read(TImage group, GroupRecordKey key, ReadOnlyMemory<byte> bytes);

    protected abstract TMember Read(TMember member, short type, ReadOnlyMemory<byte> bytes);
}
