using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Remote;

/// <summary>Finds out when the store has all records that a topic had when this object was made. It asks their leaders to hurry.</summary>
internal sealed class BackupBarrier(NodeContext node, IReplicaCalls replicas, TopicId topicId)
{
    private readonly Dictionary<int, long> _ends = [];
    private readonly HashSet<int> _reached = [];
    private bool _hasHurriedAll;

    /// <summary>Also true once the topic is deleted or no longer copied.</summary>
    public bool IsReached(CancellationToken cancellation)
    {
        MetadataImage image = node.Metadata.Image;
        if (!image.TopicsById.TryGetValue(topicId, out TopicImage? topic)) return true;
        if (!RemoteConfigs.IsCopied(image, topic, node.Self, node.Settings) || _reached.Count >= topic.Partitions.Length) return true;
        DescribeCopies request = new([topicId.Value]) { Hurries = !_hasHurriedAll };
        IReadOnlyList<CopyDescribed> copies = replicas.DescribeCopies(request, cancellation);
        _hasHurriedAll = copies.Count > 0 && copies.All(copy => copy.IsWhole); // A new leader may not have been ready for the request.
        foreach (CopyDescribed copy in copies)
        {
            _ends.TryAdd(copy.Partition, copy.End);
            if (copy.IsWhole && copy.CopiedTo >= _ends[copy.Partition]) _reached.Add(copy.Partition);
        }

        return _reached.Count >= topic.Partitions.Length;
    }
}
