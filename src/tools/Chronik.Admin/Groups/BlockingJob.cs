using System.Text;
using System.Text.Unicode;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>In a share group with order: the record of a partition that holds up most.</summary>
/// <param name="Attempts">How often it was delivered.</param>
/// <param name="Waiting">How many records wait behind it. The leader counts only those in its window.</param>
internal sealed record BlockingJob(long Offset, int Attempts, long Waiting)
{
    /// <summary>Each key costs a fetch, so only the worst records of a group get theirs.</summary>
    private const int NamedMax = 3;

    private const int KeyBytesMax = 200;

    /// <summary>As text, or else in hex after 0x. Null if it was not read, or if the caller may not read the topic.</summary>
    public string? Key { get; init; }

    public static BlockingJob? Of(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition answer) =>
        answer is { ErrorCode: 0, BlockingOffset: >= 0 } ? new(answer.BlockingOffset, answer.BlockingCount, answer.BlockedRecords) : null;

    /// <summary>The partitions whose records hold up most. Those that have failed come first.</summary>
    public static IEnumerable<LagRow> WorstOf(GroupDetails group) => group.Partitions.Where(row => row.Blocking is not null)
        .OrderByDescending(row => row.Blocking!.HasFailed()).ThenByDescending(row => row.Blocking!.Waiting).Take(NamedMax);

    /// <summary>Fetches the keys of the worst records. The broker checks the right to read them, as for any fetch.</summary>
    /// <param name="mayRead">Spares a fetch that the broker would refuse.</param>
    public static async Task<GroupDetails> WithKeysAsync(KafkaCluster cluster, GroupDetails group, Func<string, bool> mayRead)
    {
        Dictionary<LagRow, LagRow> named = [];
        foreach (LagRow row in WorstOf(group).Where(row => mayRead(row.Topic)))
            named[row] = row with { Blocking = row.Blocking! with { Key = await ReadKeyAsync(cluster, row) } };
        return group with { Partitions = [.. group.Partitions.Select(row => named.GetValueOrDefault(row, row))] };
    }

    /// <summary>False while the record may only be running, as the first one of each busy key is.</summary>
    public bool HasFailed() => Attempts > 1;

    public string InWords(string topic, int partition) =>
        $"Record {Offset} of {topic}-{partition}{(Key is null ? "" : $", with the key {Key},")} "
        + $"has had {Words.Count(Attempts, "attempt")}, and holds up {Words.Count(Waiting, "later record")}.";

    public string Advice() => HasFailed()
        ? "They go on when it succeeds, or has failed for good. The workers' logs say why it fails."
        : "The records of a key run one after the other, so more workers do not help this key.";

    private static async Task<string?> ReadKeyAsync(KafkaCluster cluster, LagRow row)
    {
        PartitionReader<string?> reader = new(cluster, row.Topic, row.Partition, (int _, in RecordBatchView _, in RecordView record) =>
            record.IsKeyNull ? null : TextOf(record.Key));
        try
        {
            return (await reader.ReadAtAsync([row.Blocking!.Offset])).GetValueOrDefault(row.Blocking.Offset);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return null;
        }
    }

    private static string TextOf(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> shown = key[..Math.Min(key.Length, KeyBytesMax)];
        bool isText = Utf8.IsValid(key) && !key.ContainsAnyInRange((byte)0, (byte)(' ' - 1)); // A number's bytes are often valid UTF-8.
        string text = isText ? Encoding.UTF8.GetString(shown) : $"0x{Convert.ToHexStringLower(shown)}";
        return shown.Length < key.Length ? $"{text}…" : text;
    }
}
