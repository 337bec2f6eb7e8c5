namespace Chronik.Groups;

/// <summary>The tasks that the members of a streams group own, also those that they must give back.</summary>
/// <param name="Active">The active tasks.</param>
/// <param name="OfProcesses">Pairs of a process id and a task that the process has in either role.</param>
internal sealed record TaskOwners(Tally<StreamsTask> Active, Tally<(string, StreamsTask)> OfProcesses)
{
    public static readonly TaskOwners None = new(Tally<StreamsTask>.Empty, Tally<(string, StreamsTask)>.Empty);

    /// <param name="old">Null for a new member.</param>
    /// <param name="next">Null for a member that is removed.</param>
    public TaskOwners Replace(StreamsMember? old, StreamsMember? next)
    {
        bool isSame = old is not null && next is not null
            && old.ProcessId == next.ProcessId && old.Assigned.Equals(next.Assigned) && old.Revoked.Equals(next.Revoked);
        return isSame ? this : new(Active.Replace(ActiveOf(old), ActiveOf(next)), OfProcesses.Replace(AllOf(old), AllOf(next)));
    }

    private static IEnumerable<StreamsTask> ActiveOf(StreamsMember? member) => member?.Assigned.Active.Concat(member.Revoked.Active) ?? [];

    private static IEnumerable<(string, StreamsTask)> AllOf(StreamsMember? member) =>
        member?.Assigned.All.Concat(member.Revoked.All).Select(task => (member.ProcessId, task)) ?? [];
}
