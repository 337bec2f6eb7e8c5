using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Schedules;

/// <summary>The services of a node that an <see cref="IdWrite"/> needs.</summary>
/// <param name="ReadMetadata">Gives the metadata with all that was committed before the call; null if no controller answers.</param>
internal sealed record ScheduleIds(IdSearch Search, DeliveryRouter Deliveries, TimeProvider Time, Func<Task<MetadataImage?>> ReadMetadata);

/// <summary>Applies the replacements and cancellations of one batch to the records in the schedule's other partitions.</summary>
/// <remarks>
/// A scheduled record may have an id, by which a later record replaces or cancels it. A pair is a record of this batch and a waiting
/// record with the same id in another partition. <see cref="PrepareAsync"/> does step 1, the caller step 2, and <see cref="FinishAsync"/>
/// step 3.
/// <code>
///   1. find the records with the batch's ids in the other partitions
///   2. append the batch, with a later timestamp than those records have, and not behind their leaders' clocks
///   3. find them again, and cancel the older of each pair by its offset; then answer
/// </code>
/// All writers order records by timestamp and partition, and a repeated batch keeps its timestamp. So two records never cancel each other.
/// </remarks>
internal sealed class IdWrite
{
    private const string Advice = $"If all writers choose the same partition for an id, set {ScheduleConfigs.IdScope}=partition";
    private const int CancellationsInBatch = 100;
    private const long SkewMaxMs = 120_000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(3); // Longer than an election.

    private readonly ScheduleIds _node;
    private readonly PartitionId _partition;
    private readonly bool _isTransactional;
    private readonly List<Instruction> _records; // Their offsets count from the batch's start.

    private IdWrite(ScheduleIds node, TopicImage topic, int partition, bool isTransactional, List<Instruction> records)
    {
        _node = node;
        _partition = new PartitionId(topic.Id, partition);
        _isTransactional = isTransactional;
        _records = records;
    }

    /// <summary>Why the client must send the batch again; null if it may be appended.</summary>
    public string? RetryReason { get; private set; } = "the other partitions are not searched for the batch's ids yet";

    /// <summary>Set if the batch is transactional and one of its ids waits in another partition.</summary>
    public BatchRefusal? Refusal { get; private set; }

    /// <inheritdoc cref="BatchAppend.NotBeforeMs"/>
    public long NotBeforeMs { get; private set; }

    private KeyId[] Ids => field ??= [.. _records.Select(record => record.Id).Distinct(WaitingIds.Comparer)];

    private long NowMs => _node.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Null for a batch that names no id, or that the schedule will refuse for its size.</summary>
    public static IdWrite? Of(ScheduleIds node, TopicImage topic, int partition, TopicConfig config, in RecordBatchView batch)
    {
        KeyHash hash = Instruction.HashOf(topic.Id);
        List<Instruction> records = [];
        long bytesLeft = ScheduleRules.ExpandedMax(config);
        int indexInBatch = 0;
        foreach (RecordView record in batch.BoundedRecords())
        {
            bytesLeft -= record.Bytes;
            if (bytesLeft < 0) return null;
            if (Instruction.Read(record, hash) is { RemovesId: true } instruction)
                records.Add(instruction with { Place = new(DueMs: 0, Offset: indexInBatch) });
            indexInBatch++;
        }

        return records.Count == 0 ? null : new IdWrite(node, topic, partition, batch.IsTransactional, records);
    }

    /// <summary>Searches the other partitions, and sets <c>RetryReason</c>, <c>Refusal</c> and <c>NotBeforeMs</c> for the append.</summary>
    public async Task PrepareAsync()
    {
        string? problem = await RetryAsync(TryPrepareAsync);
        RetryReason = problem is null ? null : $"an id may wait in another partition, which cannot be searched: {problem}. {Advice}";
    }

    /// <summary>Returns the answer for the client.</summary>
    public async Task<AppendResult> FinishAsync(AppendResult appended)
    {
        if (appended.Error != KafkaError.None) return appended;

        // A transaction cannot cancel records in other partitions, so it only repeats the search. If another writer has used one of the ids
        // meanwhile, the search sets Refusal, and that error makes the client abort.
        string? problem = await RetryAsync(_isTransactional ? TryPrepareAsync : () => TryCancelAsync(appended));
        if (Refusal is not null) return appended with { Error = Refusal.Error, Message = Refusal.Message };
        if (problem is null) return appended;
        return appended with
        {
            Error = KafkaError.NotEnoughReplicasAfterAppend, // Every client retries this error.
            Message = $"the batch is written, but a record with one of its ids may still wait in {problem}",
        };
    }

