using System.Collections.Immutable;

namespace Chronik.Groups;

/// <summary>A part of a Kafka Streams application's work: a subtopology, and the partition that it reads of each source topic.</summary>
internal readonly record struct StreamsTask(string Subtopology, int Partition) : IComparable<StreamsTask>
{
    public int CompareTo(StreamsTask other)
    {
        int subtopologies = string.CompareOrdinal(Subtopology, other.Subtopology);
        return subtopologies != 0 ? subtopologies : Partition.CompareTo(other.Partition);
    }
}

/// <summary>The tasks of a member: the active ones, which it runs, and the standby ones, of whose state it keeps a replica.</summary>
internal sealed class TaskSets(ImmutableSortedSet<StreamsTask> active, ImmutableSortedSet<StreamsTask> standby) : IEquatable<TaskSets>
{
    public static readonly TaskSets None = new([], []);

    public ImmutableSortedSet<StreamsTask> Active => active;

    public ImmutableSortedSet<StreamsTask> Standby => standby;

    public int Count => active.Count + standby.Count;

    /// <summary>All tasks, whatever their role.</summary>
    public IEnumerable<StreamsTask> All => active.Concat(standby);

    /// <summary>The tasks that have the same role in both.</summary>
    public TaskSets Intersect(TaskSets other) => new(active.Intersect(other.Active), standby.Intersect(other.Standby));

    public TaskSets Except(TaskSets other) => new(active.Except(other.Active), standby.Except(other.Standby));

    public TaskSets Union(TaskSets other) => new(active.Union(other.Active), standby.Union(other.Standby));

    public bool Overlaps(TaskSets other) => active.Overlaps(other.Active) || standby.Overlaps(other.Standby);

    public bool IsSubsetOf(TaskSets other) => active.IsSubsetOf(other.Active) && standby.IsSubsetOf(other.Standby);

    public bool Equals(TaskSets? other) => other is not null
        && (ReferenceEquals(this, other) || (active.SetEquals(other.Active) && standby.SetEquals(other.Standby)));

    public override bool Equals(object? obj) => Equals(obj as TaskSets);

    public override int GetHashCode() => HashCode.Combine(active.Count, standby.Count);
}
