namespace Chronik.Groups;

/// <summary>A static member that has returned to a stable classic group. Its join is answered once the log has its new member id.</summary>
/// <param name="Generation">The group's generation at the join.</param>
/// <param name="Old">Gets its place back if the write fails.</param>
/// <param name="Member">The member with the new id.</param>
/// <param name="LeaderBefore">The leader's member id before the join.</param>
internal sealed record StaticReplacement(int Generation, GroupMember Old, GroupMember Member, string? LeaderBefore)
{
    /// <summary>False if another change answers the join: the member has left, or is part of a rebalance.</summary>
    public bool IsWaitingIn(ClassicMembership group) =>
        group.State == GroupState.Stable && group.Generation == Generation && Member.WaitingJoin is not null
        && group.TryGetMember(Member.Id, out GroupMember? current) && current == Member;
}
