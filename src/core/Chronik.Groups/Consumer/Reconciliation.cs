using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Leads a member to its target assignment. The member first gives back the partitions outside the target. Then it gets the target's epoch
/// and the target's free partitions. It gets the remaining partitions when their owners have given them back.
/// </summary>
internal static class Reconciliation
{
    /// <summary>True when the member has to give something back, or can get something.</summary>
    public static bool IsDue(ConsumerMember member, int epoch, Func<PartitionId, bool> isOwned) =>
        member.Revoked.Count > 0 || member.Epoch != epoch
        || member.Target.Except(member.Assigned).Any(partition => !isOwned(partition.Id));

    /// <param name="member">The member.</param>
    /// <param name="epoch">The epoch of the targets.</param>
    /// <param name="reported">What the client says that it owns; null when it did not say, and so owns what it had.</param>
    /// <param name="isOwned">Whether any member owns a partition before this step.</param>
    public static ConsumerMember Advance(ConsumerMember member, int epoch, PartitionSet? reported, Func<PartitionId, bool> isOwned)
    {
        PartitionSet released = member.Revoked;
        if (released.Count > 0)
        {
            if (reported is null || reported.Overlaps(released)) return member;
            member = member with { Revoked = PartitionSet.Empty };
        }

        if (member.Epoch == epoch && member.Assigned.HasSamePartitions(member.Target)) return member;
        PartitionSet kept = member.Assigned.Intersect(member.Target);
        PartitionSet toRevoke = member.Assigned.Except(member.Target);
        if (toRevoke.Count > 0 && (reported is null || reported.Overlaps(toRevoke)))
            return member with { PreviousEpoch = member.Epoch, Assigned = kept, Revoked = toRevoke };

        PartitionSet free = PartitionSet.From(
            member.Target.Except(kept).Select(partition => partition.Id).Where(id => released.Contains(id) || !isOwned(id)), epoch);
        if (member.Epoch == epoch && free.Count == 0 && toRevoke.Count == 0) return member;
        return member with { PreviousEpoch = member.Epoch, Epoch = epoch, Assigned = kept.Union(free) };
    }
}
