using System.Collections.Concurrent;
using Chronik.Client;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>
/// Finds where copies end, and whether the source still continues them. A log changes only from its end, so one record shows that: the
/// last one that both should have. The results are in each <see cref="PartitionCopy"/>.
/// </summary>
internal static class CopyCheck
{
    public const string Remedy = "`chronik import restart` begins the copy again, and groups keep their positions";

    private const int AnswerBytes = 1 << 20;
    private const int PartitionsInRound = 128; // An answer holds few batches, so naming all partitions each time would be quadratic.
    private const int UsualBatchBytes = 32 << 10; // A larger batch comes when its partition is the first of a request.

    public static string Replaced(long offset) =>
        $"the source no longer has the record that was copied to offset {offset}: its log was truncated. {Remedy}";

    public static async Task CheckImportingAsync(LeaderRequests source, LeaderRequests target, IReadOnlyList<PartitionCopy> copies)
    {
        if (copies.Count == 0) return;

        // In this order, the work of a second importer cannot look like a loss at either end of the source.
        long beganMs = ExactTime.NowMs;
        await source.ListOffsetsAsync(copies, PartitionOffsets.Start, (copy, offset) => copy.SourceStart = offset);
        await target.ImportAsync(copies, _ => default, (copy, found) =>
            (copy.Start, copy.End, copy.IsAbandoned) = (found.LogStartOffset, found.EndOffset, found.IsAbandoned));
        await ListSourceEndsAsync(source, copies);
        foreach (PartitionCopy copy in copies.Where(copy => copy.IsHealthy && copy.End > copy.SourceEnd))
            copy.Stop($"the source ends at offset {copy.SourceEnd}, and the copy at {copy.End}: the source was truncated. {Remedy}");
        await CompareLastAsync(target, source, copies, copy => copy.End, (copy, offset) => copy.Stop(Replaced(offset)));
        foreach (PartitionCopy copy in copies.Where(copy => copy.IsHealthy))
        {
            if (copy.End == 0) copy.EmptyAtMs = beganMs;
            copy.Position = Math.Max(copy.End, copy.SourceStart);
            copy.IsChecked = true;
            if (copy.End < copy.SourceStart) copy.Missed = new MissedOffsets(copy.End, copy.SourceStart);
        }
    }

    /// <summary>Reads the next batch to copy, which shows a wrong checksum or an old format.</summary>
    public static Task CheckNextAsync(LeaderRequests source, IEnumerable<PartitionCopy> copies) => FindRecordsAsync(
        source, copies.Where(copy => copy is { IsChecked: true, Lag: > 0 }), copy => (copy.Position, UsualBatchBytes), _ => -1);

    /// <summary>
    /// For topics that are ordinary ones here. The source must end where it did at <c>import finish</c>. If that is unknown, the topics
    /// must have the source's last record.
    /// </summary>
    public static async Task CheckFinishedAsync(LeaderRequests source, LeaderRequests target, IReadOnlyList<PartitionCopy> copies)
    {
        await source.ListOffsetsAsync(copies, PartitionOffsets.Start, (copy, offset) => copy.SourceStart = offset);
        await ListSourceEndsAsync(source, copies);
        await target.ListOffsetsAsync(copies, PartitionOffsets.Start, (copy, offset) => copy.Start = offset);
        await target.ListOffsetsAsync(copies, PartitionOffsets.End, (copy, offset) => (copy.End, copy.Position) = (offset, offset));
        PartitionCopy[] inDoubt = [.. copies.Where(copy => copy.IsHealthy && copy.SourceEnd != copy.Route.ImportedEnd)];
        foreach (PartitionCopy copy in inDoubt)
        {
            if (copy.Route.ImportedEnd is { } end && copy.SourceEnd > end)
                copy.Stop($"{Lacks(end)}, and the source ends at {copy.SourceEnd}");
            else if (copy.SourceEnd > copy.End)
                copy.Stop(Lacks(copy.SourceEnd - 1));
        }

        await CompareLastAsync(source, target, inDoubt, copy => copy.SourceStableEnd, (copy, offset) => copy.Stop(Lacks(offset)));

        static string Lacks(long offset) => $"the source's record at offset {offset} is not here";
    }

