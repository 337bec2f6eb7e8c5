namespace Chronik.Client;

/// <summary>How far a broadcast has handled each partition. Takes records out of fetches, and notices lost ones.</summary>
internal sealed class BroadcastPositions(string topic, bool keepsState, Action<string> warn)
{
    // A small answer may be huge once it is decompressed.
    private const int PageBytes = 4 << 20;
    private const int BytesOfObject = 100;

    private readonly HashSet<int> _begun = []; // The partitions from which the handler has got a record.

    /// <summary>The next offset, by partition.</summary>
    public Dictionary<int, long> Offsets { get; } = [];

    /// <inheritdoc cref="Fetcher.LastEpochs"/>
    public Dictionary<int, int> Epochs { get; } = [];

    public void AddNewPartitions(int count)
    {
        for (int added = Offsets.Count; added < count; added++) Offsets[added] = 0;
    }

    /// <summary>The records of an answer. The position moves behind them once the caller has taken all.</summary>
    /// <exception cref="ClientException">The log has lost handled records, or those that may have replaced them.</exception>
    public IEnumerable<ReadRecord> Read(FetchedPartition answer)
    {
        CheckForLoss(answer);
        List<ReadRecord> page = [];
        long next = answer.From;
        for (bool hasMore = true; hasMore; page.Clear())
        {
            next = FillPage(answer with { From = next }, page, out hasMore);
            if (page.Count > 0) _begun.Add(answer.Partition);
            foreach (ReadRecord record in page) yield return record;
        }

        Offsets[answer.Partition] = next;
        if (next > answer.From) Epochs[answer.Partition] = EpochOfLastBatch(answer);
    }

    private static long FillPage(FetchedPartition answer, List<ReadRecord> page, out bool isFull)
    {
        long bytes = 0;
        long next = answer.Read((in _, in record) =>
        {
            if (bytes >= PageBytes) return false;
            ReadRecord copy = ReadRecord.Of(answer.Partition, record);
            page.Add(copy);
            bytes += BytesOfObject + record.Key.Length + record.Value.Length;
            foreach ((string name, byte[]? value) in copy.Headers) bytes += BytesOfObject + name.Length + (value?.Length ?? 0);
            return true;
        });
        isFull = bytes >= PageBytes;
        return next;
    }

    // An empty batch may cover the offsets of several epochs.
    private static int EpochOfLastBatch(FetchedPartition answer)
    {
        int epoch = Fetcher.NoEpoch;
        for (BatchEnumerator batches = answer.Batches; batches.MoveNext();)
            epoch = batches.Batch.RecordCount > 0 ? batches.Batch.LeaderEpoch.Value : Fetcher.NoEpoch;
        return epoch;
    }

    private void CheckForLoss(FetchedPartition answer)
    {
        if (answer.RestartAt <= answer.From || answer.EpochEnd < answer.From)
        {
            throw new ClientException(
                $"{topic}-{answer.Partition} has lost records before offset {answer.From}, for example by a restore. "
                + BroadcastReader.RestartAdvice);
        }

        if (answer.EpochEnd is not null) Epochs.Remove(answer.Partition); // Nothing is lost, but the leader does not know that epoch.
        if (answer.RestartAt is not { } start) return;
        string gap = $"{topic}-{answer.Partition}: offsets {answer.From} to {start - 1} were deleted before the broadcast could read them";
        if (keepsState && _begun.Contains(answer.Partition)) throw new ClientException($"{gap}. {BroadcastReader.RestartAdvice}");
        warn(gap);
    }
}
