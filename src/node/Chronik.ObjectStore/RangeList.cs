using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.ObjectStore;

/// <summary>
/// An object that lists a partition's ranges up to the last rewritten one. The newest list tells a restore which rewrite is complete. So
/// the restore never combines an old value with a later object that lacks the value's tombstone.
/// </summary>
/// <remarks>
/// In a rewrite, the leader copies a compacted log again, into new objects. It writes the list after those objects. The list's name is
/// "list-EPOCH-COUNT-CHECKSUM".
/// </remarks>
/// <param name="Epoch">Of the leader that wrote it.</param>
internal sealed record RangeList(StoredObject Object, int Epoch)
{
    private const string Kind = "list";

    /// <summary>The lists among a partition's objects, the oldest first.</summary>
    public static IEnumerable<RangeList> Among(IEnumerable<StoredObject> objects, PartitionId partition)
    {
        string prefix = $"{StoreKeys.Partition(partition)}{Kind}-";
        return objects.Where(found => found.Key.StartsWith(prefix, StringComparison.Ordinal))
            .OrderBy(found => found.Key, StringComparer.Ordinal)
            .Select(found => new RangeList(found, (int)StoreKeys.ParseNumber(found.Key[prefix.Length..].Split('-')[0])));
    }

    public static bool IsKey(string key) => StoreKeys.NameOf(key).StartsWith($"{Kind}-", StringComparison.Ordinal);

    /// <param name="count">A sequence number, higher than in this leader's earlier lists.</param>
    public static void Write(
        IObjectStore store, PartitionId partition, LeaderEpoch epoch, long count, IEnumerable<RemoteRange> ranges,
        CancellationToken cancellation)
    {
        byte[] lines = StoreKeys.ToLines(ranges);
        string name = $"{Kind}-{StoreKeys.Format(epoch.Value)}-{StoreKeys.Format(count)}-{ChecksumOf(lines)}";
        store.TryCreate(StoreKeys.Partition(partition) + name, lines, cancellation);
    }

    /// <summary>Null if the key is null, or if the object is gone or damaged.</summary>
    public static List<RemoteRange>? TryRead(IObjectStore store, string? key, CancellationToken cancellation) =>
        key is not null && store.Read(key, cancellation) is { } lines && StoredChecksum.MatchesKey(key, lines)
            ? [.. StoreKeys.ParseLines(lines).OfType<RemoteRange>()]
            : null;

    private static string ChecksumOf(byte[] lines) => StoreKeys.Format((long)Crc32C.Compute(lines));
}
