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
    KafkaOffset Offset, LeaderEpoch LeaderEpoch, string Metadata, long CommittedAtMs, long ExpiresAtMs, TopicId TopicId)
{
    /// <summary>True if the offset belongs to another topic of the same name. False if either id is unknown.</summary>
    public bool IsOfOtherTopic(TopicId id) => id != TopicId.None && TopicId != TopicId.None && !id.SharesOffsetsWith(TopicId);
}

/// <summary>A group's committed offsets, and the partitions with newer offsets on their way to the log.</summary>
internal sealed class GroupOffsets(GroupTable table, string owner)
{
    // Estimates of the memory.
    private const int OffsetBytes = 96;
    private const int TopicBytes = 256;
    private const int StringBytes = 24;

    private readonly Dictionary<string, Dictionary<int, CommittedOffset>> _byTopic = [];
    private Dictionary<TopicPartition, int>? _inFlight; // Null while empty: it would stay as large as the largest commit.

    /// <summary>Partitions with a committed offset.</summary>
    public int Count { get; private set; }

    public IReadOnlyDictionary<string, Dictionary<int, CommittedOffset>> ByTopic => _byTopic;

    /// <summary>Partitions with a newer offset on its way to the log.</summary>
    public IReadOnlyCollection<TopicPartition> InFlight => (IReadOnlyCollection<TopicPartition>?)_inFlight?.Keys ?? [];

    public static long BytesOf(string metadata) => OffsetBytes + (metadata.Length > 0 ? StringBytes + (sizeof(char) * metadata.Length) : 0);

    public bool TryGet(TopicPartition partition, out CommittedOffset offset)
    {
        offset = default;
        return _byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets)
            && offsets.TryGetValue(partition.Partition, out offset);
    }

    public bool TryGetTopic(string topic, [MaybeNullWhen(false)] out Dictionary<int, CommittedOffset> offsets) =>
        _byTopic.TryGetValue(topic, out offsets);

    public void Put(TopicPartition partition, CommittedOffset offset)
    {
        if (!_byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets))
        {
            offsets = [];
            _byTopic.Add(partition.Topic, offsets);
            Add(count: 0, BytesOfTopic(partition.Topic));
        }

        if (offsets.TryGetValue(partition.Partition, out CommittedOffset known))
        {
            Add(count: 0, BytesOf(offset.Metadata) - BytesOf(known.Metadata));
        }
        else
        {
            // By itself, the dictionary would double.
            if (offsets.Count == offsets.Capacity) offsets.EnsureCapacity(offsets.Count + (offsets.Count / 8) + 1);
            Add(count: 1, BytesOf(offset.Metadata));
        }

        offsets[partition.Partition] = offset;
    }

    public void Remove(TopicPartition partition)
    {
        if (!_byTopic.TryGetValue(partition.Topic, out Dictionary<int, CommittedOffset>? offsets)) return;
        if (!offsets.Remove(partition.Partition, out CommittedOffset removed)) return;
        Add(count: -1, -BytesOf(removed.Metadata));
        if (offsets.Count > 0) return;
        _byTopic.Remove(partition.Topic);
        Add(count: 0, -BytesOfTopic(partition.Topic));
    }

    public void Clear()
    {
        if (Count == 0) return;
        foreach (TopicPartition partition in Partitions()) Remove(partition);
    }

    public bool IsInFlight(TopicPartition partition) => _inFlight?.ContainsKey(partition) == true;

    public void AddInFlight(TopicPartition partition)
    {
        _inFlight ??= [];
        _inFlight[partition] = _inFlight.GetValueOrDefault(partition) + 1;
    }

    public void RemoveInFlight(TopicPartition partition)
    {
        int left = _inFlight![partition] - 1;
        if (left == 0) _inFlight.Remove(partition);
        else _inFlight[partition] = left;
        if (_inFlight.Count == 0) _inFlight = null;
    }

    /// <summary>Partitions with an offset that is committed or on its way to the log.</summary>
    public HashSet<TopicPartition> Partitions()
    {
        HashSet<TopicPartition> partitions = [.. InFlight];
        foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in _byTopic)
        {
            foreach (int partition in offsets.Keys) partitions.Add(new TopicPartition(topic, partition));
        }

        return partitions;
    }

    private static long BytesOfTopic(string topic) => TopicBytes + (sizeof(char) * topic.Length);

    private void Add(int count, long bytes)
    {
        Count += count;
        table.OffsetCount += count;
        table.Memory.Add(owner, bytes);
    }
}
