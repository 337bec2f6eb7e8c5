using System.Diagnostics.CodeAnalysis;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>An offset that a group has committed.</summary>
/// <param name="Offset">The next offset to read.</param>
/// <param name="LeaderEpoch">The epoch of the last record read, or unknown.</param>
/// <param name="Metadata">The client's text; may be empty.</param>
/// <param name="ExpiresAtMs">When the offset expires, independently of the retention; -1 when the client did not say.</param>
/// <param name="TopicId">None when the client did not say.</param>
internal readonly record struct CommittedOffset(
    KafkaOffset Offset, LeaderEpoch LeaderEpoch, string Metadata, long CommittedAtMs, long ExpiresAtMs, TopicId TopicId);

/// <summary>A group's committed offsets, and the partitions with newer offsets on their way to the log.</summary>
internal sealed class GroupOffsets
{
    private readonly Dictionary<string, Dictionary<int, CommittedOffset>> _byTopic = [];
    private readonly Dictionary<TopicPartition, int> _inFlight = [];

    /// <summary>Partitions with a committed offset.</summary>
    public int Count { get; private set; }

    public IReadOnlyDictionary<string, Dictionary<int, CommittedOffset>> ByTopic => _byTopic;

    /// <summary>Partitions with a newer offset on its way to the log.</summary>
    public IReadOnlyCollection<TopicPartition> InFlight => _inFlight.Keys;

    public bool TryGet(TopicPartition partition, out CommittedOffset offset)
    {
        offset = default;
        return _byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets)
            && offsets.TryGetValue(partition.Partition, out offset);
    }

    public bool TryGetTopic(string topic, [MaybeNullWhen(false)] out Dictionary<int, CommittedOffset> offsets) =>
        _byTopic.TryGetValue(topic, out offsets);

    /// <summary>Returns true when the partition had no offset.</summary>
    public bool Put(TopicPartition partition, CommittedOffset offset)
    {
        if (!_byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets))
        {
            offsets = [];
            _byTopic.Add(partition.Topic, offsets);
        }

        bool isNew = offsets.TryAdd(partition.Partition, offset);
        if (isNew) Count++;
        else offsets[partition.Partition] = offset;
        return isNew;
    }

    /// <summary>Returns true when the partition had an offset.</summary>
    public bool Remove(TopicPartition partition)
    {
        if (!_byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets)) return false;
        if (!offsets.Remove(partition.Partition)) return false;
        if (offsets.Count == 0) _byTopic.Remove(partition.Topic);
        Count--;
        return true;
    }

    public bool IsInFlight(TopicPartition partition) => _inFlight.ContainsKey(partition);

    public void AddInFlight(TopicPartition partition) => _inFlight[partition] = _inFlight.GetValueOrDefault(partition) + 1;

    public void RemoveInFlight(TopicPartition partition)
    {
        int left = _inFlight[partition] - 1;
        if (left == 0) _inFlight.Remove(partition);
        else _inFlight[partition] = left;
    }

    /// <summary>Partitions with an offset that is committed or on its way to the log.</summary>
    public HashSet<TopicPartition> Partitions()
    {
        HashSet<TopicPartition> partitions = new(_inFlight.Keys);
        foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in _byTopic)
        {
            foreach (int partition in offsets.Keys) partitions.Add(new TopicPartition(topic, partition));
        }

        return partitions;
    }
}
