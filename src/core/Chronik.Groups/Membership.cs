using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// A group's members and everything else that depends on the group's type. Offsets, deletions and descriptions need only what is declared
/// here.
/// </summary>
/// <remarks>
/// Each type of group has a folder with a subclass, and with the classes that serve its requests. The folder Mixed is for consumer groups
/// with classic members. <c>GroupCoordinator</c> routes requests and timers to these classes; <c>GroupLog</c> loads the records.
/// </remarks>
internal abstract class Membership(Group group, GroupTable table)
{
    public Group Group { get; } = group;

    public string Id => Group.Id;

    /// <summary>Bytes that the members take of <see cref="GroupLimits.Memory"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>The name of the group's type in ListGroups.</summary>
    public abstract string TypeName { get; }

    /// <summary>The name of the group's state in ListGroups, unless the group is being deleted.</summary>
    public abstract string StateName { get; }

    /// <summary>For example "consumer"; empty for a group that never had members.</summary>
    public abstract string Protocol { get; }

    /// <summary>True when the group has no members, and can be deleted.</summary>
    public abstract bool IsEmpty { get; }

    /// <summary>True when neither the log nor a client knows of this membership.</summary>
    public abstract bool IsUnused { get; }

    /// <summary>After a change of the group's type: tombstones for the records of the former type. The next write includes them.</summary>
    public IReadOnlyList<CoordinatorRecord> PendingTombstones { get; set; } = [];

    protected GroupTable Table { get; } = table;

    /// <summary>
    /// True if the group may be deleted once it has no members and no offsets. A group without members that still uses memory waits for a
    /// member to join, and must stay.
    /// </summary>
    public virtual bool Expires => Bytes == 0;

    /// <summary>For an administrator's change that needs an empty group.</summary>
    public virtual KafkaError AdmitIfEmpty() => IsEmpty ? KafkaError.None : KafkaError.NonEmptyGroup;

    /// <summary>True when members read the topic, so that its offsets must stay.</summary>
    public abstract bool IsSubscribedTo(string topic);

    /// <summary>Says whether the sender may commit these offsets. A commit may also count as a heartbeat.</summary>
    public abstract KafkaError AdmitCommit(OffsetCommitRequest request, short version);

    /// <summary>The same for offsets in a transaction.</summary>
    public abstract KafkaError AdmitCommit(TxnOffsetCommitRequest request);

    /// <summary>Says whether a client may read the offsets. Most clients name no member.</summary>
    public virtual KafkaError AdmitFetch(string? memberId, int memberEpoch) => KafkaError.None;

    /// <summary>Says whether an administrator may delete offsets of topics without subscribers.</summary>
    public abstract KafkaError AdmitOffsetDeletion();

    /// <summary>Since when an offset of a topic without subscribers is unused; null while it may not expire.</summary>
    public abstract long? UnusedSinceMs(in CommittedOffset offset);

    /// <summary>The records that the log must have of this membership.</summary>
    public abstract IEnumerable<CoordinatorRecord> LiveRecords();

    /// <summary>The approximate size of <see cref="LiveRecords"/>.</summary>
    public abstract long EstimateLiveBytes();

    /// <summary>Deletes the records of an empty group.</summary>
    public abstract IEnumerable<CoordinatorRecord> Tombstones();

    /// <summary>Called before an empty group is deleted. A share group first deletes its state at the partitions' leaders.</summary>
    public virtual void Leave(Action<KafkaError> left) => left(KafkaError.None);

    /// <summary>Cancels all timers and gives back the memory: the group is deleted or changes its type, or the coordinator ends.</summary>
    public virtual void Unload() => ChargeMemory(-Bytes);

    /// <summary>Counts memory for this group and for the node. A negative number gives memory back.</summary>
    protected void ChargeMemory(long bytes)
    {
        Bytes += bytes;
        Table.Limits.Memory.Add(bytes);
    }
}
