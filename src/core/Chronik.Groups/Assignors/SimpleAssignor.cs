using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// The assignor of share groups. Every member gets every partition of its topics, so that no record waits while a member is free. In a
/// group that is too large for that, each partition gets as many members as <see cref="PairsMax"/> allows.
/// </summary>
internal static class SimpleAssignor
{
    public const string Name = "simple";

    /// <summary>Pairs of a member and a partition in one group. Each costs memory, bytes in the log, and time in each fetch.</summary>
    public const int PairsMax = 50_000;

    /// <summary>Also beyond <see cref="PairsMax"/>, so that a dead member stops no partition.</summary>
    private const int MembersPerPartitionMin = 3;

    /// <summary>A broker refuses a share session with more partitions.</summary>
    private const int PartitionsPerMemberMax = 10_000;

    /// <param name="members">In the order of their ids.</param>
    /// <param name="mayAssign">Whether the group can read a partition already.</param>
    /// <returns>The new target of each member.</returns>
    public static PartitionSet[] Assign(IReadOnlyList<Subscriber> members, Func<PartitionId, bool> mayAssign)
    {
        if (members.Count == 0) return [];
        Pool[] pools = [.. PoolsOf(members, mayAssign).Where(pool => pool.Partitions.Length > 0)];
        int[] subscribed = new int[members.Count];
        foreach (Pool pool in pools)
            foreach (int member in pool.Members) subscribed[member] += pool.Partitions.Length;

        int allowed = AllowedMembersPerPartition(pools, members.Count);
        if (pools is [var only] && MembersPerPartition(only) == members.Count)
            return [.. Enumerable.Repeat(PartitionSet.From(only.Partitions), members.Count)];

        ILookup<PartitionId, int> previous = members
            .SelectMany((member, i) => member.Target.Select(partition => (partition.Id, Member: i)))
            .ToLookup(pair => pair.Id, pair => pair.Member);
        List<PartitionId>[] assigned = [.. members.Select(_ => new List<PartitionId>())];
        foreach (Pool pool in pools)
        {
            PartitionSpread spread = new(pool.Members);
            spread.Distribute(pool.Partitions, MembersPerPartition(pool), previous);
            foreach (int member in pool.Members) assigned[member].AddRange(spread.PartitionsOf(member));
        }

        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];

        int MembersPerPartition(Pool pool)
        {
            long fitInSessions = (long)pool.Members.Length * PartitionsPerMemberMax / pool.Members.Max(member => subscribed[member]);
            int leaveNoMemberOut = (pool.Members.Length + pool.Partitions.Length - 1) / pool.Partitions.Length;
            return (int)Math.Clamp(Math.Min(allowed, fitInSessions), leaveNoMemberOut, pool.Members.Length);
        }
    }

    /// <summary>With different subscriptions, each topic is distributed among its own subscribers.</summary>
    private static IEnumerable<Pool> PoolsOf(IReadOnlyList<Subscriber> members, Func<PartitionId, bool> mayAssign)
    {
        if (members.All(member => member.Topics == members[0].Topics || member.Topics.SequenceEqual(members[0].Topics)))
            return [new Pool([.. members[0].Topics.SelectMany(PartitionsOf)], [.. Enumerable.Range(0, members.Count)])];
        return members
            .SelectMany((member, i) => member.Topics.Select(topic => (Topic: topic, Member: i)))
            .GroupBy(subscription => subscription.Topic, subscription => subscription.Member)
            .Select(ofTopic => new Pool([.. PartitionsOf(ofTopic.Key)], [.. ofTopic]));

        IEnumerable<PartitionId> PartitionsOf(CataloguedTopic topic) =>
            Enumerable.Range(0, topic.PartitionCount).Select(partition => new PartitionId(topic.Id, partition)).Where(mayAssign);
    }

    /// <summary>Topics with few subscribers come first, and leave the pairs that they do not need to the others.</summary>
    private static int AllowedMembersPerPartition(Pool[] pools, int members)
    {
        int pairsLeft = PairsMax;
        int partitionsLeft = pools.Sum(pool => pool.Partitions.Length);
        foreach (Pool pool in pools.OrderBy(pool => pool.Members.Length))
        {
            int allowed = pairsLeft / partitionsLeft;
            if (allowed < pool.Members.Length) return Math.Max(MembersPerPartitionMin, allowed);
            pairsLeft -= pool.Members.Length * pool.Partitions.Length;
            partitionsLeft -= pool.Partitions.Length;
        }

        return members;
    }

    /// <summary>Partitions, and the indexes of the members that subscribe to all of them.</summary>
    private sealed record Pool(PartitionId[] Partitions, int[] Members);
}
