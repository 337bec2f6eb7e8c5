namespace Chronik.Groups;

/// <summary>
/// Leads a member to its target assignment: it first gives back the tasks outside the target, and then gets those that are free. An active
/// task has one owner. A process has a task either as active or as standby, because it can open the task's state only once.
/// </summary>
internal static class TaskReconciliation
{
    /// <param name="group">Has the member.</param>
    /// <param name="member">The member.</param>
    /// <param name="reported">What the client says that it has; null when it did not say, and so has what it had.</param>
    /// <param name="fault">A bug that a test switches on.</param>
    public static StreamsMember Advance(StreamsGroup group, StreamsMember member, TaskSets? reported, GroupFault fault)
    {
        int epoch = group.AssignmentEpoch;
        if (member.Revoked.Count > 0)
        {
            if (reported is null || reported.Overlaps(member.Revoked)) return member;
            member = member with { Revoked = TaskSets.None };
        }

        if (member.Epoch == epoch && member.Assigned.Equals(member.Target)) return member;
        TaskSets kept = member.Assigned.Intersect(member.Target);
        TaskSets toRevoke = member.Assigned.Except(member.Target);
        if (toRevoke.Count > 0 && (reported is null || reported.Overlaps(toRevoke)))
            return member with { PreviousEpoch = member.Epoch, Assigned = kept, Revoked = toRevoke };

        // The member has given back all but the kept tasks.
        TaskOwners owners = group.Owners.Replace(group.Members[member.Id], member with { Assigned = kept });
        TaskSets wanted = member.Target.Except(kept);
        TaskSets free = new(
            [.. wanted.Active.Where(task => !HasOwner(task) && !IsInProcess(task))],
            [.. wanted.Standby.Where(task => !IsInProcess(task))]);
        if (member.Epoch == epoch && free.Count == 0 && toRevoke.Count == 0) return member;
        return member with { PreviousEpoch = member.Epoch, Epoch = epoch, Assigned = kept.Union(free) };

        bool HasOwner(StreamsTask task) => fault != GroupFault.ShareActiveTasks && owners.Active.Contains(task);

        bool IsInProcess(StreamsTask task) => fault != GroupFault.IgnoreProcesses && owners.OfProcesses.Contains((member.ProcessId, task));
    }
}
