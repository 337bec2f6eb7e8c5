using System.Collections;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>A partition, and the member epoch at which a member got it; 0 where that does not matter.</summary>
internal readonly record struct GrantedPartition(PartitionId Id, int Epoch = 0);

/// <summary>An immutable, sorted set of partitions. Two sets are equal when they have the same partitions since the same epochs.</summary>
internal sealed class PartitionSet : IReadOnlyList<GrantedPartition>, IEquatable<PartitionSet>
{
    public static readonly PartitionSet Empty = new([]);

    private readonly GrantedPartition[] _sorted;

    private PartitionSet(GrantedPartition[] sorted) => _sorted = sorted;

    public int Count => _sorted.Length;

    public GrantedPartition this[int index] => _sorted[index];

    public static PartitionSet From(IEnumerable<PartitionId> partitions, int epoch = 0) =>
        From(partitions.Select(partition => new GrantedPartition(partition, epoch)));

    public static PartitionSet From(IEnumerable<GrantedPartition> partitions)
    {
        GrantedPartition[] sorted = [.. partitions];
        if (sorted.Length == 0) return Empty;
        Array.Sort(sorted, static (one, other) => Compare(one.Id, other.Id));
        int count = 1;
        for (int i = 1; i < sorted.Length; i++)
            if (sorted[i].Id != sorted[count - 1].Id)
                sorted[count++] = sorted[i];
        return new PartitionSet(count == sorted.Length ? sorted : sorted[..count]);
    }

    public bool Contains(PartitionId partition) => IndexOf(partition) >= 0;

    /// <summary>Null when the set does not have the partition.</summary>
    public int? EpochOf(PartitionId partition)
    {
        int index = IndexOf(partition);
        return index >= 0 ? _sorted[index].Epoch : null;
    }

    /// <summary>The partitions that the other set has, too.</summary>
    public PartitionSet Intersect(PartitionSet other) => Where(other, isIn: true);

    /// <summary>The partitions that the other set does not have.</summary>
    public PartitionSet Except(PartitionSet other) => Where(other, isIn: false);

    public PartitionSet Union(PartitionSet other)
    {
        if (other.Count == 0) return this;
        return Count == 0 ? other : From(_sorted.Concat(other._sorted));
    }

    public bool Overlaps(PartitionSet other) => Count > 0 && other.Count > 0 && Intersect(other).Count > 0;

    public bool IsSubsetOf(PartitionSet other) => ReferenceEquals(this, other) || (Count <= other.Count && Except(other).Count == 0);

    /// <summary>True when both have the same partitions, whatever their epochs.</summary>
    public bool HasSamePartitions(PartitionSet other)
    {
        if (ReferenceEquals(this, other)) return true;
        if (Count != other.Count) return false;
        for (int i = 0; i < _sorted.Length; i++)
            if (_sorted[i].Id != other._sorted[i].Id)
                return false;
        return true;
    }

    /// <summary>Makes an item for each topic, with its partitions in order: messages and records have them in this form.</summary>
    public List<T> ByTopic<T>(Func<Guid, List<int>, T> item) =>
        [.. ByTopic().Select(topic => item(topic.Topic.Value, [.. topic.Partitions.Select(partition => partition.Id.Partition)]))];

    public IEnumerable<(TopicId Topic, ArraySegment<GrantedPartition> Partitions)> ByTopic()
    {
        int start = 0;
        while (start < _sorted.Length)
        {
            TopicId topic = _sorted[start].Id.Topic;
            int end = start + 1;
            while (end < _sorted.Length && _sorted[end].Id.Topic == topic) end++;
            yield return (topic, new ArraySegment<GrantedPartition>(_sorted, start, end - start));
            start = end;
        }
    }

    public bool Equals(PartitionSet? other) =>
        other is not null && (ReferenceEquals(this, other) || _sorted.AsSpan().SequenceEqual(other._sorted));

    public override bool Equals(object? obj) => Equals(obj as PartitionSet);

    public override int GetHashCode() => Count == 0 ? 0 : HashCode.Combine(Count, _sorted[0], _sorted[^1]);

    public IEnumerator<GrantedPartition> GetEnumerator() => ((IEnumerable<GrantedPartition>)_sorted).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static int Compare(PartitionId one, PartitionId other)
    {
        int topics = one.Topic.Value.CompareTo(other.Topic.Value);
        return topics != 0 ? topics : one.Partition.CompareTo(other.Partition);
    }

    private int IndexOf(PartitionId partition)
    {
        int from = 0;
        int to = _sorted.Length - 1;
        while (from <= to)
        {
            int middle = (from + to) / 2;
            int order = Compare(_sorted[middle].Id, partition);
            if (order == 0) return middle;
            if (order < 0) from = middle + 1;
            else to = middle - 1;
        }

        return -1;
    }

    /// <summary>Both sets are sorted, so one pass over them is enough.</summary>
    private PartitionSet Where(PartitionSet other, bool isIn)
    {
        List<GrantedPartition> found = new(isIn ? Math.Min(Count, other.Count) : Count);
        int at = 0;
        foreach (GrantedPartition partition in _sorted)
        {
            while (at < other.Count && Compare(other._sorted[at].Id, partition.Id) < 0) at++;
            bool isThere = at < other.Count && other._sorted[at].Id == partition.Id;
            if (isThere == isIn) found.Add(partition);
        }

        if (found.Count == Count) return this;
        return found.Count == 0 ? Empty : new PartitionSet([.. found]);
    }
}
