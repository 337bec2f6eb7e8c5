using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.ObjectStore;

/// <summary>
/// An object that marks other objects of a partition as no longer needed. Its timestamp in the store says since when. There are two kinds:
/// "start-EPOCH-OFFSET" is empty, and names the log's start. "unused-EPOCH-CHECKSUM" lists ranges after that start, one in each line.
/// </summary>
/// <param name="Epoch">Of the leader that wrote it.</param>
/// <param name="LogStart">Null if the note lists ranges.</param>
internal sealed record DeletionNote(StoredObject Object, LeaderEpoch Epoch, KafkaOffset? LogStart)
{
    private const string Start = "start";
    private const string Unused = "unused";

    /// <summary>The notes among objects.</summary>
    public static IEnumerable<DeletionNote> Among(IEnumerable<StoredObject> objects, PartitionId partition)
    {
        string prefix = StoreKeys.Partition(partition);
        foreach (StoredObject found in objects)
        {
            if (!found.Key.StartsWith(prefix, StringComparison.Ordinal)) continue;
            if (found.Key[prefix.Length..].Split('-') is not [var kind, var epochText, var numberText]) continue;
            if (kind is not (Start or Unused)) continue;
            long epoch = StoreKeys.Number(epochText);
            long number = StoreKeys.Number(numberText);
            if (epoch is < 0 or > int.MaxValue || number < 0) continue;
            yield return new DeletionNote(found, new LeaderEpoch((int)epoch), kind == Start ? new KafkaOffset(number) : null);
        }
    }

    /// <summary>True for the key of a note that lists ranges.</summary>
    public static bool ListsRanges(string key) => StoreKeys.NameOf(key).StartsWith($"{Unused}-", StringComparison.Ordinal);

    public static void WriteStart(
        IObjectStore store, PartitionId partition, LeaderEpoch epoch, KafkaOffset logStart, CancellationToken cancellation) =>
        store.TryCreate(KeyOf(partition, Start, epoch, logStart.Value), ReadOnlyMemory<byte>.Empty, cancellation);

    public static void WriteUnused(
        IObjectStore store, PartitionId partition, LeaderEpoch epoch, IEnumerable<RemoteRange> ranges, CancellationToken cancellation)
    {
        byte[] lines = StoreKeys.ToLines(ranges);
        string key = KeyOf(partition, Unused, epoch, Crc32C.Compute(lines));
        if (store.TryCreate(key, lines, cancellation)) return;
        // The name has the checksum, so other bytes there are damaged. The new note's later timestamp only delays the deletion.
        store.Delete([key], cancellation);
        store.TryCreate(key, lines, cancellation);
    }

    /// <summary>The ranges that the note lists; none if it is gone or damaged.</summary>
    public IEnumerable<RemoteRange> ReadUnused(IObjectStore store, CancellationToken cancellation) =>
        LogStart is null && store.Read(Object.Key, cancellation) is { } lines && StoredChecksum.MatchesKey(Object.Key, lines)
            ? StoreKeys.ParseLines(lines).OfType<RemoteRange>()
            : [];

    private static string KeyOf(PartitionId partition, string kind, LeaderEpoch epoch, long number) =>
        $"{StoreKeys.Partition(partition)}{kind}-{StoreKeys.Format(epoch.Value)}-{StoreKeys.Format(number)}";
}