    public static async Task ListSourceEndsAsync(LeaderRequests source, IReadOnlyList<PartitionCopy> copies)
    {
        // In the other order, each new record would look like an open transaction.
        await source.ListOffsetsAsync(copies, PartitionOffsets.End, (copy, offset) => copy.SourceEnd = offset);
        await source.ListOffsetsAsync(
            copies, PartitionOffsets.End, (copy, offset) => copy.SourceStableEnd = Math.Min(offset, copy.SourceEnd), isCommitted: true);
    }

    /// <summary>Looks for the last record of the shorter log in the longer one.</summary>
    private static async Task CompareLastAsync(
        LeaderRequests shorter, LeaderRequests longer, IEnumerable<PartitionCopy> copies, Func<PartitionCopy, long> endOf,
        Action<PartitionCopy, long> differs)
    {
        IEnumerable<PartitionCopy> overlapping = copies.Where(copy => endOf(copy) > Math.Max(copy.Start, copy.SourceStart));
        IReadOnlyDictionary<PartitionCopy, FoundRecord> last =
            await FindRecordsAsync(shorter, overlapping, copy => (endOf(copy) - 1, UsualBatchBytes), copy => endOf(copy) - 1);
        IReadOnlyDictionary<PartitionCopy, FoundRecord> others =
            await FindRecordsAsync(longer, last.Keys, copy => (endOf(copy) - 1, last[copy].BatchBytes), copy => last[copy].Record.Offset);
        foreach ((PartitionCopy copy, (RecordDigest record, _)) in last)
        {
            if (!copy.IsHealthy || copy.IsCheckCutShort) continue;
            bool isThere = others.TryGetValue(copy, out FoundRecord other) && other.Record.Offset == record.Offset;
            if (!isThere && copy.Route.IsCompacted) copy.IsLastRecordGone = true;
            else if (!isThere || other.Record != record) differs(copy, record.Offset);
        }
    }

    /// <summary>Reads one batch of each partition, and finds its last committed record or marker up to an offset, if it has one.</summary>
    private static async Task<IReadOnlyDictionary<PartitionCopy, FoundRecord>> FindRecordsAsync(
        LeaderRequests leaders, IEnumerable<PartitionCopy> copies, Func<PartitionCopy, (long Offset, int Bytes)> wanted,
        Func<PartitionCopy, long> upTo)
    {
        ConcurrentDictionary<PartitionCopy, FoundRecord?> answered = new();
        List<PartitionCopy> open = [.. copies.Where(copy => copy.IsHealthy)];
        while (open.Count > 0 && !leaders.IsOverQuota)
        {
            ConcurrentBag<PartitionCopy> empty = [];
            await leaders.FetchAsync(open.Take(PartitionsInRound), wanted, AnswerBytes, leaders.StoredWaitMs, (copy, fetched) =>
            {
                if (TryFindRecord(copy, fetched, upTo(copy), out FoundRecord? found)) answered[copy] = found;
                else if (fetched.LastStableOffset <= wanted(copy).Offset) answered[copy] = null;
                else empty.Add(copy);
            });

            // A full answer leaves partitions for the next one. If no partition got a batch, asking again at once would not help.
            if (open.RemoveAll(copy => !copy.IsHealthy || answered.ContainsKey(copy)) > 0) continue;
            foreach (PartitionCopy copy in empty) copy.Fail($"a leader sends no batch for offset {wanted(copy).Offset}");
        }

        foreach (PartitionCopy copy in open) copy.IsCheckCutShort = true;
        return answered.Where(one => one.Value is not null).ToDictionary(one => one.Key, one => one.Value!.Value);
    }

    /// <summary>False if the answer has no whole batch.</summary>
    private static bool TryFindRecord(PartitionCopy copy, FetchResponse.PartitionData fetched, long upTo, out FoundRecord? found)
    {
        found = null;
        try
        {
            BatchEnumerator batches = new((fetched.Records as MemoryRecords)?.Memory ?? default, fetched.AbortedTransactions);
            if (!batches.MoveNext()) return false;
            RecordBatchView batch = batches.Batch;
            if (batch.RecordCount == 0 || (batches.IsHidden && !batch.IsControl)) return true;
            foreach (RecordView record in batch.Records())
            {
                if (record.Offset.Value > upTo) break;
                found = new FoundRecord(batch.IsControl ? RecordDigest.OfMarker(batch) : RecordDigest.Of(record), (int)batch.Size);
            }
        }
        catch (Exception e) when (e is ClientException or ProtocolException or InvalidDataException)
        {
            copy.Stop(e.Message);
        }

        return true;
    }

    private readonly record struct FoundRecord(RecordDigest Record, int BatchBytes);
}
