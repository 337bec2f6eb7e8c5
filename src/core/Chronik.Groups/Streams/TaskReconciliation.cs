namespace Chronik.Groups;

/// <summary>
/// Leads a member to its target assignment: it first gives back the tasks outside the target, and then gets those that are free. An active
/// task has one owner. A process has a task either as active or as standby, because it can open the task's state only once.
/// </summary>
internal sealed class TaskReconciliation
{
    private readonly HashSet<StreamsTask> _ownedActive = [];
    private readonly HashSet<(string, StreamsTask)> _processTasks = []; // By process id.
    private readonly GroupFault _plantedFault;

    public TaskReconciliation(IEnumerable<StreamsMember> members, GroupFault fault)
    {
        _plantedFault = fault;
        foreach (StreamsMember member in members)
        {
            MarkOwned(member, member.Assigned);
            MarkOwned(member, member.Revoked);
        }
    }

    /// <param name="member">The member.</param>
    /// <param name="epoch">The epoch of the targets.</param>
    /// <param name="reported">What the client says that it has; null when it did not say, and so has what it had.</param>
    public StreamsMember Advance(StreamsMember member, int epoch, TaskSets? reported)
    {
        if (member.Revoked.Count > 0)
        {
            if (reported is null || reported.Overlaps(member.Revoked)) return member;
            Release(member, member.Revoked);
            member = member with { Revoked = TaskSets.None };
        }

        if (member.Epoch == epoch && member.Assigned.Equals(member.Target)) return member;
        TaskSets kept = member.Assigned.Intersect(member.Target);
        TaskSets toRevoke = member.Assigned.Except(member.Target);
        if (toRevoke.Count > 0)
        {
            if (reported is null || reported.Overlaps(toRevoke))
                return member with { PreviousEpoch = member.Epoch, Assigned = kept, Revoked = toRevoke };
            Release(member, toRevoke);
        }

        TaskSets wanted = member.Target.Except(kept);
        TaskSets free = new(
            [.. wanted.Active.Where(task => !_ownedActive.Contains(task) && !_processTasks.Contains((member.ProcessId, task)))],
            [.. wanted.Standby.Where(task => !_processTasks.Contains((member.ProcessId, task)))]);
        MarkOwned(member, free);
        if (member.Epoch == epoch && free.Count == 0 && toRevoke.Count == 0) return member;
        return member with { PreviousEpoch = member.Epoch, Epoch = epoch, Assigned = kept.Union(free) };
    }

    private void MarkOwned(StreamsMember member, TaskSets tasks)
    {
        if (_plantedFault != GroupFault.ShareActiveTasks) _ownedActive.UnionWith(tasks.Active);
        if (_plantedFault == GroupFault.IgnoreProcesses) return;
        foreach (StreamsTask task in tasks.All) _processTasks.Add((member.ProcessId, task));
    }

    private void Release(StreamsMember member, TaskSets tasks)
    {
        _ownedActive.ExceptWith(tasks.Active);
        foreach (StreamsTask task in tasks.All) _processTasks.Remove((member.ProcessId, task));
    }
}
