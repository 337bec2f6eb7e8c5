namespace Chronik.Groups;

/// <summary>
/// Leads a member to its target, as <see cref="Reconciliation"/> does for consumers. An active task has one owner, and a process has a task
/// in one role only: its folder for the task's state can be open only once.
/// </summary>
internal sealed class TaskReconciliation
{
    private readonly HashSet<StreamsTask> _active = [];
    private readonly HashSet<(string, StreamsTask)> _ofProcess = []; // By process id.
    private readonly GroupFault _fault;

    public TaskReconciliation(IEnumerable<StreamsMember> members, GroupFault fault)
    {
        _fault = fault;
        foreach (StreamsMember member in members)
        {
            Take(member, member.Assigned);
            Take(member, member.Revoked);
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
        TaskSets lost = member.Assigned.Except(member.Target);
        if (lost.Count > 0)
        {
            if (reported is null || reported.Overlaps(lost))
                return member with { PreviousEpoch = member.Epoch, Assigned = kept, Revoked = lost };
            Release(member, lost);
        }

        TaskSets wanted = member.Target.Except(kept);
        TaskSets free = new(
            [.. wanted.Active.Where(task => !_active.Contains(task) && !_ofProcess.Contains((member.ProcessId, task)))],
            [.. wanted.Standby.Where(task => !_ofProcess.Contains((member.ProcessId, task)))]);
        Take(member, free);
        if (member.Epoch == epoch && free.Count == 0 && lost.Count == 0) return member;
        return member with { PreviousEpoch = member.Epoch, Epoch = epoch, Assigned = kept.Union(free) };
    }

    private void Take(StreamsMember member, TaskSets tasks)
    {
        if (_fault != GroupFault.ShareActiveTasks) _active.UnionWith(tasks.Active);
        if (_fault == GroupFault.IgnoreProcesses) return;
        foreach (StreamsTask task in tasks.All) _ofProcess.Add((member.ProcessId, task));
    }

    private void Release(StreamsMember member, TaskSets tasks)
    {
        _active.ExceptWith(tasks.Active);
        foreach (StreamsTask task in tasks.All) _ofProcess.Remove((member.ProcessId, task));
    }
}
