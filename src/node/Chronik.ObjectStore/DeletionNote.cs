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
    private const string StartKind = "start";
    private const string UnusedKind = "unused";

    /// <summary>The notes among objects.</summary>
    public static IEnumerable<DeletionNote> Among(IEnumerable<StoredObject> objects, PartitionId partition)
    {
        string prefix = StoreKeys.Partition(partition);
        foreach (StoredObject found in objects)
        {
            if (!found.Key.StartsWith(prefix, StringComparison.Ordinal)) continue;
            if (found.Key[prefix.Length..].Split('-') is not [var kind, var epochText, var numberText]) continue;
            if (kind is not (StartKind or UnusedKind)) continue;
            long epoch = StoreKeys.ParseNumber(epochText);
            long number = StoreKeys.ParseNumber(numberText);
            if (epoch is < 0 or > int.MaxValue || number < 0) continue;
            yield return new DeletionNote(found, new LeaderEpoch((int)epoch), kind == StartKind ? new KafkaOffset(number) : null);
        }
    }

    /// <summary>The prefix of a partition's notes with a log start.</summary>
    public static string StartPrefix(PartitionId partition) => $"{StoreKeys.Partition(partition)}{StartKind}-";

    /// <summary>The prefix of a partition's notes that list ranges.</summary>
    public static string UnusedPrefix(PartitionId partition) => $"{StoreKeys.Partition(partition)}{UnusedKind}-";

    /// <summary>True for the key of a note that lists ranges.</summary>
    public static bool ListsRanges(string key) => StoreKeys.NameOf(key).StartsWith($"{UnusedKind}-", StringComparison.Ordinal);

    public static void WriteStart(
        IObjectStore store, PartitionId partition, LeaderEpoch epoch, KafkaOffset logStart, CancellationToken cancellation) =>
        store.TryCreate(KeyOf(partition, StartKind, epoch, logStart.Value), ReadOnlyMemory<byte>.Empty, cancellation);

    public static void WriteUnused(
        IObjectStore store, PartitionId partition, LeaderEpoch epoch, IEnumerable<RemoteRange> ranges, CancellationToken cancellation)
    {
        byte[] lines = StoreKeys.ToLines(ranges);
        string key = KeyOf(partition, UnusedKind, epoch, Crc32C.Compute(lines));
        if (store.TryCreate(key, lines, cancellation)) return;
        // The key exists with other bytes. The key contains the checksum of the right bytes, so the stored note is damaged: replace it. The
        // new note has a later timestamp, which only delays the deletion of the ranges.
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
