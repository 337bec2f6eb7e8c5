using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Gives each partition the same number of members. The members' numbers of partitions differ by 1 at most, and members keep their
/// previous partitions where possible.
/// </summary>
internal sealed class PartitionSpread(int[] members)
{
    private readonly Dictionary<int, HashSet<PartitionId>> _assigned = members.ToDictionary(id => id, _ => new HashSet<PartitionId>());
    private readonly SortedSet<(int Load, int Member)> _byLoad = [];

    public IEnumerable<PartitionId> PartitionsOf(int member) => _assigned[member];

    /// <summary>Call once.</summary>
    /// <param name="previous">The members that each partition had, also those that no longer subscribe to it.</param>
    public void Distribute(PartitionId[] partitions, int membersEach, ILookup<PartitionId, int> previous)
    {
        int[] missing = [.. partitions.Select(partition => membersEach - Keep(partition, previous[partition], membersEach))];
        _byLoad.UnionWith(members.Select(member => (_assigned[member].Count, member)));
        foreach ((PartitionId partition, int count) in partitions.Zip(missing))
        {
            int[] chosen = [.. _byLoad.Select(one => one.Member).Where(member => !_assigned[member].Contains(partition)).Take(count)];
            foreach (int member in chosen) Change(member, assigned => assigned.Add(partition));
        }

        Balance(average: (int)((long)partitions.Length * membersEach / members.Length));
    }

    /// <summary>Returns how many members keep the partition.</summary>
    private int Keep(PartitionId partition, IEnumerable<int> previous, int membersEach)
    {
        int[] kept = [.. previous.Where(_assigned.ContainsKey).OrderBy(member => _assigned[member].Count).Take(membersEach)];
        foreach (int member in kept) _assigned[member].Add(partition);
        return kept.Length;
    }

    /// <summary>A member with more partitions than another always has some that the other lacks, so each round makes progress.</summary>
    private void Balance(int average)
    {
        while (_byLoad.Max.Load - _byLoad.Min.Load > 1)
        {
            (int most, int giver) = _byLoad.Max;
            (int least, int taker) = _byLoad.Min;
            int count = Math.Max(1, Math.Min(most - average - 1, average - least));
            PartitionId[] moved = [.. _assigned[giver].Where(partition => !_assigned[taker].Contains(partition)).Take(count)];
            Change(giver, assigned => assigned.ExceptWith(moved));
            Change(taker, assigned => assigned.UnionWith(moved));
        }
    }

    private void Change(int member, Action<HashSet<PartitionId>> change)
    {
        HashSet<PartitionId> assigned = _assigned[member];
        _byLoad.Remove((assigned.Count, member));
        change(assigned);
        _byLoad.Add((assigned.Count, member));
    }
}
