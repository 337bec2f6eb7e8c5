using System.Collections.Concurrent;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>To /user/chronik/rpc: asks how far the partitions are copied that a node leads. Since level 6.</summary>
internal sealed record DescribeCopies(IReadOnlyList<Guid> Topics) : IRpcMessage
{
    /// <summary>True to copy the present records without waiting for the upload interval.</summary>
    public bool Hurries { get; init; }

    /// <summary>True to look for missing objects now, in all topics.</summary>
    public bool Checks { get; init; }

    /// <summary>After a verification: the keys of the objects in which it has found damage.</summary>
    public IReadOnlyList<string>? Damaged { get; init; }
}

internal sealed record CopiesDescribed(IReadOnlyList<CopyDescribed> Copies) : IRpcMessage;

/// <param name="CopiedTo">Where the ranges of the log end.</param>
/// <param name="Gaps">The offsets between the ranges, whose records an earlier restore has lacked.</param>
internal sealed record CopyDescribed(
    Guid Topic, int Partition, long LogStart, long LocalStart, long CopiedTo, long End, long Gaps, bool IsWhole, double SecondsBehind);

/// <summary>The copies of the partitions that this node leads. Thread-safe.</summary>
internal sealed class PartitionBackups(NodeContext node, LocalPartitions partitions)
{
    private readonly ConcurrentDictionary<PartitionId, PartitionBackup> _copies = new();
    private long _checkWantedAt = long.MinValue;

    /// <summary>Checks before this timestamp are out of date.</summary>
    public long CheckWantedAt => Volatile.Read(ref _checkWantedAt);

    /// <summary>Only the store's thread calls this.</summary>
    public PartitionBackup Of(Partition partition, PartitionView view) =>
        Find(partition, view) ?? (_copies[partition.Id] = new PartitionBackup(partition, view.Epoch));

    /// <summary>Forgets the replicas that have left this node.</summary>
    public void Prune()
    {
        foreach ((PartitionId id, PartitionBackup copy) in _copies)
            if (partitions.Find(id) != copy.Partition) _copies.TryRemove(id, out _);
    }

    public CopiesDescribed Answer(DescribeCopies request)
    {
        if (request.Damaged is { Count: > 0 } keys)
            foreach (PartitionBackup copy in _copies.Values) copy.Suspects = keys;
        bool mayBeRepaired = request.Damaged is not null && node.ObjectStore?.Describe().LostObjects > 0;
        if (request.Checks || mayBeRepaired) Volatile.Write(ref _checkWantedAt, node.Time.GetTimestamp());
        IEnumerable<TopicImage> topics =
            request.Topics.Select(id => node.Metadata.Image.TopicsById.GetValueOrDefault(new TopicId(id))).OfType<TopicImage>();
        List<CopyDescribed> copies = [];
        foreach (PartitionId id in topics.SelectMany(topic => topic.Partitions.Select((_, i) => new PartitionId(topic.Id, i))))
        {
            if (partitions.Find(id) is not { View: { IsLeader: true, Failure: null } view } partition) continue;
            PartitionBackup? copy = Find(partition, view);
            if (request.Hurries) copy?.WantedTo = view.HighWatermark;
            KafkaOffset copiedTo = view.Remote.Ranges.IsEmpty ? view.LogStartOffset : PartitionBackup.EndOf(view);
            copies.Add(new CopyDescribed(
                id.Topic.Value, id.Partition, view.LogStartOffset.Value, view.LocalStartOffset.Value, copiedTo.Value,
                view.HighWatermark.Value, RemoteRanges.CountMissing([.. view.Remote.Ranges]), copy is { IsWhole: true },
                copy?.BehindSince is { } since ? node.Time.GetElapsedTime(since).TotalSeconds : 0));
        }

        return new CopiesDescribed(copies);
    }

    private PartitionBackup? Find(Partition partition, PartitionView view) =>
        _copies.TryGetValue(partition.Id, out PartitionBackup? copy) && copy.Partition == partition && copy.Epoch == view.Epoch ? copy : null;
}
