using Chronik.Model;

namespace Chronik.Groups;

/// <summary>A topic, its subscribers, and the owner of each partition, while <see cref="UniformAssignor"/> works.</summary>
/// <remarks>A member is its index in the list of all members. <c>load</c> has each member's number of partitions, of all topics.</remarks>
internal sealed class TopicOwnership : IComparable<TopicOwnership>
{
    private const int Free = -1;

    private readonly CataloguedTopic _topic;
    private readonly List<int> _subscribers = [];
    private readonly int[] _owners;

    private TopicOwnership(CataloguedTopic topic)
    {
        _topic = topic;
        _owners = new int[topic.PartitionCount];
        Array.Fill(_owners, Free);
    }

    /// <summary>The topics of all members. Partitions stay with the members that had them, and still subscribe to the topic.</summary>
    /// <param name="members">The members.</param>
    /// <param name="load">Gets the number of partitions that each member keeps.</param>
    public static List<TopicOwnership> Of(IReadOnlyList<Subscriber> members, int[] load)
    {
        Dictionary<TopicId, TopicOwnership> topics = [];
        for (int member = 0; member < members.Count; member++)
        {
            foreach (CataloguedTopic topic in members[member].Topics)
            {
                if (!topics.TryGetValue(topic.Id, out TopicOwnership? ownership))
                {
                    ownership = new TopicOwnership(topic);
                    topics.Add(topic.Id, ownership);
                }

                ownership._subscribers.Add(member);
            }

            foreach (GrantedPartition previous in members[member].Target)
            {
                if (!topics.TryGetValue(previous.Id.Topic, out TopicOwnership? ownership)) continue;
                if (ownership.TryKeep(member, previous.Id.Partition)) load[member]++;
            }
        }

        return [.. topics.Values];
    }

    /// <summary>More partitions for each subscriber first, then fewer subscribers, then the lower id.</summary>
    public int CompareTo(TopicOwnership? other)
    {
        // Compares the two fractions partitions / subscribers by cross-multiplying them.
        long mine = (long)_owners.Length * other!._subscribers.Count;
        long others = (long)other._owners.Length * _subscribers.Count;
        if (mine != others) return others.CompareTo(mine);
        int subscribers = _subscribers.Count.CompareTo(other._subscribers.Count);
        return subscribers != 0 ? subscribers : _topic.Id.Value.CompareTo(other._topic.Id.Value);
    }

    /// <summary>Gives each free partition to the subscriber with the fewest partitions.</summary>
    public void AssignFree(int[] load)
    {
        if (!_owners.Contains(Free)) return;
        PriorityQueue<int, (int Load, int Member)> leastLoaded = new(_subscribers.Select(member => (member, (load[member], member))));
        for (int partition = 0; partition < _owners.Length; partition++)
        {
            if (_owners[partition] != Free) continue;
            int member = leastLoaded.Dequeue();
            _owners[partition] = member;
            load[member]++;
            leastLoaded.Enqueue(member, (load[member], member));
        }
    }

    /// <summary>Reassigns partitions from the most to the least loaded subscribers. Returns true if an owner has changed.</summary>
    public bool Balance(int[] load)
    {
        // Most topics are balanced already, and sorting their subscribers would take most of an assignment's time.
        if (_owners.Length == 0 || _owners.Max(owner => load[owner]) - _subscribers.Min(member => load[member]) <= 1) return false;
        Dictionary<int, Stack<int>> partitionsOf = [];
        for (int partition = 0; partition < _owners.Length; partition++)
        {
            if (!partitionsOf.TryGetValue(_owners[partition], out Stack<int>? stack))
            {
                stack = [];
                partitionsOf.Add(_owners[partition], stack);
            }

            stack.Push(partition);
        }

        SortedSet<(int Load, int Member)> subscribersByLoad = [.. _subscribers.Select(member => (load[member], member))];
        SortedSet<(int Load, int Member)> ownersByLoad = [.. partitionsOf.Keys.Select(member => (load[member], member))];
        bool hasChanged = false;
        while (ownersByLoad.Count > 0 && ownersByLoad.Max.Load - subscribersByLoad.Min.Load > 1)
        {
            int from = ownersByLoad.Max.Member;
            int to = subscribersByLoad.Min.Member;
            int partition = partitionsOf[from].Pop();
            if (!partitionsOf.TryGetValue(to, out Stack<int>? stack))
            {
                stack = [];
                partitionsOf.Add(to, stack);
            }

            stack.Push(partition);
            _owners[partition] = to;
            AddLoad(from, -1);
            AddLoad(to, 1);
            hasChanged = true;
        }

        return hasChanged;

        void AddLoad(int member, int by)
        {
            subscribersByLoad.Remove((load[member], member));
            ownersByLoad.Remove((load[member], member));
            load[member] += by;
            subscribersByLoad.Add((load[member], member));
            if (partitionsOf[member].Count > 0) ownersByLoad.Add((load[member], member));
        }
    }

    private bool TryKeep(int member, int partition)
    {
        bool isSubscriber = _subscribers[^1] == member; // Members are added in order, so the current one is the last.
        if (!isSubscriber || partition >= _owners.Length || _owners[partition] != Free) return false;
        _owners[partition] = member;
        return true;
    }

    public void AddTo(List<PartitionId>[] assigned)
    {
        for (int partition = 0; partition < _owners.Length; partition++)
            assigned[_owners[partition]].Add(new PartitionId(_topic.Id, partition));
    }
}
