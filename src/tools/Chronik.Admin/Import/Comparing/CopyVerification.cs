using Chronik.Client;

namespace Chronik.Admin;

/// <param name="Records">How many records are equal in both clusters.</param>
/// <param name="Differences">The first difference of each partition that has one.</param>
internal sealed record VerifiedTopic(string Topic, long Records, IReadOnlyList<string> Differences);

/// <param name="UnreadFrom">
/// The first offset at which a reader of the copy has not seen the source's record. Null if the copy only keeps a key that is deleted.
/// </param>
internal sealed record RecordDifference(long? UnreadFrom, string Text);

/// <summary>Compares all records of a topic at the offsets that both clusters have.</summary>
/// <remarks>
/// The clusters compact at different times, so one may have a record that the other has removed. That is no difference if both end with
/// the same value for its key. Only keys whose latest record is on one side are kept in memory; a second reading decides about them.
/// </remarks>
/// <param name="count">Told of the records that have been compared since its last call.</param>
internal sealed class CopyVerification(ImportClusters clusters, ImportStatus topic, Action<long> count)
{
    private const int FetchBytes = 4 << 20;

    private readonly Fetcher _source = new(clusters.Source, topic.Topic.Name) { PartitionBytes = FetchBytes, AnswerBytes = FetchBytes };
    private readonly Fetcher _target = new(clusters.Target, topic.Topic.Name) { PartitionBytes = FetchBytes, AnswerBytes = FetchBytes };
    private long _records;
    private bool _awaitsTombstone; // The source has begun to remove a key, and may remove its tombstone at any time.

    /// <summary>Also notes the <see cref="ExactTime"/> of an unfinished, compacted copy that is equal.</summary>
    public async Task<VerifiedTopic> RunAsync()
    {
        long beganMs = ExactTime.NowMs;
        List<string> differences = [];
        foreach (PartitionCopy copy in topic.Partitions)
        {
            if (await FindDifferenceAsync(copy, copy.End) is { } found) differences.Add($"partition {copy.Name.Partition}: {found.Text}");
        }

        if (differences.Count == 0 && topic.Problem is { } problem) differences.Add(problem);
        if (topic.Topic is { IsImporting: true, IsCompacted: true })
        {
            if (differences.Count > 0) await ExactTime.TryWriteAsync(clusters, topic.Topic, atMs: null);
            else if (!_awaitsTombstone) await ExactTime.TryWriteAsync(clusters, topic.Topic, beganMs);
        }

        return new VerifiedTopic(topic.Topic.Name, _records, differences);
    }

    /// <summary>The first difference before an offset; null if there is none.</summary>
    public Task<RecordDifference?> FindDifferenceAsync(PartitionCopy copy, long end) =>
        FindDifferenceAsync(new Range(copy.Name.Partition, Math.Max(copy.Start, copy.SourceStart), Math.Min(end, copy.SourceStableEnd)));

    private static RecordDifference OnlyOnOneSide(bool isSource, long offset) =>
        new(offset, $"only the {(isSource ? "source" : "copy")} has the record at offset {offset}");

    private DigestReader Read(Fetcher fetcher, Range range) =>
        new(fetcher, range.Partition, range.From, range.End, clusters.Target.NewRetryTimeout());

    private async Task<RecordDifference?> FindDifferenceAsync(Range range)
    {
        DigestReader originals = Read(_source, range);
        DigestReader copies = Read(_target, range);
        HashSet<ulong> doubtfulKeys = [];
        while (true)
        {
            RecordDigest? original = await originals.PeekAsync();
            RecordDigest? copy = await copies.PeekAsync();
            if (original is null && copy is null) return doubtfulKeys.Count == 0 ? null : await CompareLastValuesAsync(range, doubtfulKeys);
            count(1);
            if (original is { } record && copy?.Offset == record.Offset)
            {
                if (record.DifferenceTo(copy.Value) is { } what) return new(record.Offset, $"at offset {record.Offset}, {what}");
                doubtfulKeys.Remove(record.Key);
                originals.Skip();
                copies.Skip();
                _records++;
                continue;
            }

            bool isSource = copy is null || original?.Offset < copy.Value.Offset;
            RecordDigest single = (isSource ? original : copy)!.Value;
            (isSource ? originals : copies).Skip();
            if (single.Offset < (isSource ? copies : originals).DeletedTo) continue;
            if (!topic.Topic.IsCompacted) return OnlyOnOneSide(isSource, single.Offset);
            if (single.Key != RecordDigest.Null) doubtfulKeys.Add(single.Key); // Compaction removes all records without a key.
        }
    }

    /// <summary>Reads beyond the range, because a newer record there may be the reason why compaction has removed one.</summary>
    private async Task<RecordDifference?> CompareLastValuesAsync(Range range, HashSet<ulong> keys)
    {
        DigestReader originalReader = Read(_source, range with { End = long.MaxValue });
        DigestReader copyReader = Read(_target, range with { End = long.MaxValue });
        Dictionary<ulong, RecordDigest> originals = await LastRecordsAsync(originalReader, keys);
        Dictionary<ulong, RecordDigest> copies = await LastRecordsAsync(copyReader, keys);
        long deletedTo = Math.Max(originalReader.DeletedTo, copyReader.DeletedTo);
        RecordDifference? first = null;
        foreach (ulong key in keys)
        {
            (RecordDigest original, RecordDigest copy) = (originals.GetValueOrDefault(key), copies.GetValueOrDefault(key));
            _awaitsTombstone |= original.Offset >= range.End && original.Value == RecordDigest.Null && copy.Offset < original.Offset;
            if (Math.Max(original.Offset, copy.Offset) >= range.End) continue;
            (long atSource, long here) = (ValueOffset(original), ValueOffset(copy));
            if (atSource == here) continue;
            string later = atSource > here ? $"{atSource} of the source" : $"{here} of the copy";
            RecordDifference found = new(atSource < 0 ? null : atSource, $"a key's last value differs: see offset {later}");
            if (first is null || found.UnreadFrom < (first.UnreadFrom ?? long.MaxValue)) first = found;
        }

        return first;

        long ValueOffset(RecordDigest last) => last.Value == RecordDigest.Null || last.Offset < deletedTo ? -1 : last.Offset;
    }

    private async Task<Dictionary<ulong, RecordDigest>> LastRecordsAsync(DigestReader reader, HashSet<ulong> keys)
    {
        Dictionary<ulong, RecordDigest> last = [];
        for (; await reader.PeekAsync() is { } record; reader.Skip())
        {
            count(1);
            if (keys.Contains(record.Key)) last[record.Key] = record;
        }

        return last;
    }

    private readonly record struct Range(int Partition, long From, long End);
}
