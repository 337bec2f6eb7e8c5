using System.Text.Json;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.ObjectStore;

/// <summary>
/// How far the share groups and the schedule of a partition have come, as JSON. The leader writes a new object after a change. Its name
/// ends with the checksum, so a listing tells the next leader whether the content is current.
/// </summary>
internal sealed record StoredPositions
{
    public static readonly StoredPositions None = new();

    /// <summary>By group: every record before the offset is finished.</summary>
    public SortedDictionary<string, long>? ShareStarts { get; init; }

    /// <summary>Null if the operator must say where a restored schedule continues.</summary>
    public StoredCursor? Schedule { get; init; }

    /// <summary>
    /// The log's end offset, rounded down in steps of a tenth of a restore's jump; null unless the log is far ahead of its copy. A restore
    /// gives new records higher offsets.
    /// </summary>
    public long? End { get; init; }

    /// <summary>
    /// The leader's epoch, rounded down in steps of a tenth of a restore's jump; null until it has risen by one step in this cluster. A
    /// restore gives its leaders higher epochs.
    /// </summary>
    public int? Epoch { get; init; }

    public static string Prefix(int owner) => $"positions/{StoreKeys.Format(owner)}/";

    public static string Prefix(int owner, TopicId topic) => $"{Prefix(owner)}{topic}/";

    public static string Prefix(int owner, PartitionId partition) =>
        $"{Prefix(owner, partition.Topic)}{StoreKeys.Format(partition.Partition)}/";

    /// <summary>The keys below a prefix by the prefix of their partition, the oldest first.</summary>
    public static ILookup<string, string> List(IObjectStore store, string prefix, CancellationToken cancellation) =>
        store.List(prefix, cancellation).Select(found => found.Key).ToLookup(StoreKeys.FolderOf);

    /// <summary>The newest positions below a prefix, by the prefix of their partition. Damaged ones count as none.</summary>
    /// <param name="requests">How many requests may run at once.</param>
    public static Dictionary<string, StoredPositions> ReadAll(
        IObjectStore store, string prefix, int requests, CancellationToken cancellation)
    {
        List<IGrouping<string, string>> partitions = [.. List(store, prefix, cancellation)];
        StoredPositions?[] newest = ConcurrentRequests.Select(partitions, requests, ReadNewest);
        Dictionary<string, StoredPositions> byPartition = [];
        for (int i = 0; i < newest.Length; i++)
            if (newest[i] is { } positions) byPartition.Add(partitions[i].Key, positions);
        return byPartition;

        StoredPositions? ReadNewest(IGrouping<string, string> keys)
        {
            if (TryRead(store, keys.Last(), cancellation) is { } positions) return positions;

            // A running cluster may have replaced the object since the listing.
            IEnumerable<string> currentKeys = List(store, keys.Key, cancellation)[keys.Key];
            return TryRead(store, currentKeys.LastOrDefault(keys.Last()), cancellation);
        }
    }

    /// <summary>Null if the object is gone or damaged.</summary>
    public static StoredPositions? TryRead(IObjectStore store, string key, CancellationToken cancellation) =>
        store.Read(key, cancellation) is { } bytes && StoredChecksum.MatchesKey(key, bytes)
            ? JsonSerializer.Deserialize(bytes, StoredJsonContext.Default.StoredPositions)
            : null;

    public static long ChecksumIn(string key) => StoredChecksum.InKey(key);

    public long Checksum() => Crc32C.Compute(ToBytes());

    /// <summary>Returns the object's key.</summary>
    /// <param name="count">A sequence number, higher than in this leader's earlier objects.</param>
    public string Write(IObjectStore store, int owner, PartitionId partition, LeaderEpoch epoch, long count, CancellationToken cancellation)
    {
        string name = $"{StoreKeys.Format(epoch.Value)}-{StoreKeys.Format(count)}-{StoreKeys.Format(Checksum())}";
        store.TryCreate(Prefix(owner, partition) + name, ToBytes(), cancellation);
        return Prefix(owner, partition) + name;
    }

    private byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, StoredJsonContext.Default.StoredPositions);
}

/// <summary>How far a schedule has delivered its records.</summary>
/// <param name="Oldest">No record before this offset waits.</param>
/// <param name="Mark">A record before this offset is delivered, unless it is due after the last delivered one.</param>
/// <param name="LastDueMs">When the last delivered record was due.</param>
internal sealed record StoredCursor(long Oldest, long Mark, long LastDueMs, long LastOffset)
{
    /// <summary>No record is delivered.</summary>
    public static readonly StoredCursor Start = new(0, 0, 0, 0);

    /// <summary>
    /// A previous cursor that had reached a later due time than this one, as after a step of the clock. The records that it had passed
    /// count as delivered, too.
    /// </summary>
    public StoredCursor? Ahead { get; init; }

    /// <summary>The log's end offset when an operator last used schedule.resume.at to deliver records again.</summary>
    public long? RepeatsTo { get; init; }
}
