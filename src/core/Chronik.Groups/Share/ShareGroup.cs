namespace Chronik.Groups;

/// <summary>The state of a share group (KIP-932). Partitions may have several members, so no member has to give one back first.</summary>
internal sealed record ShareGroup : GroupImage<ShareGroup, ShareGroupMember>
{
    /// <summary>
    /// A flag: the group reads this partition from its earliest offset. Share groups need no epoch for each partition, so they keep the
    /// flag in <c>GrantedPartition.Epoch</c>.
    /// </summary>
    public const int FromStart = 1;

    /// <summary>
    /// Partitions whose leaders have not confirmed yet that they deliver records. Those with <c>FromStart</c> were added to a topic that
    /// the group reads already, so the group must not miss their first records.
    /// </summary>
    public PartitionSet Initializing { get; init; } = PartitionSet.Empty;

    /// <summary>Partitions whose leaders know the group. Only these are assigned.</summary>
    public PartitionSet Initialized { get; init; } = PartitionSet.Empty;

    /// <summary>True if the partitions were adapted to the topics after the last change of either. Not in the log.</summary>
    public bool ArePartitionsCurrent { get; init; }

    /// <summary>All partitions whose leaders may have state of the group.</summary>
    public PartitionSet Known => Initialized.Union(Initializing);

    public override string StateName => Members.IsEmpty ? "Empty" : "Stable";
}

/// <summary>A member of a <see cref="ShareGroup"/>.</summary>
internal sealed record ShareGroupMember : ImageMember
{
    private const int Overhead = 512;
    private const long BytesPerPartition = 24;

    /// <summary>The member's assignment.</summary>
    public PartitionSet Target { get; init; } = PartitionSet.Empty;

    public override long Bytes => Overhead + Topics.Bytes + (BytesPerPartition * Target.Count) + (sizeof(char) * IdsLength);
}