    /// <summary>An attempt returns its problem, or null for success. Returns the last problem if no attempt succeeds in time.</summary>
    private async Task<string?> RetryAsync(Func<Task<string?>> attempt)
    {
        long begunAt = _node.Time.GetTimestamp();
        while (await attempt() is { } problem)
        {
            if (_node.Time.GetElapsedTime(begunAt) > RetryTime) return problem;
            await Task.Delay(RetryPause, _node.Time);
        }

        return null;
    }

    /// <summary>Sets <c>NotBeforeMs</c>, and may set <c>Refusal</c>. Returns why the search has failed, or null.</summary>
    private async Task<string?> TryPrepareAsync()
    {
        FoundIds found = await FindAsync();
        NotBeforeMs = ZeroIfFarAhead(found.ClockMs);
        foreach ((Instruction own, FoundId other) in PairsOf(found))
        {
            NotBeforeMs = Math.Max(NotBeforeMs, ZeroIfFarAhead(other.Record.AppendedMs) + 1);
            if (!_isTransactional) continue;
            Refusal ??= BatchRefusal.ForRecord(
                (int)own.Place.Offset,
                $"its id waits in partition {other.Partition}. Write the record to that partition, or outside of a transaction");
        }

        return found.Problem;
    }

    private async Task<string?> TryCancelAsync(AppendResult appended)
    {
        FoundIds found = await FindAsync();
        string? problem = found.Problem;
        HashSet<(int Partition, long Offset)> toCancel = [];
        foreach ((Instruction own, FoundId other) in PairsOf(found))
        {
            long otherMs = ZeroIfFarAhead(other.Record.AppendedMs);
            bool isOtherOlder = (otherMs, other.Partition).CompareTo((appended.LogAppendTimeMs, _partition.Partition)) < 0;
            if (isOtherOlder) toCancel.Add((other.Partition, other.Record.Offset));
            else if (other.Record.Replaces && !own.IsCancellation)
                toCancel.Add((_partition.Partition, appended.BaseOffset.Value + own.Place.Offset));
        }

        List<Task<string?>> sent = [.. toCancel.GroupBy(record => record.Partition, record => record.Offset).Select(CancelAsync)];
        foreach (Task<string?> cancellation in sent)
            if (await cancellation is { } failure) problem = failure;
        return problem;
    }

    /// <summary>This node's own metadata may lack an added partition that already has a record with one of the ids.</summary>
    private async Task<FoundIds> FindAsync()
    {
        if (await _node.ReadMetadata() is not { } image) return new FoundIds([], "an added partition: no controller answers");

        // An undo brings the other partitions back, with the records that this batch has not cancelled.
        if (!image.TopicsById.TryGetValue(_partition.Topic, out TopicImage? topic)) return new FoundIds([], "a deleted partition");
        return await _node.Search.FindAsync(_partition, topic.Partitions.Length, Ids);
    }

    /// <summary>Pairs the batch's last record for each id and key with the records that it matches in other partitions.</summary>
    private IEnumerable<(Instruction Own, FoundId Other)> PairsOf(FoundIds found)
    {
        IEnumerable<Instruction> latest = Enumerable.Reverse(_records).DistinctBy(own => (own.Id, own.Key));
        // FoundId.Id is an index into Ids.
        ILookup<KeyId, FoundId> othersById = found.Records.ToLookup(other => Ids[other.Id], WaitingIds.Comparer);
        foreach (Instruction own in latest)
        {
            foreach (FoundId other in othersById[own.Id])
            {
                // Records with different keys may have the same id, if they are in different partitions. The hash 0 means no key.
                bool keysDiffer = own.Key != 0 && other.Record.Key != 0 && own.Key != other.Record.Key;
                if (!keysDiffer) yield return (own, other);
            }
        }
    }

    /// <summary>A timestamp in the distant future is from before a clock was set back, so it counts as the oldest time: 0.</summary>
    private long ZeroIfFarAhead(long timeMs) => timeMs > NowMs + SkewMaxMs ? 0 : timeMs;

    private async Task<string?> CancelAsync(IGrouping<int, long> offsets)
    {
        foreach (long[] chunk in offsets.Chunk(CancellationsInBatch))
        {
            RecordBatchBuilder batch = new();
            RecordRewriter records = new();
            foreach (long offset in chunk)
            {
                records.BeginEmptyRecord();
                records.AddHeader(ScheduleHeaders.CancelOffset, "", offset);
                batch.AddEncoded(NowMs, records[records.EndRecord()]);
            }

            DeliveryAppended answer = await _node.Deliveries.AppendAsync(new PartitionId(_partition.Topic, offsets.Key), batch.Build());
            if (answer.Error != KafkaError.None) return $"partition {offsets.Key}: {answer.Message ?? answer.Error.ToString()}";
        }

        return null;
    }
}
