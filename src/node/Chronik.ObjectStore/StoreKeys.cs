using System.Globalization;
using System.Text;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// The names of objects. Numbers have leading zeros, so that lists are in their order. A name tells a restore all that it must know before
/// it reads the object.
/// </summary>
internal static class StoreKeys
{
    internal const string Clusters = "cluster/";
    internal const string Topics = "topics/";
    private const string Owners = "owner/";
    private const int RangeNumbersMax = 9;

    /// <summary>The object with a <see cref="StoredOwner"/>.</summary>
    public static string Owner(int number) => Owners + Format(number);

    /// <summary>The highest number of an owner; 0 if there is none.</summary>
    public static int LatestOwner(IObjectStore store, CancellationToken cancellation) =>
        store.List(Owners, cancellation).Select(found => (int)ParseNumber(found.Key.AsSpan(Owners.Length))).DefaultIfEmpty().Max();

    /// <summary>The number of the first owner that came after a time; the highest possible number if none did.</summary>
    internal static int FirstOwnerAfter(IObjectStore store, DateTimeOffset time, CancellationToken cancellation) =>
        store.List(Owners, cancellation).Where(found => found.Written > time)
            .Select(found => (int)ParseNumber(found.Key.AsSpan(Owners.Length))).FirstOrDefault(int.MaxValue);

    /// <summary>The prefix of an owner's <see cref="StoredCluster"/> objects.</summary>
    public static string ClustersOf(int owner) => $"{Clusters}{Format(owner)}/";

    /// <summary>The object with an owner's <see cref="StoredCluster"/>, as of an offset of its metadata.</summary>
    public static string Cluster(int owner, KafkaOffset metadata) => ClustersOf(owner) + Format(metadata.Value);

    /// <summary>The prefix of an owner's heartbeats.</summary>
    internal static string HeartbeatsOf(int owner) => $"alive/{Format(owner)}/";

    /// <summary>The empty object with which the controller of an epoch shows that its cluster runs.</summary>
    internal static string Heartbeat(int owner, LeaderEpoch epoch, long count) =>
        $"{HeartbeatsOf(owner)}{Format(epoch.Value)}-{Format(count)}";

    /// <summary>The prefix of all objects of a topic.</summary>
    public static string Topic(TopicId topic) => $"{Topics}{topic}/";

    /// <summary>The prefix of all objects of a partition.</summary>
    public static string Partition(PartitionId partition) => $"{Topic(partition.Topic)}{Format(partition.Partition)}/";

    /// <summary>The object that holds a range.</summary>
    public static string Range(PartitionId partition, RemoteRange range) => Partition(partition) + Text(range);

    /// <summary>The range that an object holds; null if the key belongs to no range of the partition.</summary>
    public static RemoteRange? RangeOf(PartitionId partition, string key)
    {
        string prefix = Partition(partition);
        return key.StartsWith(prefix, StringComparison.Ordinal) ? ParseName(key.AsSpan(prefix.Length)) : null;
    }

    /// <summary>An object's name: FIRST-NEXT-EPOCH-LOGSTART[-BYTES-MAXTIMESTAMP[-NUMBER[-TRANSACTIONSTO[-JOINEDIN]]]].</summary>
    public static string Text(RemoteRange range)
    {
        string text = $"{Format(range.First.Value)}-{Format(range.Next.Value)}-{Format(range.Epoch.Value)}-{Format(range.LogStart.Value)}";
        if (range.Bytes > 0) text = $"{text}-{Format(range.Bytes)}-{Format(range.MaxTimestamp)}";
        if (range.IsJoined) return $"{text}-{Format(range.Number)}-{Format(range.TransactionsTo.Value)}-{Format(range.JoinedIn)}";
        if (range.HasTransactions) return $"{text}-{Format(range.Number)}-{Format(range.TransactionsTo.Value)}";
        return range.IsRewritten ? $"{text}-{Format(range.Number)}" : text;
    }

    /// <summary>Null if the text is no range.</summary>
    public static RemoteRange? Parse(string text) => ParseName(text);

    /// <inheritdoc cref="Parse"/>
    internal static RemoteRange? ParseName(ReadOnlySpan<char> text)
    {
        Span<long> numbers = stackalloc long[RangeNumbersMax]; // In the order that Text describes.
        numbers.Clear();
        int count = 0;
        foreach (Range part in text.Split('-'))
        {
            long number = ParseNumber(text[part]);
            if (number < 0 || count == RangeNumbersMax) return null;
            numbers[count++] = number;
        }

        bool hasSize = count >= 6; // Names with 4 numbers were written before ranges had sizes and times.
        bool isRange = (hasSize || count == 4) && numbers[1] > numbers[0] && Math.Max(numbers[2], numbers[8]) <= int.MaxValue;
        if (!isRange) return null;
        RemoteRange range = new(
            new KafkaOffset(numbers[0]), new KafkaOffset(numbers[1]), new LeaderEpoch((int)numbers[2]), new KafkaOffset(numbers[3]));
        if (!hasSize) return range;
        return range with
        {
            Bytes = numbers[4],
            MaxTimestamp = numbers[5],
            Number = numbers[6],
            TransactionsTo = new KafkaOffset(numbers[7]),
            JoinedIn = (int)numbers[8],
        };
    }

    /// <summary>A key up to its last slash.</summary>
    internal static string FolderOf(string key) => key[..(key.LastIndexOf('/') + 1)];

    /// <summary>A key after its last slash.</summary>
    internal static string NameOf(string key) => key[(key.LastIndexOf('/') + 1)..];

    /// <summary>The content of an object that lists ranges.</summary>
    internal static byte[] ToLines(IEnumerable<RemoteRange> ranges) => Encoding.ASCII.GetBytes(string.Join('\n', ranges.Select(Text)));

    internal static IEnumerable<RemoteRange?> ParseLines(byte[] lines) =>
        Encoding.ASCII.GetString(lines).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Parse);

    internal static string Format(int number) => number.ToString("D10", CultureInfo.InvariantCulture);

    internal static string Format(long number) => number.ToString("D19", CultureInfo.InvariantCulture);

    /// <summary>Parses a number in a key; -1 if the text is no number.</summary>
    internal static long ParseNumber(ReadOnlySpan<char> text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : -1;
}
