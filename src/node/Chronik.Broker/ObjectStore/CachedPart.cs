using Chronik.Model;

namespace Chronik.Broker.ObjectStore;

/// <summary>A part of an object in the <see cref="PartCache"/>. It is being read, or was read, or could not be read.</summary>
internal sealed class CachedPart
{
    public CachedPart(PartitionId partition, RemoteRange range, KafkaOffset from, int wantedBytes)
    {
        Key = (partition, range);
        First = from;
        Next = from + 1;
        WantedBytes = wantedBytes;
        Node = new LinkedListNode<CachedPart>(this);
    }

    public (PartitionId Partition, RemoteRange Range) Key { get; }

    /// <summary>The part's first offset. Until the part is read, it covers only the offset that was asked for.</summary>
    public KafkaOffset First { get; set; }

    /// <summary>The offset after the part's records.</summary>
    public KafkaOffset Next { get; set; }

    public int WantedBytes { get; }

    /// <summary>The memory that is counted for it.</summary>
    public long Bytes { get; set; }

    /// <summary>When a client last asked for it: as a timestamp, and as the bytes that the cache had taken in by then.</summary>
    public (long Timestamp, long Loaded) LastUse { get; set; }

    /// <summary>The part's link in the cache's lists for eviction. It is in no list while the part is being read.</summary>
    public LinkedListNode<CachedPart> Node { get; }

    public TaskCompletionSource<RangeRead> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
